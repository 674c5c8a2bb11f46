/** Decides how far a compaction goes, from the live data of each segment. Pure. */

/** What compacting one segment copies. */
export interface SegmentCost {
  /** Written to the disk. */
  bytes: number
  /** The part of `bytes` for queued messages, which the state records as copies. */
  queuedBytes: number
}

/** Why no later segment was considered. */
export type CompactionLimit = 'newestSegment' | 'laggingMember' | 'diskSpace' | 'retentionSize'

export interface PlanRequest {
  /** From the oldest segment on. */
  readonly costs: readonly Readonly<SegmentCost>[]
  /** Why `costs` ends. */
  readonly limit: CompactionLimit
  readonly segmentBytes: number
  /** The size of the segment of `costs[at]`, which may have been closed early. */
  readonly sizeOf: (at: number) => number
  /** What the fullest disk can take. */
  readonly roomBytes: number
}

export interface SegmentPlan {
  readonly segments: number
  readonly copiedBytes: number
  /** After the copies are subtracted. */
  readonly freedBytes: number
  readonly limit: CompactionLimit
}

/** Further segments are compacted only if together they free this share of one segment. */
const GAIN_SHARE_MIN = 1 / 8

/**
 * The oldest segments whose compaction frees the most. The log is deleted only from its start, so segments full of live
 * data are copied if there is a gain behind them.
 */
export function planSegments(request: PlanRequest): SegmentPlan {
  const { costs, segmentBytes, sizeOf, roomBytes } = request
  let best = { segments: 0, copiedBytes: 0, freedBytes: 0 }
  let [copiedBytes, freedBytes] = [0, 0]
  for (const [at, { bytes }] of costs.entries()) {
    if (bytes > 0 && bytes > roomBytes + freedBytes) return { ...best, limit: 'diskSpace' }
    copiedBytes += bytes
    freedBytes += sizeOf(at) - bytes
    if (freedBytes >= best.freedBytes + GAIN_SHARE_MIN * segmentBytes)
      best = { segments: at + 1, copiedBytes, freedBytes }
  }
  return { ...best, limit: request.limit }
}
