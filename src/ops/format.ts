/** Numbers and times as people read them. Pure. */
import { bytesText } from '../base/text/byte-text.ts'
import { countText } from '../base/text/count-text.ts'

export { bytesText, countText }

/** `3_725_000` is `1h2m`, `61_000` is `1m1s`: the two largest units. */
export function durationText(ms: number): string {
  const seconds = Math.floor(ms / 1_000)
  const parts: readonly (readonly [count: number, unit: string])[] = [
    [Math.floor(seconds / 86_400), 'd'],
    [Math.floor(seconds / 3_600) % 24, 'h'],
    [Math.floor(seconds / 60) % 60, 'm'],
    [seconds % 60, 's'],
  ]
  const first = parts.findIndex(([count]) => count > 0)
  if (first < 0) return '0s'
  return parts
    .slice(first, first + 2)
    .filter(([count]) => count > 0)
    .map(([count, unit]) => `${count}${unit}`)
    .join('')
}

/** Events per second: `0.02`, `12.5`, `1250`. */
export function rateText(perSecond: number): string {
  return String(Number(perSecond.toFixed(perSecond < 1 ? 2 : perSecond < 100 ? 1 : 0)))
}

/** `a, b and c`. */
export function listText(items: readonly string[]): string {
  if (items.length < 2) return items.join('')
  return `${items.slice(0, -1).join(', ')} and ${items.at(-1) ?? ''}`
}

/** `12.0 MiB of 48.0 MiB (25%)`, or `12.0 MiB` when the total is unknown. */
export function bytesProgressText(doneBytes: number, totalBytes?: number): string {
  if (totalBytes === undefined || totalBytes <= 0) return bytesText(doneBytes)
  const percent = Math.min(100, Math.floor((100 * doneBytes) / totalBytes))
  return `${bytesText(doneBytes)} of ${bytesText(totalBytes)} (${percent}%)`
}
