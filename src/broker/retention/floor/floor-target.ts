/** Computes how far the retention floor may rise when members lag. Positions and sizes are in bytes of the log. */

export interface FloorRequest {
  /** The floor if no member lagged: the start of a segment. */
  readonly target: number
  /** The lower bound: the current floor, or the start of the log. */
  readonly floorMin: number
  /** Every member has the log up to this position. */
  readonly sharedEnd: number
  readonly segmentBytes: number
  /** Extra log that is retained for lagging members (`retention.awayBytes`). */
  readonly laggingBytesMax: number
}

/**
 * The start of the first retained segment. The newest segment that every member has is retained if that costs at most
 * `laggingBytesMax` beyond the target. A member that lags further gets a snapshot transfer (dledger/snapshot).
 */
export function floorTarget(request: FloorRequest): number {
  const { target, floorMin, sharedEnd, segmentBytes, laggingBytesMax } = request
  const up = (bytes: number): number => Math.ceil(bytes / segmentBytes) * segmentBytes
  const shared = up(sharedEnd - segmentBytes)
  return Math.max(floorMin, Math.min(target, Math.max(shared, target - up(laggingBytesMax))))
}
