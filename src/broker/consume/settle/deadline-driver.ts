/**
 * Processes claim deadlines on the leader: redelivers messages that are visible again, dead-letters those with no
 * attempt left, and renews the claims of live clients. It sleeps until the earliest deadline. While one exists, it
 * advances log time at least twice a second, so that a new leader resumes close to where the old one stopped.
 */
import { millis, type Millis } from '../../../base/brand.ts'
import { appendTo } from '../../../base/collections.ts'
import { JobHealth } from '../../../base/health/job-health.ts'
import { RENEW_BELOW_MS, RENEW_MS } from '../../../base/limits.ts'
import type { BrokerContext } from '../../context.ts'
import type { ClientLiveness } from '../client-liveness.ts'
import { dropUnreadableClaims } from './skip-unreadable.ts'
import type { GroupDiskSpace } from '../../retention/space/group-disk-space.ts'
import type { DeadLetter, GroupId, QueueNumber } from '../../machine/commands.ts'
import { encodeCommand } from '../../machine/index.ts'
import type { ClaimView } from '../../machine/view.ts'

/** If a leader dies, the time since its last timestamp counts as leaderless and delays redeliveries by as much. */
const ADVANCE_EVERY_MS = 500
const ITEMS_PER_TURN_MAX = 512
/** A timer that fires a little early must not turn into a busy loop. */
const SLEEP_MS_MIN = 2

export interface DeadlineDriverOptions
  extends Pick<BrokerContext, 'view' | 'log' | 'reader' | 'clock' | 'now' | 'logger'> {
  readonly liveness: ClientLiveness
  readonly space: Pick<GroupDiskSpace, 'isReserveExhausted'>
  /** Messages may have become visible. */
  readonly pump: () => void
}

export class DeadlineDriver {
  readonly concerns = ['mayHaveDeadlines'] as const
  readonly health: JobHealth
  readonly #options: DeadlineDriverOptions
  #cancelTimer: (() => void) | null = null
  #wakeAt = Number.POSITIVE_INFINITY
  #running = false
  #working = false
  /** A wake-up arrived during a run. */
  #wokenMeanwhile = false

  constructor(options: DeadlineDriverOptions) {
    this.#options = options
    this.health = new JobHealth('deadlines', 'could not process expired deadlines', {
      ...options,
      isStopped: () => !this.#running,
    })
  }

  /** Called when this member becomes the leader. */
  start(): void {
    this.#running = true
    this.#wake()
  }

  stop(): void {
    this.health.clear()
    this.#running = false
    this.#sleepUntil(Number.POSITIVE_INFINITY)
  }

  /** Schedules an immediate run, because blocked work has become possible. */
  poke(): void {
    if (this.#running && this.#wakeAt > this.#options.clock.mono()) {
      this.#sleepUntil(this.#options.clock.mono())
    }
  }

  /** Called after entries were applied, which may have added an earlier deadline. */
  onApplied(): void {
    const { clock, view, now } = this.#options
    if (!this.#running) return
    const time = now()
    // A released last attempt leaves no deadline.
    if (view.hasExhausted(time)) this.poke()
    const deadline = view.nextDeadline(view.now)
    if (deadline === undefined) return
    const due = clock.mono() + Math.min(deadline - time, ADVANCE_EVERY_MS)
    if (due < this.#wakeAt) this.#sleepUntil(due)
  }

  #sleepUntil(mono: number): void {
    this.#cancelTimer?.()
    this.#cancelTimer = null
    this.#wakeAt = mono
    if (mono === Number.POSITIVE_INFINITY) return
    const sleepMs = Math.max(SLEEP_MS_MIN, mono - this.#options.clock.mono())
    this.#cancelTimer = this.#options.clock.timer(sleepMs, () => this.#wake())
  }

  #wake(): void {
    this.#wakeAt = Number.POSITIVE_INFINITY
    this.#wokenMeanwhile = this.#working
    if (!this.#running || this.#working) return
    this.#working = true
    const ahead = this.#options.view.nextDeadline(this.#options.now())
    this.#work()
      .then(() => this.health.clear())
      .catch((error: unknown) => this.health.failed(error))
      .finally(() => {
        this.#working = false
        this.#reschedule(ahead)
      })
  }

  async #work(): Promise<void> {
    const { view, log, space, now, pump } = this.#options
    if (!log.leading || space.isReserveExhausted) return
    pump()
    const proposed = await Promise.all([this.#deadLetterExhausted(), this.#renewLive()])
    const deadline = view.nextDeadline(view.now)
    if (proposed.includes(true) || deadline === undefined) return
    // Only an applied entry wakes the AMQP links that wait for the end of a back-off.
    const wakesLinks = deadline <= now() && view.amqp.links.size > 0
    if (wakesLinks || now() - view.now >= ADVANCE_EVERY_MS / 2) {
      await log.propose(encodeCommand({ type: 'advance' }))
    }
  }

  /** Sleeps until the next deadline, or runs again immediately if the deadline `ahead` passed during the run. */
  #reschedule(ahead: Millis | undefined): void {
    if (!this.#running) return
    const { view, space, clock, now } = this.#options
    if (space.isReserveExhausted) return this.#sleepUntil(clock.mono() + ADVANCE_EVERY_MS)
    const time = now()
    const cameMeanwhile = ahead !== undefined && ahead <= time
    const deadline = this.#wokenMeanwhile || cameMeanwhile ? time : view.nextDeadline(time)
    if (deadline === undefined) return
    this.#sleepUntil(clock.mono() + Math.min(deadline - time, ADVANCE_EVERY_MS))
  }

  /** Moves messages that used up their attempts to the dead letter topics of their groups. */
  async #deadLetterExhausted(): Promise<boolean> {
    const { view, log, reader, now } = this.#options
    const exhausted = view.exhausted(now(), ITEMS_PER_TURN_MAX)
    const byQueue = new Map<string, ClaimView[]>()
    for (const claim of exhausted) {
      const key = `${claim.groupId}:${claim.queue}`
      appendTo(byQueue, key, claim)
    }
    const unreadable: ClaimView[] = []
    let proposed = false
    for (const claims of byQueue.values()) {
      const { groupId, queue } = claims[0] as { groupId: GroupId; queue: QueueNumber }
      const items: DeadLetter['items'][number][] = []
      for (const claim of claims) {
        const { offset } = claim
        const pointer = await reader.readablePointer(queue, offset)
        if (pointer === undefined) unreadable.push(claim)
        // A message below the rising floor is moved up first; retention then calls `poke`.
        else if (pointer.position >= view.floors.rising) items.push({ offset, ...pointer })
      }
      if (items.length === 0) continue
      await log.propose(encodeCommand({ type: 'deadLetter', groupId, queue, items }))
      proposed = true
    }
    return (await dropUnreadableClaims(this.#options.log, unreadable)) || proposed
  }

  /** Extends the claims of live clients, in one command. */
  async #renewLive(): Promise<boolean> {
    const { view, log, liveness, clock, now } = this.#options
    const time = now()
    const mono = clock.mono()
    const isAlive = (client: Uint8Array): boolean => liveness.isAlive(client, mono)
    const deliveries = view
      .renewable(millis(time + RENEW_BELOW_MS), ITEMS_PER_TURN_MAX, isAlive)
      .map(({ groupId, queue, offset, attempt }) => ({ groupId, queue, offset, attempt }))
    if (deliveries.length === 0) return false
    await log.propose(encodeCommand({ type: 'renew', invisibleMs: millis(RENEW_MS), deliveries }))
    return true
  }
}
