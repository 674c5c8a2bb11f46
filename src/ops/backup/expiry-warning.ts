/** Warns that a restored group will delete messages as soon as it starts. Pure. */
import { HOUR_MS } from '../../base/units.ts'
import type { RetentionConfig } from '../../config/config.ts'
import { durationText } from '../format.ts'

/** `undefined` unless the backup is older than the retention that `file` configures. */
export function expiryWarning(
  { group, savedAtMs }: { readonly group: string; readonly savedAtMs: number },
  { hours, hoursMax = Infinity }: RetentionConfig,
  file: string,
  nowMs: number,
): string | undefined {
  const ageMs = nowMs - savedAtMs
  if (ageMs <= Math.min(hours, hoursMax) * HOUR_MS) return undefined
  const [limit, expiring, keys] =
    ageMs > hoursMax * HOUR_MS
      ? ['retention.hoursMax', 'that no topic keeps longer, consumed or not,', 'it and retention.hours']
      : ['retention.hours', 'that no reader is owed', 'that key']
  return `the backup of ${group} is ${durationText(ageMs)} old, which exceeds ${limit}, so its messages ${expiring} expire as soon as the members start. To keep them, first raise ${keys} in ${file} (docs/operating/recovery.md#restoring-an-old-backup).`
}
