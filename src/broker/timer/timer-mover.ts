/**
 * Re-appends all pending delayed messages from below a rising floor. They never yield, because they were
 * admitted when they were sent. Timers of deleted topics are removed instead.
 */
import type { LogPosition } from '../../base/brand.ts'
import { MOVED_BYTES_TARGET } from '../../base/limits.ts'
import type { MoveTimers, Timer } from '../machine/commands.ts'
import { encodeCommand, readTimer, TIMER_ROWS_END, timerRowKey } from '../machine/index.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import type { ReplicatedLog } from '../replicated-log.ts'

const ENDED_MAX = 512
const FIRST = timerRowKey({ dueMs: 0 as Timer['dueMs'], id: 0 })

export class TimerMover {
  readonly #view: MachineView
  readonly #log: ReplicatedLog
  readonly #reader: MessageReader
  #items: MoveTimers['items'][number][] = []
  #bytes = 0
  #orphans: Timer[] = []

  constructor(view: MachineView, log: ReplicatedLog, reader: MessageReader) {
    this.#view = view
    this.#log = log
    this.#reader = reader
  }

  /** Moves every timer that is below `target` at the call. No new timer can appear there. */
  async move(target: LogPosition): Promise<void> {
    for await (const timer of pendingTimers(this.#view, this.#log, ({ position }) => position < target)) {
      await this.#take(timer)
    }
    await this.#propose()
    await this.#end()
  }

  async #take(timer: Timer): Promise<void> {
    if (this.#view.topicById(timer.topicId) === undefined) {
      if (this.#orphans.push(timer) >= ENDED_MAX) await this.#end()
      return
    }
    this.#items.push({ timer, stored: await this.#reader.message(timer) })
    this.#bytes += timer.size
    if (this.#bytes >= MOVED_BYTES_TARGET) await this.#propose()
  }

  async #propose(): Promise<void> {
    const items = this.#items
    this.#items = []
    this.#bytes = 0
    if (items.length > 0) await this.#log.propose(encodeCommand({ type: 'moveTimers', items }))
  }

  /** Firing removes a timer whose topic was deleted, whether or not it is due. */
  async #end(): Promise<void> {
    const timers = this.#orphans
    this.#orphans = []
    if (timers.length > 0) await this.#log.propose(encodeCommand({ type: 'fire', timers }))
  }
}

/** The selected timers among those that are pending at the call, unless they fire or change first. */
export async function* pendingTimers(
  view: MachineView,
  log: ReplicatedLog,
  isSelected: (timer: Timer) => boolean,
): AsyncGenerator<Timer> {
  if (view.timers.count === 0) return
  for await (const rows of log.scanRows(FIRST, TIMER_ROWS_END)) {
    for (const [key, value] of rows) {
      const timer = readTimer(key, value)
      if (timer !== undefined && isSelected(timer) && view.isWaiting(timer)) yield timer
    }
  }
}
