/**
 * Bounds the replay of a signature by the time that it signs. Several official clients write their local time followed
 * by a literal `Z`, so the compact form can be in any time zone. Only the RFC 3339 form states its offset.
 */
import { HOUR_MS, MINUTE_MS } from '../base/units.ts'

/** How far the clocks of a client and a member may differ. */
export const CLOCK_SKEW_MS_MAX = 15 * MINUTE_MS
/** Time zones range from UTC-12 to UTC+14. */
const ZONE_BEHIND_MS_MAX = 12 * HOUR_MS
const ZONE_AHEAD_MS_MAX = 14 * HOUR_MS

const COMPACT = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/
const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{1,9})?(?:Z|[+-]\d\d:\d\d)$/

/** The wall times, both included, at which a signature over `text` is accepted; `undefined` if it is no time. */
export function validityOf(text: string): { readonly firstMs: number; readonly lastMs: number } | undefined {
  if (RFC_3339.test(text)) return around(Date.parse(text), 0, 0)
  if (!COMPACT.test(text)) return undefined
  return around(
    Date.parse(text.replace(COMPACT, '$1-$2-$3T$4:$5:$6Z')),
    ZONE_AHEAD_MS_MAX,
    ZONE_BEHIND_MS_MAX,
  )
}

function around(ms: number, beforeMs: number, afterMs: number): ReturnType<typeof validityOf> {
  if (Number.isNaN(ms)) return undefined
  return { firstMs: ms - beforeMs - CLOCK_SKEW_MS_MAX, lastMs: ms + afterMs + CLOCK_SKEW_MS_MAX }
}
