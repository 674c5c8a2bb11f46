/**
 * Enqueues delayed messages when they are due, on the leader. It keeps the next timers in memory, loads more from the
 * table when they run out, and sleeps until the earliest. While timers are pending and the log is idle, it advances log
 * time periodically.
 */
import { millis } from '../../base/brand.ts'
import { JobHealth } from '../../base/health/job-health.ts'
import type { BrokerContext } from '../context.ts'
import type { GroupDiskSpace } from '../retention/space/group-disk-space.ts'
import type { LeaderClock } from '../clock/leader-clock.ts'
import type { Timer } from '../machine/commands.ts'
import { encodeCommand, readTimer, TIMER_ROWS_END, timerRowKey } from '../machine/index.ts'
import type { Effects } from '../machine/view.ts'
import type { TimerMetrics } from './timer-metrics.ts'
import { TimerWindow, WINDOW_TIMERS } from './timer-window.ts'

/** Timers that one command fires. */
const FIRED_MAX = 512
const SLEEP_MS_MIN = 2
/** Log time can run 10% faster than the monotonic clock, so longer sleeps are shortened accordingly. */
const SLEEP_WHOLE_MS_MAX = 20
const FASTEST = 1.1
/** The retry delay for timers that could not be fired. */
const RETRY_MS = 50
/** How often log time is advanced while the next timer is near, and while it is far. */
const ADVANCE_MS = 1_000
const ADVANCE_FAR_MS = 60_000

export interface TimerDriverOptions extends Pick<BrokerContext, 'view' | 'log' | 'clock' | 'logger'> {
  readonly space: Pick<GroupDiskSpace, 'isReserveExhausted'>
  readonly metrics: TimerMetrics
  readonly time: Pick<LeaderClock, 'dueTime' | 'verify'>
}

export class TimerDriver {
  readonly concerns = ['timersAdded'] as const
  readonly health: JobHealth
  readonly #options: TimerDriverOptions
  #window = new TimerWindow()
  /** Timers that were created during a table scan; `null` outside a scan. */
  #addedMeanwhile: Timer[] | null = null
  #cancelTimer: (() => void) | null = null
  #wakeAt = Number.POSITIVE_INFINITY
  #running = false
  #working = false
  /** `view.setBackMs` when this leader last finished a search for postponed retries. */
  #searchedSetBackMs = 0

  constructor(options: TimerDriverOptions) {
    this.#options = options
    this.health = new JobHealth('timers', 'could not process due timers', {
      ...options,
      isStopped: () => !this.#running,
    })
  }

