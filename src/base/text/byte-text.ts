/** Sizes as people read them. Pure. */

const UNITS = ['B', 'KB', 'MB', 'GB', 'TB', 'PB']

/** `1536` is `1.5 KB`. */
export function bytesText(bytes: number): string {
  const unit = Math.min(UNITS.length - 1, Math.max(0, Math.floor(Math.log(bytes) / Math.log(1024))))
  const value = bytes <= 0 ? 0 : bytes / 1024 ** unit
  return `${value >= 100 || unit === 0 ? Math.round(value) : value.toFixed(1)} ${UNITS[unit] ?? 'B'}`
}

/** As `bytesText`, in the units that options and the configuration take for the same size: `1536` is `1.5 KiB`. */
export function binaryText(bytes: number): string {
  return bytesText(bytes).replace(/([KMGTP])B$/, '$1iB')
}
