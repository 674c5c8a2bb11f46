/** The process of one client: its clock and event loop, which can be blocked, and a count of what the client holds. */
import { InvariantError } from '../../../../src/base/assert.ts'
import { millis } from '../../../../src/base/brand.ts'
import type { Clock } from '../../../../src/base/ports.ts'
import { sleepOn } from '../../../../src/store/sleep.ts'
import type { Cluster } from '../member/cluster.ts'

type Resource = 'timers' | 'channels' | 'requests' | 'calls'

export class ClientProcess {
  readonly name: string
  /** The clock of the client. The application's own waits use `sleep`, and are not counted. */
  readonly clock: Clock
  readonly held: Record<Resource, number> = { timers: 0, channels: 0, requests: 0, calls: 0 }
  /** Set when `close` has resolved. */
  isClosed = false
  /** Called after each event of the process. */
  onStep: () => void = () => undefined
  readonly #cluster: Cluster
  #blockedUntilUs = 0
  #blockedMs = 0

  constructor(cluster: Cluster, name: string) {
    this.name = name
    this.#cluster = cluster
    this.clock = {
      mono: () => this.nowMs,
      wall: () => millis(cluster.clock.wall() + Math.floor(this.nowMs - cluster.nowMs)),
      sleep: (ms, signal) => sleepOn(this.clock, ms, signal),
      timer: (ms, run) => this.#timer(ms, run),
    }
  }

  /** The rest of an event that has blocked the process happens at the end of the block. */
  get nowMs(): number {
    return this.#nowUs / 1000
  }

  /** A clock that stands still while the process is blocked. */
  get activeMs(): number {
    return this.nowMs - this.#blockedMs
  }

  get #nowUs(): number {
    return Math.max(this.#cluster.scheduler.now, this.#blockedUntilUs)
  }

  /** The clock jumps by `ms`, in which no event of the process runs. */
  block(ms: number): void {
    this.#cluster.note(`${this.name} is blocked for ${ms} ms`)
    this.#blockedUntilUs = this.#nowUs + ms * 1000
    this.#blockedMs += ms
  }

  /** Runs an event at a time, or as soon afterwards as the process is not blocked. `isDue` can withdraw the event. */
  at(timeMs: number, run: () => void, isDue = (): boolean => true): void {
    const { scheduler } = this.#cluster
    const fire = (): void => {
      if (!isDue()) return
      if (scheduler.now < this.#blockedUntilUs) return scheduler.at(this.#blockedUntilUs, fire)
      run()
      this.onStep()
    }
    scheduler.at(timeMs * 1000, fire)
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.at(this.nowMs + ms, resolve))
  }

  /** Counts a resource until the first call of the result. */
  hold(resource: Resource): () => void {
    // Only the application starts calls, and it may do so after the close.
    if (this.isClosed && resource !== 'calls')
      this.#cluster.scheduler.fail(new InvariantError('a closed client creates nothing', { resource }))
    let isHeld = true
    this.held[resource]++
    return () => {
      if (isHeld) this.held[resource]--
      isHeld = false
    }
  }

  /** Runs the synchronous start of a send, which takes the time of its messages from `Date`. */
  withSimulatedDate<T>(start: () => T): T {
    const { now } = Date
    Date.now = () => this.clock.wall()
    try {
      return start()
    } finally {
      Date.now = now
    }
  }

  #timer(ms: number, run: () => void): () => void {
    const release = this.hold('timers')
    let isOn = true
    const cancel = (): void => {
      isOn = false
      release()
    }
    const fire = (): void => {
      cancel()
      run()
    }
    // As in Node, a timer takes at least a millisecond.
    this.at(this.nowMs + Math.max(1, ms), fire, () => isOn)
    return cancel
  }
}
