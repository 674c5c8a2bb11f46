/**
 * Raises the floor to a target, on the leader. Retention and compaction only choose the target.
 *
 * A step checks that the disks have room for its copies, moves the live data out of the oldest segment, commits the
 * floor and deletes the segment. It includes further segments only while all its copies stay within one segment's size,
 * because every step visits all queues and timers. Each command is idempotent (src/broker/machine/formats.md, "The
 * retention floor"), so this leader or the next one repeats an interrupted step.
 */
import type { LogPosition } from '../../../base/brand.ts'
import { BrokerError, notLeader } from '../../../base/errors.ts'
import type { Logger } from '../../../base/ports.ts'
import { MIB } from '../../../base/units.ts'
import type { RetainedLog } from '../../../dledger/log/retained-log.ts'
import { proposeUntilFinished } from '../../bulk-driver.ts'
import type { QueuePlace } from '../../machine/commands.ts'
import { encodeCommand } from '../../machine/index.ts'
import { type Pin, PIN_NAMES, PINS } from '../../machine/retention/pins.ts'
import type { PinName } from '../../machine/view.ts'
import type { SegmentCost } from './compaction-plan.ts'
import type { DiskRoom } from '../space/group-disk-space.ts'
import type { KeptMessages } from '../keeping/kept-messages.ts'
import { LiveData, type LiveDataOptions, type Survey } from './live-data.ts'
import { MessageMover } from './message-mover.ts'
import type { OverdueMessages, Yielding } from '../overdue/overdue-messages.ts'
import { type FloorMark, QueueTrimmer } from './queue-trimmer.ts'
import type { PinMover } from './pin-movers.ts'
import { endExpiredStranded, endPastHardLimit, floorAt } from '../keeping/releaser.ts'

const POLL_MS = 100
/** How long a step waits for space, because the other members delete a segment and report it a little later. */
const ROOM_MS_MAX = 10_000

export interface FloorRaiserOptions extends LiveDataOptions {
  readonly retained: RetainedLog
  readonly logger: Logger
  readonly kept: KeptMessages
  readonly overdue: OverdueMessages
  readonly movers: Readonly<Record<PinName, PinMover>>
  readonly room: () => Promise<DiskRoom>
  /** Runs work while nothing else moves messages or the floor. */
  readonly exclusively: <T>(work: () => Promise<T>) => Promise<T>
  /** Called after the floor has risen, to resume work that waited for it. */
  readonly passed: () => void
}

/** What expires in a rise. A rise without it is a compaction, which keeps every message. */
export interface Expiry {
  /** The messages that entered their queue before this mark expire, unless they are kept or overdue. */
  readonly mark: FloorMark
  readonly yielding: Yielding
}

interface Step {
  readonly end: LogPosition
  /** An upper estimate of the copies. */
  readonly bytes: number
  /**
   * Whether the step ends with `floor`, which drops every stranded message that was not moved, wherever its bytes are.
   * Otherwise it ends with `passFloor`, and copies only from its own segments.
   */
  readonly dropsStranded: boolean
}

export class FloorRaiser {
  readonly live: LiveData
  readonly #options: FloorRaiserOptions
  readonly #trimmer: QueueTrimmer

  constructor(options: FloorRaiserOptions) {
    this.#options = options
    this.live = new LiveData(options)
    this.#trimmer = new QueueTrimmer(options)
  }

  /** The start of the oldest segment that is still needed. */
  get start(): number {
    const { view, retained } = this.#options
    const { start, segmentBytes } = retained.span
    const floor = Math.max(view.floors.position, start)
    return floor - (floor % segmentBytes)
  }

