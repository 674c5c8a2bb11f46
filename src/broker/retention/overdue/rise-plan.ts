/**
 * Decides how far the floor rises past overdue messages, and which holders yield (docs/decisions/retention.md, "Overdue
 * messages"). Positions and sizes are in bytes of the log. Pure.
 *
 * Rule: a holder yields only if it is absent and space is short.
 */
import type { OverdueAccount } from './overdue-account.ts'

/** A rise by age waits until it deletes this multiple of what it copies. When the disk is short, a small gain is enough. */
const DELETED_PER_COPIED = 2
const DELETED_PER_COPIED_IF_SHORT = 9 / 8
/**
 * It also waits while the copies would take more than this share of the room that the rise leaves. A copy lies in a young
 * segment, so its space would not return when its holder yields.
 */
const COPIED_ROOM_SHARE = 1 / 8
/** When the disk is short, absent holders keep this share of a segment together, because less would free nothing. */
export const SPARED_SEGMENT_SHARE = 1 / 8

export interface RiseRequest {
  readonly floor: number
  /** The floors that `retention.hours`, `hoursMax` and `bytes` ask for. Rule: floor <= byHardLimit <= byAge, and floor <= bySize. */
  readonly byAge: number
  readonly byHardLimit: number
  readonly bySize: number
  readonly segmentBytes: number
  /** The size of the segments before `byAge`. */
  readonly agedBytes: number
  /** What the fullest disk can take before it is short; negative if it is. */
  readonly spareBytes: number
  /** What absent holders may keep together under the size limit. */
  readonly budgetBytes: number
  readonly overdue: Pick<OverdueAccount, 'bytes' | 'bytesWithout' | 'largestAbsent'>
}

export interface RisePlan {
  readonly target: number
  /** The keys of the shares (`QueueShare`) that lose their messages from before the target. */
  readonly yielding: ReadonlySet<string>
  /** The disk is short, and no holder can yield space. */
  readonly isExhausted: boolean
}

export function planRise(request: RiseRequest): RisePlan {
  const { floor, byAge, byHardLimit, bySize, segmentBytes, agedBytes, spareBytes, budgetBytes, overdue } =
    request
  const isShort = spareBytes < 0
  const smallBytes = SPARED_SEGMENT_SHARE * segmentBytes
  const copiedBytesMax = isShort
    ? agedBytes / DELETED_PER_COPIED_IF_SHORT
    : Math.min(
        agedBytes / DELETED_PER_COPIED,
        Math.max(smallBytes, COPIED_ROOM_SHARE * (spareBytes + agedBytes)),
      )
  const aged = overdue.bytes <= copiedBytesMax ? byAge : byHardLimit
  const yielding = overdue.largestAbsent(isShort ? smallBytes : bySize > aged ? budgetBytes : Infinity)
  if (yielding.size === 0) return { target: Math.max(aged, bySize), yielding, isExhausted: isShort }
  const copiedBytes = overdue.bytesWithout(yielding)
  // The oldest messages are given up first, and no more of them than the disk needs.
  const neededBytes = Math.max(copiedBytes - spareBytes, DELETED_PER_COPIED_IF_SHORT * copiedBytes)
  const forDisk = Math.min(byAge, floor + Math.ceil(neededBytes / segmentBytes) * segmentBytes)
  const target = Math.max(bySize, byHardLimit, isShort && copiedBytes <= copiedBytesMax ? forDisk : floor)
  return { target, yielding, isExhausted: isShort && target === floor }
}
