/** The order of versions such as 1.9.0 and 1.10.0. Pure. */

export function isAtLeast(version: string, other: string): boolean {
  return version.localeCompare(other, 'en', { numeric: true }) >= 0
}
