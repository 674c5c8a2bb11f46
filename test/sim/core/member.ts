/**
 * A simulated member: the shell around the Raft core and the state machine. It batches inputs into steps, tracks the
 * callers of proposals, applies committed entries, and recovers from its disk and tables after a crash.
 */
import { assert } from '../../../src/base/assert.ts'
import {
  logIndex,
  logPosition,
  term,
  type LogIndex,
  type NodeId,
  type Term,
} from '../../../src/base/brand.ts'
import type { Prng } from '../../../src/base/prng.ts'
import type { StateMachine } from '../../../src/base/state-machine.ts'
import type { Input, Payload, SnapshotMark } from '../../../src/raft/index.ts'
import { dataOf, SimNode, type DataPayload, type NodeOptions, type Stepped } from './node.ts'
import { SimTables, type Row } from './tables.ts'
import type { Action, Outcome, Workload } from '../workloads/workload.ts'

/** The overhead per entry, as in the real log. */
const RECORD_HEADER_BYTES = 64

/** Most commands are lazy, as a broker's are. The size decides, so that no random number is drawn. */
export function isLazy(size: number): boolean {
  return size % 8 !== 0
}

interface Caller<Reply> {
  readonly term: Term
  readonly done: (outcome: Outcome<Reply>) => void
}

/** A snapshot of a member at one index, as sent to another member. */
export interface MemberState {
  readonly mark: SnapshotMark
  readonly rows: readonly Row[]
  /** The byte position of the next log record. */
  readonly position: number
}

interface MemberOptions extends NodeOptions {
  /** The number of entries per batch of rows, unless the rows are needed earlier. */
  readonly tableEntriesMax: number
}

export class Member<Reply, Machine extends StateMachine<Reply>> {
  readonly node: SimNode
  readonly tables = new SimTables()
  readonly #tableEntriesMax: number
  readonly #workload: Workload<Reply, Machine>
  readonly #onApplied: (index: LogIndex, data: Uint8Array, replies: readonly Reply[]) => void
  #machine: Machine | null = null
  #inbox: Input[] = []
  /** A turn is already scheduled. */
  turnDue = false
  /** The last index that the core allows to be applied. */
  #applyTo = logIndex(0)
  #actions = new Map<Payload, Action<Reply>>()
  #callers = new Map<LogIndex, Caller<Reply>>()
  /** The byte position of the next record to apply. It is the same on every member. */
  #position = 0
  /** Fully received snapshots that may be installed. */
  readonly #states = new Map<SnapshotMark, MemberState>()
  /** The number of snapshots waiting to replace the tables and the machine. */
  #restoring = 0

  constructor(
    options: MemberOptions,
    workload: Workload<Reply, Machine>,
    onApplied: (index: LogIndex, data: Uint8Array, replies: readonly Reply[]) => void,
  ) {
    this.node = new SimNode(options)
    this.#tableEntriesMax = options.tableEntriesMax
    this.#workload = workload
    this.#onApplied = onApplied
    this.node.disk.onRestore = (mark) => this.#restored(mark)
  }

  get id(): NodeId {
    return this.node.id
  }