  /** How long the earliest timer that is not being fired has been due; 0 if none is. */
  get overdueMs(): number {
    const { nextDue } = this.#window
    return nextDue === undefined ? 0 : Math.max(0, this.#options.time.dueTime() - nextDue)
  }

  /** Called when this member becomes the leader. */
  start(): void {
    this.#running = true
    this.#searchedSetBackMs = 0
    this.#window = new TimerWindow()
    this.#wake()
  }

  stop(): void {
    this.health.clear()
    this.#running = false
    this.#window = new TimerWindow()
    this.#sleepUntil(Number.POSITIVE_INFINITY)
  }

  /** Schedules an immediate run, because log time stepped or blocked timers can now fire. */
  poke(): void {
    if (this.#running) this.#sleepUntil(this.#options.clock.mono())
  }

  /** Schedules the timers that the applied entries created or moved. */
  onApplied({ timersAdded: timers }: Effects): void {
    if (!this.#running || timers.length === 0) return
    for (const timer of timers) {
      this.#window.add(timer)
      this.#addedMeanwhile?.push(timer)
    }
    const { nextDue } = this.#window
    if (nextDue === undefined || this.#working) return
    const due = this.#options.clock.mono() + sleepMsTo(nextDue - this.#options.time.dueTime())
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
    if (!this.#running || this.#working) return
    this.#working = true
    void this.#turn()
  }

  async #turn(): Promise<void> {
    let pauseMs = RETRY_MS
    try {
      pauseMs = await this.#work()
      this.health.clear()
    } catch (error) {
      this.health.failed(error)
    } finally {
      this.#working = false
    }
    this.#reschedule(pauseMs)
  }

  /** Fires all due timers in bounded commands. Returns the delay before a retry, or 0 if none is needed. */
  async #work(): Promise<number> {
    const { time, log, space } = this.#options
    if (space.isReserveExhausted) return ADVANCE_MS
    while (this.#running && log.leading) {
      if (this.#window.size === 0 && !this.#window.isWhole) await this.#load()
      await time.verify()
      const due = this.#window.takeDue(time.dueTime(), FIRED_MAX)
      if (due.length === 0) {
        if (this.#window.size > 0 || this.#window.isWhole) break
        continue
      }
      if (!(await this.#fire(due))) return RETRY_MS
    }
    await this.#advance()
    return (await this.#firePostponedRetries()) ? 0 : ADVANCE_MS
  }

  /** Searches the table once after log time was set back. False if some of the retries are still pending. */
  async #firePostponedRetries(): Promise<boolean> {
    const { view, log } = this.#options
    const { setBackMs, postponedUntil } = view
    if (postponedUntil === 0 || setBackMs === this.#searchedSetBackMs) return true
    const keyAt = (dueMs: number): Uint8Array => timerRowKey({ id: 0, dueMs: millis(dueMs) })
    for await (const rows of log.scanRows(keyAt(view.now), keyAt(postponedUntil + 1))) {
      const timers = rows.flatMap(([key, value]) => readTimer(key, value) ?? [])
      const retries = timers.filter((timer) => view.isPostponedRetry(timer))
      while (retries.length > 0) if (!(await this.#fire(retries.splice(0, FIRED_MAX)))) return false
    }
    this.#searchedSetBackMs = setBackMs
    return true
  }

  /** False if some of the timers are still pending. */
  async #fire(due: readonly Timer[]): Promise<boolean> {
    const { view, log, metrics, time } = this.#options
    const window = this.#window
    const timers = due.filter((timer) => view.isWaiting(timer))
    if (timers.length === 0) return true
    try {
      await log.propose(encodeCommand({ type: 'fire', timers }))
    } finally {
      const now = time.dueTime()
      for (const timer of timers) {
        if (view.isWaiting(timer)) {
          window.add(timer)
          continue
        }
        metrics.fired.add()
        metrics.latenessMs.observe(Math.max(0, now - timer.dueMs))
      }
    }
    return !timers.some((timer) => view.isWaiting(timer))
  }

  /** Loads the next timers from the table. */
  async #load(): Promise<void> {
    const window = this.#window
    const meanwhile: Timer[] = []
    this.#addedMeanwhile = meanwhile
    const found: Timer[] = []
    let isAll = true
    for await (const rows of this.#options.log.scanRows(timerRowKey(window.end), TIMER_ROWS_END)) {
      for (const [key, value] of rows) {
        const timer = readTimer(key, value)
        if (timer !== undefined) found.push(timer)
      }
      isAll = found.length < WINDOW_TIMERS
      if (!isAll) break
    }
    window.extend(found, isAll)
    for (const timer of meanwhile) window.add(timer)
    this.#addedMeanwhile = null
  }

  async #advance(): Promise<void> {
    const { view, log } = this.#options
    if (view.timers.count === 0) return
    const time = this.#options.time.dueTime()
    const isFar = (this.#window.nextDue ?? 0) - time > ADVANCE_FAR_MS
    if (time - view.now >= (isFar ? ADVANCE_FAR_MS : ADVANCE_MS)) {
      await log.propose(encodeCommand({ type: 'advance' }))
    }
  }

  #reschedule(pauseMs: number): void {
    if (!this.#running) return
    const { view, clock, time } = this.#options
    const { nextDue } = this.#window
    if (pauseMs > 0) return this.#sleepUntil(clock.mono() + pauseMs)
    if (view.timers.count === 0) return
    // Timers are pending but the window has none, so the table is scanned again from its start.
    if (nextDue === undefined) this.#window = new TimerWindow()
    this.#sleepUntil(
      clock.mono() + (nextDue === undefined ? ADVANCE_MS : sleepMsTo(nextDue - time.dueTime())),
    )
  }
}

/** The sleep for `leftMs` of log time, short enough to wake before that has passed. */
function sleepMsTo(leftMs: number): number {
  const max = leftMs > ADVANCE_FAR_MS ? ADVANCE_FAR_MS : ADVANCE_MS
  return Math.min(leftMs <= SLEEP_WHOLE_MS_MAX ? leftMs : leftMs / FASTEST, max)
}
