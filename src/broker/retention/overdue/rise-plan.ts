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
/** When the disk is short, absent holders keep this share of a segment together, because less would free nothing. */
export const SPARED_SEGMENT_SHARE = 1 / 8

export interface RiseRequest {
  readonly floor: number
  /** The floors that the retention time and the size limit ask for. Both start a segment, and are at least `floor`. */
  readonly byAge: number
  readonly bySize: number
  readonly segmentBytes: number
  /** The space that the fullest disk lacks; 0 unless it is short. */
  readonly missingBytes: number
  /** What absent holders may keep together under the size limit. */
  readonly budgetBytes: number
  /** False if old segments must leave the disk on time. */
  readonly mayWait: boolean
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
  const { floor, byAge, bySize, segmentBytes, missingBytes, budgetBytes, mayWait, overdue } = request
  const isShort = missingBytes > 0
  const ratio = isShort ? DELETED_PER_COPIED_IF_SHORT : DELETED_PER_COPIED
  const pays = (copiedBytes: number): boolean => !mayWait || byAge - floor >= ratio * copiedBytes
  const aged = pays(overdue.bytes) ? byAge : floor
  const sparedBytes = isShort ? SPARED_SEGMENT_SHARE * segmentBytes : bySize > aged ? budgetBytes : Infinity
  const yielding = overdue.largestAbsent(sparedBytes)
  if (yielding.size === 0) return { target: Math.max(aged, bySize), yielding, isExhausted: isShort }
  const copiedBytes = overdue.bytesWithout(yielding)
  // The oldest messages are given up first, and no more of them than the disk needs.
  const segments = Math.ceil(Math.max(missingBytes + copiedBytes, ratio * copiedBytes) / segmentBytes)
  const forDisk = isShort && pays(copiedBytes) ? Math.min(byAge, floor + segments * segmentBytes) : floor
  const target = Math.max(bySize, mayWait ? forDisk : byAge)
  return { target, yielding, isExhausted: isShort && target === floor }
}
