/** Turns the lines of Orderly.java into a history, and judges it. Pure. */
import { orderViolations } from '../../../src/ops/verify/checkers/order.ts'
import type { History, HistoryEvent } from '../../history.ts'
import type { Judgement } from '../../verdict.ts'
import { judgeQueue, describeCases } from '../judges.ts'

const ACKNOWLEDGED_MIN = 50
/** Consumers are numbered after the lanes. */
const CONSUMER_PROCESS = 1_000
/** A lock whose release was lost expires after 60 s, and the next consumer asks for it within 20 s. */
export const HANDOVER_MS_MAX = 90_000

export class Recorder {
  /** Lanes that have sent their last message. */
  stoppedLanes = 0
  readonly #history: History
  /** The open send of each lane. */
  readonly #sends = new Map<number, number>()
  readonly #acknowledged = new Set<string>()
  readonly #consumed = new Set<string>()
  readonly #keyAt = new Map<string, string>()
  /** The consumers whose listener is running, by lane. */
  readonly #listeners = new Map<string, Set<number>>()
  readonly #overlaps: string[] = []
  readonly #conflicts: string[] = []
  #repeats = 0

  constructor(history: History) {
    this.#history = history
  }

  /** Whether a message has been consumed. */
  get hasBegun(): boolean {
    return this.#consumed.size > 0
  }

  /** Acknowledged messages that have not been consumed. */
  get missing(): number {
    return [...this.#acknowledged].filter((key) => !this.#consumed.has(key)).length
  }

  add(line: string): void {
    const [event, client, key = '', place] = line.split(' ')
    const id = Number(client)
    if (event === 'send') this.#sends.set(id, this.#history.invoke(id, { f: 'send', key }))
    else if (event === 'sent') this.#sent(id, key, place ?? '')
    else if (event === 'begin') this.#begin(id, key, place ?? '')
    else if (event === 'end') this.#end(id, key)
    else if (event === 'stopped') this.stoppedLanes++
  }

  /** Repeats are legal: a new owner of a queue starts at the stored offset, and a retried send is stored again. */
  judge(name: string, events: readonly HistoryEvent[], drained: boolean, wasBusy: boolean): Judgement {
    const overtaken = orderViolations(events).flatMap(({ type, text }) =>
      type === 'overtaken' ? [text] : [],
    )
    const bad = [
      ...describeCases('messages out of order', overtaken),
      ...describeCases('messages processed while another consumer was in the same lane', this.#overlaps),
      ...describeCases('queue offsets with two messages', this.#conflicts),
    ]
    const rules = { invisibleMs: 0, acknowledgedMin: ACKNOWLEDGED_MIN, drained, inOrder: true }
    const notes = [`${this.#acknowledged.size} messages acknowledged, ${this.#repeats} deliveries repeated`]
    return judgeQueue(name, events, rules, { bad, wasBusy, waitedMs: HANDOVER_MS_MAX, notes })
  }

  #sent(lane: number, key: string, place: string): void {
    this.#history.ok(lane, this.#sends.get(lane) ?? -1)
    this.#acknowledged.add(key)
    this.#locate(key, place)
  }

  #begin(consumer: number, key: string, place: string): void {
    const process = CONSUMER_PROCESS + consumer
    this.#history.ok(process, this.#history.invoke(process, { f: 'receive' }), {
      seen: [{ key, attempt: 1 }],
    })
    const listeners = this.#listenersOf(key)
    if (listeners.size > 0) this.#overlaps.push(`${key} by ${consumer}, beside ${[...listeners].join(', ')}`)
    listeners.add(consumer)
    if (this.#consumed.has(key)) this.#repeats++
    this.#consumed.add(key)
    this.#locate(key, place)
  }

  #end(consumer: number, key: string): void {
    const process = CONSUMER_PROCESS + consumer
    this.#history.ok(process, this.#history.invoke(process, { f: 'ack', key, attempt: 1 }))
    this.#listenersOf(key).delete(consumer)
  }

  #locate(key: string, place: string): void {
    const known = this.#keyAt.get(place) ?? key
    if (known !== key) this.#conflicts.push(`${place} holds ${known} and ${key}`)
    this.#keyAt.set(place, known)
  }

  #listenersOf(key: string): Set<number> {
    const [lane = ''] = key.split(':')
    const listeners = this.#listeners.get(lane) ?? new Set()
    this.#listeners.set(lane, listeners)
    return listeners
  }
}
