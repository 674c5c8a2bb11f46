/**
 * A simulated node: the real Raft core, an in-memory log like the real shell's, and a simulated disk. The caller
 * delivers messages and decides when disk writes complete.
 */
import { assert } from '../../../src/base/assert.ts'
import { logIndex, term, type LogIndex, type NodeId } from '../../../src/base/brand.ts'
import {
  Raft,
  type AppendOut,
  type Configuration,
  type Entry,
  type EntryMark,
  type HardState,
  type InMessage,
  type Input,
  type Payload,
  type RaftHead,
  type RaftOptions,
  type Ready,
  type Write,
} from '../../../src/raft/index.ts'
import { SimDisk } from './disk.ts'
import type { Watched } from '../shared/invariant-checker.ts'

/** A payload with content. The no-op has none. */
export interface DataPayload extends Payload {
  readonly data: Uint8Array
}

const START: EntryMark = { index: logIndex(0), term: term(0) }
const NO_DATA = new Uint8Array(0)

/** The entry's data, which is empty for a no-op. */
export function dataOf(payload: Payload): Uint8Array {
  return 'data' in payload && payload.data instanceof Uint8Array ? payload.data : NO_DATA
}

/** A message as it goes over the wire. */
export interface Packet {
  readonly from: NodeId
  readonly to: NodeId
  readonly message: InMessage
  /** Whether it uses the side connection, on which messages may overtake. */
  readonly isSideChannel: boolean
}

/** The result of a step, with its messages ready to send. */
export interface Stepped {
  readonly ready: Ready
  readonly packets: readonly Packet[]
}

export type NodeOptions = Omit<RaftOptions, 'recovered'>

/** The disk persists across restarts. */
export class SimNode implements Watched {
  readonly options: NodeOptions
  readonly disk: SimDisk
  /** The shell's view of the log: all entries submitted for writing and not truncated. */
  #log: Entry[] = []
  /** The entry that precedes the log. */
  #base: EntryMark = START
  #raft: Raft | null = null

  constructor(options: NodeOptions, disk = new SimDisk()) {
    this.options = options
    this.disk = disk
  }

  get id(): NodeId {
    return this.options.id
  }

  get isUp(): boolean {
    return this.#raft !== null
  }

  get raft(): Raft {
    assert(this.#raft !== null, 'the node runs', { id: this.id })
    return this.#raft
  }

  /** The entries after the base. */
  get log(): readonly Entry[] {
    return this.#log
  }

  get base(): EntryMark {
    return this.#base
  }

  /** The index and term of the last entry, or the base. */
  get last(): EntryMark {
    return this.#log.at(-1) ?? this.#base
  }

  entryAt(index: number): Entry | undefined {
    return this.#log[index - this.#base.index - 1]
  }

  /** The term of the base or of a later entry. */
  termAt(index: number): number | undefined {
    return index === this.#base.index ? this.#base.term : this.entryAt(index)?.term
  }

  head(): RaftHead {
    return this.raft.head()
  }

  contentAt(index: number): Payload | undefined {
    return this.entryAt(index)?.payload
  }

  configurationIn(index: number): Configuration | undefined {
    return this.entryAt(index)?.payload.configuration
  }

  holds(index: LogIndex, entryTerm: number): boolean {
    return this.disk.holds(index, entryTerm)
  }

  held(index: LogIndex, entryTerm: number): boolean {
    return this.disk.held(index, entryTerm)
  }

  durableHardState(): HardState {
    return this.disk.hardState
  }

  /** Starts from the disk. `appliedIndex` comes from the tables, and `seed` randomizes the election timeouts. */
  start(appliedIndex: LogIndex, seed: number): void {
    assert(this.#raft === null, 'a node starts once')
    this.#log = [...this.disk.entries]
    this.#base = this.disk.base ?? START
    this.#raft = new Raft({
      ...this.options,
      seed,
      recovered: {
        hardState: this.disk.hardState,
        doubtTerm: this.disk.doubtTerm,
        base: this.#base,
        lastIndex: this.disk.lastIndex(),
        termRuns: this.disk.termRuns(),
        configurations: this.disk.configurations(),
        appliedIndex,
        sizeOf: (index) => this.entryAt(index)?.payload.size ?? 0,
      },
    })
  }

  step(inputs: readonly Input[]): Stepped {
    const ready = this.raft.step(inputs)
    if (!this.raft.isInDoubt) this.disk.doubtTerm = null
    if (ready.write !== null) this.#write(ready.write)
    this.#forget()
    const packets = ready.send.map(({ to, message }): Packet => {
      const isAppend = message.type === 'append'
      const onWire = isAppend ? this.#withEntries(message) : message
      return { from: this.id, to, message: onWire, isSideChannel: isAppend && message.mayOvertake }
    })
    return { ready, packets }
  }

  /** Ends the process and discards its memory. The caller crashes the disk. */
  stop(): void {
    this.#raft = null
    this.#log = []
  }

  #write(write: Write): void {
    if (write.restore !== null) {
      this.#log = []
      this.#base = write.restore
    }
    if (write.truncateFrom !== null) this.#log.length = write.truncateFrom - 1 - this.#base.index
    for (const entry of write.entries) {
      assert(entry.index === this.last.index + 1, 'writes follow without a gap', { index: entry.index })
      this.#log.push(entry)
    }
    this.disk.enqueue(write)
  }

  /** Removes the entries that the core has just compacted from the log and the disk. */
  #forget(): void {
    const { baseIndex } = this.raft.head()
    if (baseIndex === this.#base.index) return
    const base = { index: baseIndex, term: term(this.termAt(baseIndex) ?? 0) }
    this.#log.splice(0, baseIndex - this.#base.index)
    this.#base = base
    this.disk.forgetTo({ ...base, configuration: this.raft.configurationAt(baseIndex) })
  }

  #withEntries(message: AppendOut): InMessage {
    const { first, last, ...head } = message
    const { index } = this.#base
    const entries = this.#log.slice(first - 1 - index, last - index)
    assert(entries.length === last - first + 1, 'what is sent is in the log', { first, last })
    assert(first === logIndex(message.prevIndex + 1), 'entries follow what they follow')
    return { ...head, entries }
  }
}
