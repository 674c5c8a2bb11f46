/**
 * What clients saw, as the one artefact that a run leaves and that all checkers judge. Written by the client
 * harness, never by the broker: one event a line (NDJSON), in the order in which they happened. Pure.
 */

/** How a transaction is to end: by its sender, or by the answer to a check after its sender fell silent. */
export type Fate = 'commit' | 'rollback' | 'check-commit' | 'check-rollback'

/** An operation of a workload. `key` names a message for good: no two sends share one. */
export type Operation =
  /** `due`: when the message may come, on the harness's clock. */
  | { readonly f: 'send'; readonly key: string; readonly due?: number }
  /** The message of a send, sent once more under its id: after it, or at the same time. */
  | { readonly f: 'repeat'; readonly key: string }
  | { readonly f: 'receive' }
  /** Deletes all messages of the workload's topic. */
  | { readonly f: 'purge' }
  | { readonly f: 'ack'; readonly key: string; readonly attempt: number }
  /** Transactions: the half message, its end by the sender, and the answer to a check. */
  | { readonly f: 'half'; readonly key: string; readonly fate: Fate }
  | { readonly f: 'end' | 'check'; readonly key: string; readonly commit: boolean }
  /** A queue of a log by offset: what stands from an offset on, and where it ends. */
  | { readonly f: 'pull'; readonly from: number }
  | { readonly f: 'length' }
  /** A register: the offset that a group stored. */
  | { readonly f: 'write'; readonly key: string; readonly value: number }
  | { readonly f: 'read'; readonly key: string }
  /** A counter: adds to it and returns the sum. */
  | { readonly f: 'add'; readonly key: string; readonly amount: number }
  /** A ledger: entries at its end, if `expected` is given only when that is its last index. */
  | { readonly f: 'append'; readonly key: string; readonly expected?: number }
  /** What a ledger holds from an index to its end. */
  | { readonly f: 'scan'; readonly from: number }
  /** Topics: made, sent to right after, and looked for at the end on one member. */
  | { readonly f: 'create' | 'use'; readonly key: string }
  | { readonly f: 'find'; readonly key: string; readonly member: number }

/** A message as it came in one receive. */
export interface SeenMessage {
  readonly key: string
  /** 0 for what is read and not delivered. */
  readonly attempt: number
  /** Its place in the queue or ledger, where that is judged. */
  readonly at?: number
}

/** What an operation was answered. `value`: the place that it got, or what was read; `id`: what the message is called. */
export interface Answer {
  readonly seen?: readonly SeenMessage[]
  readonly value?: number
  readonly id?: string
}

interface Happened {
  /** The number of the event, from 0. */
  readonly i: number
  /** The logical process. It has one operation open at a time. */
  readonly p: number
  /** Milliseconds on the harness's monotonic clock. */
  readonly ts: number
}

/** A fault begins, is being ended, or is over and healed. */
export type Phase = 'begin' | 'end' | 'healed'

/** `info`: nobody knows whether the operation happened; it may still. `fail`: it surely did not. */
export type HistoryEvent =
  | (Happened & { readonly t: 'invoke'; readonly v: Operation })
  | (Happened & Answer & { readonly t: 'ok'; readonly ref: number })
  | (Happened & { readonly t: 'fail' | 'info'; readonly ref: number; readonly e: string })
  | (Happened & {
      readonly t: 'nemesis'
      readonly fault: string
      readonly phase: Phase
      readonly about: string
    })

/** Whether its success shows that the group takes writes. */
export function isWrite({ f }: Operation): boolean {
  return f === 'send' || f === 'half' || f === 'append' || f === 'write' || f === 'add' || f === 'create'
}

/** Where the events of a history are kept, in their order. */
export interface EventStore {
  add(event: HistoryEvent): void
  all(): readonly HistoryEvent[]
}

/** Gathers the events of one run. */
export class History {
  readonly #now: () => number
  readonly #store: EventStore
  #count = 0

  /** `now` is one monotonic clock for all processes of the run. Events are kept in memory unless a store is given. */
  constructor(now: () => number, store: EventStore = new Memory()) {
    this.#now = now
    this.#store = store
  }

  /** All events so far. The array grows with the history, so a checker should not keep it after its verdict. */
  get events(): readonly HistoryEvent[] {
    return this.#store.all()
  }

  /** Returns the number by which the end of the operation refers to it. */
  invoke(p: number, v: Operation): number {
    return this.#add({ t: 'invoke', p, v })
  }

  ok(p: number, ref: number, answer: Answer = {}): void {
    this.#add({ t: 'ok', p, ref, ...answer })
  }

  /** The operation surely did not happen. */
  fail(p: number, ref: number, e: string): void {
    this.#add({ t: 'fail', p, ref, e })
  }

  /** The outcome is unknown. */
  info(p: number, ref: number, e: string): void {
    this.#add({ t: 'info', p, ref, e })
  }

  /** `about` says in words what was done; `ts` when, if not now: who was hit is known only afterwards. */
  nemesis(fault: string, phase: Phase = 'begin', about = '', ts = this.#now()): void {
    this.#add({ t: 'nemesis', p: -1, fault, phase, about }, ts)
  }

  #add(event: Unnumbered, ts = this.#now()): number {
    const i = this.#count++
    this.#store.add({ ...event, i, ts })
    return i
  }
}

class Memory implements EventStore {
  readonly #events: HistoryEvent[] = []

  add(event: HistoryEvent): void {
    this.#events.push(event)
  }

  all(): readonly HistoryEvent[] {
    return this.#events
  }
}

type Unnumbered = HistoryEvent extends infer Event
  ? Event extends unknown
    ? Omit<Event, 'i' | 'ts'>
    : never
  : never