  get machine(): Machine {
    assert(this.#machine !== null, 'the member is running', { id: this.id })
    return this.#machine
  }

  get appliedIndex(): LogIndex {
    return this.machine.appliedIndex
  }

  /** The apply backlog, in entries. */
  get unapplied(): number {
    return this.#applyTo - this.appliedIndex
  }

  /** Whether it is the leader and has applied all entries of earlier terms, as the real shell requires. */
  get leads(): boolean {
    if (!this.node.isUp) return false
    const { role, term: current } = this.node.head()
    return role === 'leader' && this.node.termAt(this.appliedIndex) === current
  }

  start(seed: number): void {
    const appliedIndex = this.tables.flushedIndex
    this.node.start(appliedIndex, seed)
    this.#machine = this.#workload.start(this.tables.rows())
    assert(this.#machine.appliedIndex === appliedIndex, 'rows and applied index fit')
    this.#applyTo = appliedIndex
    this.#position = this.node.disk.basePosition
    for (const { index, payload } of this.node.log) if (index <= appliedIndex) this.#position += payload.size
  }

  /** Simulates power loss. Waiting callers get the outcome `unknown`. */
  crash(prng: Prng): void {
    this.node.stop()
    this.node.disk.crash(prng)
    this.tables.crash(prng)
    this.#machine = null
    this.#states.clear()
    this.#restoring = 0
    this.#inbox = []
    this.turnDue = false
    this.#loseCallers()
    const actions = [...this.#actions.values()]
    this.#actions.clear()
    for (const action of actions) action.done({ type: 'unknown' })
  }

  put(input: Input): void {
    this.#inbox.push(input)
  }

  propose(action: Action<Reply>): void {
    const { data } = action
    const payload: DataPayload = {
      size: RECORD_HEADER_BYTES + data.byteLength,
      isLazy: isLazy(data.byteLength),
      data,
    }
    this.#actions.set(payload, action)
    this.#inbox.push({ type: 'propose', payloads: [payload] })
  }

  /** Runs one step with all queued inputs. */
  turn(): { readonly stepped: Stepped; readonly inputs: readonly Input[] } {
    const inputs = this.#inbox
    this.#inbox = []
    this.turnDue = false
    const stepped = this.node.step(inputs)
    const { ready } = stepped
    for (const payload of ready.refused) this.#end(payload, { type: 'none' })
    for (const entry of ready.write?.entries ?? []) this.#appended(entry.payload, entry.index, entry.term)
    if (ready.write !== null && ready.write.restore !== null) this.#restoring++
    if (ready.roleChange !== null && ready.roleChange.role !== 'leader') this.#loseCallers()
    assert(ready.applyTo >= this.#applyTo, 'the index up to which entries may be applied never decreases')
    this.#applyTo = ready.applyTo
    return { stepped, inputs }
  }

  /** Applies at most `max` entries. Returns whether some are left. */
  apply(max: number): boolean {
    if (this.#restoring > 0) return false
    for (let at = 0; at < max && this.appliedIndex < this.#applyTo; at++) {
      const index = logIndex(this.appliedIndex + 1)
      const entry = this.node.entryAt(index)
      assert(entry !== undefined, 'what is applied is in the log', { index })
      const data = dataOf(entry.payload)
      const position = logPosition(this.#position + RECORD_HEADER_BYTES)
      this.#position += entry.payload.size
      const replies = this.machine.apply({ index, position }, data)
      assert(this.appliedIndex === index, 'each entry is applied once', { index })
      this.#onApplied(index, data, replies)
      if (index - this.tables.index >= this.#tableEntriesMax) this.#drain()
      const caller = this.#callers.get(index)
      this.#callers.delete(index)
      if (caller !== undefined && caller.term === entry.term) caller.done({ type: 'applied', index, replies })
      else caller?.done({ type: 'none' })
    }
    if (this.appliedIndex - this.tables.index >= this.#tableEntriesMax) this.#drain()
    return this.appliedIndex < this.#applyTo
  }

  /** Writes the changed rows to the tables as one batch. */
  #drain(): void {
    if (this.appliedIndex > this.tables.index) this.tables.batch(this.appliedIndex, this.machine.drain())
  }

  /** Syncs the tables and compacts a random part of the log that they cover, as retention does. */
  forget(prng: Prng): void {
    this.#drain()
    this.tables.sync()
    const held = this.tables.flushedIndex - this.node.base.index
    if (held < 1 || this.#restoring > 0) return
    this.put({ type: 'forget', index: logIndex(this.node.base.index + prng.below(held + 1, 1)) })
  }

  /** Takes a snapshot for another member. */
  state(): MemberState {
    this.#drain()
    this.tables.sync()
    const index = this.appliedIndex
    const configuration = this.node.raft.configurationAt(index)
    const mark = { index, term: term(this.node.termAt(index) ?? 0), configuration }
    return { mark, rows: this.tables.rows(), position: this.#position }
  }

  /** Passes a fully received snapshot from a leader to the core. */
  offer(from: NodeId, leaderTerm: Term, state: MemberState): void {
    this.#states.set(state.mark, state)
    const message = { type: 'installSnapshot', term: leaderTerm, mark: state.mark } as const
    this.put({ type: 'message', from, message })
  }

  /** Installs the tables of a snapshot that has replaced the log on disk, and reloads the machine if it is running. */
  #restored(mark: SnapshotMark): void {
    const state = this.#states.get(mark)
    assert(state !== undefined, 'only a state that came in is taken', { index: mark.index })
    this.tables.install(mark.index, state.rows)
    this.node.disk.basePosition = state.position
    if (this.#machine === null) return
    this.#restoring--
    this.#machine = this.#workload.start(this.tables.rows())
    this.#position = state.position
    assert(this.appliedIndex === mark.index, 'rows and applied index fit')
  }

  #appended(payload: Payload, index: LogIndex, entryTerm: Term): void {
    const action = this.#actions.get(payload)
    if (action === undefined) return
    this.#actions.delete(payload)
    this.#callers.set(index, { term: entryTerm, done: action.done })
  }

  #end(payload: Payload, outcome: Outcome<Reply>): void {
    const action = this.#actions.get(payload)
    assert(action !== undefined, 'only what was proposed is refused')
    this.#actions.delete(payload)
    action.done(outcome)
  }

  /** Reports `unknown` to all callers when leadership is lost, because their entries may still commit. */
  #loseCallers(): void {
    const callers = [...this.#callers.values()]
    this.#callers.clear()
    for (const caller of callers) caller.done({ type: 'unknown' })
  }
}
