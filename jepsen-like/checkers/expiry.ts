/** Derives from periodic inspections of the log files when size-based retention could remove a message. Pure. */
import type { OwedMessage, Removal } from './conservation.ts'

/** The log's first and last position at a time of the harness's clock. */
export interface Inspection {
  readonly atMs: number
  readonly start: number
  readonly end: number
}

/**
 * A message ages from where the log ended when it became deliverable, wherever its bytes are: a delayed message is not old
 * because it was sent long ago. The last inspection before that time gives a lower bound of that position, and the message
 * counts as removed once the log starts above the bound. `inspections` are in order of time.
 */
export function removalsOf(
  messages: readonly OwedMessage[],
  inspections: readonly Inspection[],
  segmentBytes: number,
): Removal[] {
  return messages.flatMap(({ key, sentMs, availableMs = sentMs }) => {
    const position =
      inspections.findLast(({ atMs }) => atMs <= availableMs)?.end ?? inspections[0]?.start ?? 0
    const removed = inspections.find(({ start }) => start > position)
    if (removed === undefined) return []
    return [{ key, atMs: removed.atMs, logBytes: removed.end - (position - (position % segmentBytes)) }]
  })
}
