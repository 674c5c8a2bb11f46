/**
 * Gives the space of purged, deleted and expired messages back, on the leader. A step copies everything that is still
 * needed out of the oldest segment and raises the floor past it, so it needs the space of at most one segment.
 *
 * Rule: a compaction trims no queue. The leader keeps no plan: its caller asks for one step after another, and a step
 * that was interrupted is completed by retention, on this leader or the next.
 */
import type { LogPosition } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { RetentionConfig } from '../../../config/config.ts'
import { trimFilters, trimRelayed } from '../../mqtt/mqtt-maintenance.ts'
import { readBarrier } from '../../replicated-log.ts'
import { type CompactionLimit, planSegments, type SegmentCost } from './compaction-plan.ts'
import type { FloorRaiser, FloorRaiserOptions } from './floor-raiser.ts'

/** How long a step waits for the previous segment to be deleted. */
const DELETION_MS_MAX = 60_000

export interface CompactionOptions extends Pick<FloorRaiserOptions, 'view' | 'log' | 'retained' | 'room'> {
  readonly raiser: FloorRaiser
  readonly config: RetentionConfig
}

export interface CompactionRequest {
  /** Also deletes segments that a member lacks, which then needs a snapshot transfer. */
  readonly ignoreLagging: boolean
}

export interface CompactionPlan {
  /** The start of the log, and where it will start. */
  readonly floor: number
  readonly target: number
  readonly logBytes: number
  readonly copiedBytes: number
  /** After the copies are subtracted. */
  readonly freedBytes: number
  readonly limit: CompactionLimit
}

export class Compaction {
  readonly #options: CompactionOptions
  #stepping: Promise<void> | undefined

  constructor(options: CompactionOptions) {
    this.#options = options
  }

  /** Changes nothing. */
  async plan(request: CompactionRequest): Promise<CompactionPlan> {
    const { retained, room, raiser } = this.#options
    await readBarrier(this.#options.log)
    const { segmentBytes } = retained.span
    const floor = raiser.start
    const { end, limit } = this.#bound(request)
    const costs = await raiser.costs(end)
    const fitting = this.#segmentsWithinSize(floor, costs)
    const { segments, ...plan } = planSegments({
      costs: costs.slice(0, fitting),
      limit: fitting < costs.length ? 'retentionSize' : limit,
      segmentBytes,
      sizeOf: (at) => retained.bytesBetween(floor + at * segmentBytes, floor + (at + 1) * segmentBytes),
      roomBytes: (await room()).bytes,
    })
    const logBytes = retained.bytesBetween(floor, retained.span.end)
    return { ...plan, floor, target: floor + segments * segmentBytes, logBytes }
  }

  /**
   * Compacts the oldest segment unless the log starts at `target`, and returns the start of the log once the segment is
   * deleted. A call during a step joins it. Throws BUSY, DISK_FULL, LIMIT_REACHED, CONDITION_FAILED, and as `propose` does.
   */
  async step(request: CompactionRequest & { readonly target: number }): Promise<number> {
    this.#stepping ??= this.#step(request).finally(() => {
      this.#stepping = undefined
    })
    await this.#stepping
    return this.#options.raiser.start
  }

  async #step(request: CompactionRequest & { readonly target: number }): Promise<void> {
    const { view, retained, raiser } = this.#options
    await readBarrier(this.#options.log)
    await this.#awaitDeletion()
    const { start } = raiser
    if (start >= request.target) return
    const end = (start + retained.span.segmentBytes) as LogPosition
    await trimFilters(this.#options, 1)
    await trimRelayed(this.#options)
    if (view.floors.rising < end) await this.#admit(request, end)
    await raiser.raise(end)
    if (view.floors.position < end)
      throw new BrokerError('BUSY', 'retention or a ledger changed the oldest segment meanwhile; try again')
    await this.#awaitDeletion()
  }

  /** Throws unless the segment may be compacted, and its copies fit the retention size. */
  async #admit(request: CompactionRequest, end: LogPosition): Promise<void> {
    const bound = this.#bound(request)
    if (end > bound.end) {
      // Retryable, because a new leader does not know what a member has until it answers.
      if (bound.limit === 'laggingMember')
        throw new BrokerError(
          'BUSY',
          'a member may lack the oldest segment: wait for it, or add --ignore-lagging',
        )
      throw new BrokerError(
        'CONDITION_FAILED',
        'the oldest segment is not compacted, because it is still being written',
      )
    }
    const { raiser, config } = this.#options
    if (config.bytes === undefined) return
    const { start } = raiser
    const costs = await raiser.costs(end)
    if (this.#segmentsWithinSize(start, costs) === costs.length) return
    const message =
      'the copies would exceed retention.bytes, and retention would delete their messages on a full disk: raise that size, or purge a topic with old messages'
    throw new BrokerError('LIMIT_REACHED', message)
  }

  /** How many segments from `start` on can be compacted before the copies in the log count toward the retention size. */
  #segmentsWithinSize(start: number, costs: readonly SegmentCost[]): number {
    const { view, retained, config } = this.#options
    let addedBytes = 0
    for (const [at, { queuedBytes }] of costs.entries()) {
      addedBytes += queuedBytes
      const earlierBytes = view.copiedBytesFrom(start + (at + 1) * retained.span.segmentBytes)
      if (queuedBytes > 0 && earlierBytes + addedBytes > (config.bytes ?? Number.POSITIVE_INFINITY)) return at
    }
    return costs.length
  }

  /** The end of the last segment that may be compacted. */
  #bound({ ignoreLagging }: CompactionRequest): { readonly end: number; readonly limit: CompactionLimit } {
    const { retained, config } = this.#options
    const { segmentBytes } = retained.span
    const lastStart = (end: number): number => (Math.ceil(end / segmentBytes) - 1) * segmentBytes
    const [newest, shared] = [lastStart(retained.appliedEnd), lastStart(retained.sharedEnd)]
    const isHeld = shared < newest && !ignoreLagging && config.awayBytes > 0
    return isHeld ? { end: shared, limit: 'laggingMember' } : { end: newest, limit: 'newestSegment' }
  }

  /** Without this wait, a backup that holds the log would let the copies pile up. */
  #awaitDeletion(): Promise<void> {
    const { retained, raiser } = this.#options
    const message =
      'the leader has not deleted its old segments yet: a backup or a state transfer may be reading them'
    return raiser.waitOut(DELETION_MS_MAX, async () =>
      retained.span.start < raiser.start ? new BrokerError('BUSY', message) : undefined,
    )
  }
}
