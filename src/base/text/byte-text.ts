/** Sizes as the CLI, the console and messages show them, in the binary units that options and the configuration take. Pure. */

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']

/** `1536` is `1.5 KiB`. A value that would round up to 1024 takes the next unit. */
export function bytesText(bytes: number): string {
  let value = Math.max(0, bytes)
  let unit = 0
  for (; value >= 1023.5 && unit < UNITS.length - 1; unit++) value /= 1024
  return `${value >= 99.95 || unit === 0 ? Math.round(value) : value.toFixed(1)} ${UNITS[unit] ?? 'B'}`
}
