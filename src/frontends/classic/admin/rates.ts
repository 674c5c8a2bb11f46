/**
 * Measures message rates by sampling the replicated offsets, so that they cost the send path nothing and every member
 * reports those of its whole broker group. The history is in memory and begins when the member has caught up. It
 * also samples the member's own counters.
 */
import { rethrowInvariant } from '../../../base/assert.ts'
import type { Clock } from '../../../base/ports.ts'
import { repeat, type Repeater } from '../../../base/tasks/repeat.ts'
import { queueBacklog, topicsReadBy } from '../../../broker/api/delivery.ts'
import type { GroupView, MachineView, QueueNumber } from '../../../broker/api/state.ts'

const SAMPLE_MS = 10_000
const RETRY_MS = 1_000
/** The keys of all sends and of all consumption. A topic's key is its name, and a group's is `topic@group`. */
export const ALL_PUTS = '*'
export const ALL_GETS = '*@*'
const WINDOWS = {
  tenSeconds: { stepMs: SAMPLE_MS, steps: 1 },
  minute: { stepMs: SAMPLE_MS, steps: 6 },
  tenMinutes: { stepMs: 60_000, steps: 10 },
  hour: { stepMs: 600_000, steps: 6 },
  day: { stepMs: 3_600_000, steps: 24 },
} as const
const WINDOW_NAMES = Object.keys(WINDOWS) as readonly Window[]

type Window = keyof typeof WINDOWS
/** A count, and the same per second. */
export type Rate = { readonly sum: number; readonly tps: number }
type Counts = ReadonlyMap<string, number>
type Sample = { readonly mono: number; readonly counts: Counts }

export class Rates {
  readonly #view: MachineView
  readonly #clock: Clock
  readonly #counters: () => Iterable<readonly [string, number]>
  readonly #history: Record<Window, Sample[]> = {
    tenSeconds: [],
    minute: [],
    tenMinutes: [],
    hour: [],
    day: [],
  }
  /** The offsets at the latest sample, by queue and by group and queue. */
  #offsets: ReadonlyMap<number | string, number> | undefined
  #counts: Counts = new Map()
  #midnights: { day: string; today: Counts; yesterday: Counts } = {
    day: '',
    today: new Map(),
    yesterday: new Map(),
  }
  readonly #samples: Repeater
  /** Set until the member has caught up with the log. */
  #caughtUp: (() => Promise<void>) | undefined

  constructor(view: MachineView, clock: Clock, counters: () => Iterable<readonly [string, number]>) {
    this.#counters = counters
    this.#view = view
    this.#clock = clock
    this.#samples = repeat(
      clock,
      () => (this.#caughtUp === undefined ? SAMPLE_MS : RETRY_MS),
      () => (this.#caughtUp === undefined ? this.#tick() : this.#catchUp()),
    )
  }

  /** Samples from the time at which `caughtUp` first succeeds, because a replay of the log is not traffic. */
  start(caughtUp: () => Promise<void>): void {
    this.#caughtUp = caughtUp
    this.#samples.startNow()
  }

  stop(): void {
    this.#samples.stop()
  }

  /** Of a window that ends at the latest sample. */
  over(window: Window, key: string): Rate {
    const first = this.#history[window][0]
    const last = this.#history.minute.at(-1)
    if (first === undefined || last === undefined || last.mono === first.mono) return { sum: 0, tps: 0 }
    const sum = Math.max(0, (last.counts.get(key) ?? 0) - (first.counts.get(key) ?? 0))
    return { sum, tps: (1_000 * sum) / (last.mono - first.mono) }
  }

  /** The count since sampling began: now, and at the last two local midnights. */
  totals(key: string): { readonly now: number; readonly today: number; readonly yesterday: number } {
    const { today, yesterday } = this.#midnights
    return { now: this.#counts.get(key) ?? 0, today: today.get(key) ?? 0, yesterday: yesterday.get(key) ?? 0 }
  }

  async #catchUp(): Promise<void> {
    try {
      await this.#caughtUp?.()
    } catch (error) {
      return rethrowInvariant(error)
    }
    this.#caughtUp = undefined
    if (this.#samples.isRunning) this.#tick()
  }

  #tick(): void {
    const day = new Date(this.#clock.wall()).toDateString()
    if (day !== this.#midnights.day)
      this.#midnights = { day, today: this.#counts, yesterday: this.#midnights.today }
    this.#count()
    const sample = { mono: this.#clock.mono(), counts: this.#counts }
    for (const name of WINDOW_NAMES) {
      const samples = this.#history[name]
      const isDue =
        WINDOWS[name].stepMs === SAMPLE_MS ||
        sample.mono - (samples.at(-1)?.mono ?? -Infinity) >= WINDOWS[name].stepMs
      if (isDue && samples.push(sample) > WINDOWS[name].steps + 1) samples.shift()
    }
  }

  #count(): void {
    const view = this.#view
    const offsets = new Map<number | string, number>()
    const counts = new Map<string, number>()
    const add = (keys: readonly string[], place: number | string, offset: number, initial: number): void => {
      const advance = Math.max(
        0,
        offset - (this.#offsets === undefined ? offset : (this.#offsets.get(place) ?? initial)),
      )
      offsets.set(place, offset)
      for (const key of keys) counts.set(key, (counts.get(key) ?? this.#counts.get(key) ?? 0) + advance)
    }
    for (const key of [ALL_PUTS, ALL_GETS]) counts.set(key, this.#counts.get(key) ?? 0)
    for (const { name, queues } of view.topics()) {
      for (const queue of queues) add([name, ALL_PUTS], queue, view.queue(queue)?.nextOffset ?? 0, 0)
    }
    for (const group of view.groups()) {
      for (const { name, queues } of topicsReadBy(view, group)) {
        for (const queue of queues) {
          const offset = positionOf(view, group, queue)
          // A group can start anywhere, so its first offset counts as nothing.
          if (offset !== undefined)
            add([`${name}@${group.name}`, ALL_GETS], `${group.id}:${queue}`, offset, offset)
        }
      }
    }
    for (const [key, count] of this.#counters()) counts.set(key, (counts.get(key) ?? 0) + count)
    this.#offsets = offsets
    this.#counts = counts
  }
}

/** RocketMQ's consumer offset: everything before it is consumed, or precedes the subscription's start. */
export function consumedOffset(view: MachineView, group: GroupView, queue: QueueNumber): number | undefined {
  return positionOf(view, group, queue) ?? queueBacklog(view, group.id, queue)?.next
}

function positionOf(view: MachineView, group: GroupView, queue: QueueNumber): number | undefined {
  return view.consumer(group.id, queue)?.committed ?? view.pullOffset(group.id, queue)?.offset
}