  /**
   * Returns below the target if pinned data changed meanwhile, or a rise of the other kind is unfinished. Throws DISK_FULL
   * if the copies from the oldest segment do not fit, and as `propose` does.
   */
  async raise(target: LogPosition, expiry?: Expiry): Promise<void> {
    const { view, retained, exclusively, room } = this.#options
    // Trimming needs no room, and what it removes is not copied.
    if (expiry !== undefined) await exclusively(() => this.#trimmer.trim(expiry.mark, expiry.yielding))
    for (let reach: number = target; view.floors.position < target;) {
      const { start } = this
      const roomBytes = (await room()).bytes
      const step = await exclusively(() => this.#plan(Math.min(target, start + reach), roomBytes, expiry))
      if (step.bytes > roomBytes) await this.#awaitRoom(step.bytes)
      await exclusively(() => this.#take(step, expiry))
      if (view.floors.position < step.end) return
      await retained.drained()
      // A survey of all remaining segments before each step would take quadratic time.
      reach = 2 * (step.end - start)
    }
  }

  /** The live data of each segment from `start` to `end`. */
  costs(end: number, survey: Partial<Survey> = {}): Promise<SegmentCost[]> {
    const { retained, movers } = this.#options
    const { segmentBytes } = retained.span
    const { start } = this
    return this.live.costs({
      start,
      segments: Math.max(0, Math.ceil((end - start) / segmentBytes)),
      segmentBytes,
      movers: Object.values(movers),
      ...survey,
    })
  }

  /** Polls until `obstacle` returns nothing, and throws the last obstacle after `timeoutMs`. Throws NOT_LEADER. */
  async waitOut(timeoutMs: number, obstacle: () => Promise<BrokerError | undefined>): Promise<void> {
    const { clock, log } = this.#options
    const deadlineMono = clock.mono() + timeoutMs
    for (let error = await obstacle(); error !== undefined; error = await obstacle()) {
      if (clock.mono() >= deadlineMono) throw error
      await new Promise<void>((resolve) => clock.timer(POLL_MS, resolve))
      if (!log.leading) throw notLeader()
    }
  }

  /** The longest step up to `limit` that fits the room, or else the cheapest one. */
  async #plan(limit: number, roomBytes: number, expiry: Expiry | undefined): Promise<Step> {
    const { retained } = this.#options
    const dropping = expiry === undefined ? undefined : await this.#planDropping(limit, roomBytes, expiry)
    if (dropping !== undefined && dropping.bytes <= roomBytes) return dropping
    const end = Math.min(limit, this.start + retained.span.segmentBytes) as LogPosition
    const bytes = (await this.costs(end))[0]?.bytes ?? 0
    return dropping !== undefined && dropping.bytes <= bytes ? dropping : { end, bytes, dropsStranded: false }
  }

  async #planDropping(limit: number, roomBytes: number, expiry: Expiry): Promise<Step> {
    const { segmentBytes } = this.#options.retained.span
    const { start } = this
    const stranded = await this.live.strandedBytes(limit as LogPosition, this.#stranded(expiry))
    const bytesMax = Math.min(roomBytes - stranded, segmentBytes)
    let [end, bytes] = [start, 0]
    for (const cost of await this.costs(limit, { omitsStranded: true })) {
      if (end > start && bytes + cost.bytes > bytesMax) break
      end += segmentBytes
      bytes += cost.bytes
    }
    return { end: Math.min(end, limit) as LogPosition, bytes: bytes + stranded, dropsStranded: true }
  }

  #awaitRoom(bytes: number): Promise<void> {
    return this.waitOut(ROOM_MS_MAX, async () => {
      const room = await this.#options.room()
      if (room.bytes >= bytes) return undefined
      const missing = Math.ceil((bytes - room.bytes) / MIB)
      const message = `the disk of member ${room.member} needs ${missing} MiB more for the copies from the oldest segment`
      return new BrokerError('DISK_FULL', message)
    })
  }

  async #take({ end, dropsStranded }: Step, expiry: Expiry | undefined): Promise<void> {
    const { view, log, reader, logger, passed } = this.#options
    if (!(await this.#begin(end, expiry === undefined))) return
    // This trim catches a staged batch that entered its queue from below the floor before the floor began to rise.
    if (expiry !== undefined) await this.#trimmer.trim(expiry.mark, expiry.yielding)
    const mover = new MessageMover(view, log, reader, end)
    if (!(await this.#movePins('floor', end))) return
    if (expiry !== undefined && dropsStranded) await this.#finishWithOwed(end, mover, expiry)
    else await this.#finishWithAll(end, mover)
    // A message became kept during the step. The next round moves it.
    if (view.floors.position < end) return
    const phrase = expiry === undefined ? 'segment compacted' : 'retention floor moved'
    logger.info({ floor: end, movedBytes: view.movedBytes }, phrase)
    passed()
  }

  /** Moves the data that pins the floor, and raises the rising floor. False if the step cannot go on. */
  async #begin(end: LogPosition, isCompaction: boolean): Promise<boolean> {
    const { view, log } = this.#options
    const { position, rising } = view.floors
    if (position >= end || (rising > position && view.isCompacting !== isCompaction)) return false
    if (!(await this.#movePins('rising', end))) return false
    if (rising >= end) return true
    await log.propose(
      encodeCommand(
        isCompaction ? { type: 'compact', position: end } : { type: 'floor', rising: end, position },
      ),
    )
    return view.floors.rising >= end
  }

  /** Moves the pins that hold a floor. False if one still has data below `end`. */
  async #movePins(floor: Pin['holds'], end: LogPosition): Promise<boolean> {
    const { view, movers } = this.#options
    for (const name of PIN_NAMES) {
      if (PINS[name].holds !== floor) continue
      await movers[name].moveAbove(end)
      if (view.lowestPinned(name) < end) return false
    }
    return true
  }

  async #finishWithAll(end: LogPosition, mover: MessageMover): Promise<void> {
    // Repeated until a whole search finds nothing, because what is left below the floor is lost.
    while ((await mover.moveAll(this.live.messagesBelow(end))) > 0);
    await this.#options.log.propose(encodeCommand({ type: 'passFloor', position: end }))
  }

  async #finishWithOwed(end: LogPosition, mover: MessageMover, expiry: Expiry): Promise<void> {
    // Whatever the trims have spared is moved, even if the reason for sparing it has ended since.
    while ((await mover.moveAll(this.live.queued(() => end))) > 0);
    await endPastHardLimit(this.#options.log, this.#options.overdue)
    await mover.moveAll(this.#stranded(expiry))
    await endExpiredStranded(this.#options)
    await proposeUntilFinished(this.#options.log, floorAt(this.#options, end))
  }

  /** The messages below the minimum of their queue that must outlast a rise. */
  async *#stranded({ yielding }: Expiry): AsyncGenerator<QueuePlace> {
    yield* this.#options.kept.stranded()
    yield* this.#options.overdue.stranded(yielding)
  }
}
