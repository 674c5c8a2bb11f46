/** Counters and latencies (in milliseconds) of the replicated log, updated once per entry or write. */
import type { LogIndex } from '../base/brand.ts'
import { Counter, Histogram } from '../base/health/metrics.ts'
import type { RoleChange } from '../raft/types.ts'
import type { LogChange } from './log/log-store.ts'

/** The buckets range from a fast disk's sync to a stalled one's. */
const LATENCY_BOUNDS_MS = [0.25, 0.5, 1, 2, 3, 5, 7, 10, 20, 50, 100, 200, 500, 1000, 3000]
/** At most this many in-flight entries are timed. */
const TIMED_MAX = 4096

/** The pending commands in `Proposals`. */
export interface CommandQueue {
  readonly waitingCount: number
  readonly waitingBytes: number
  readonly appendedBytes: number
}

const NO_COMMANDS: CommandQueue = { waitingCount: 0, waitingBytes: 0, appendedBytes: 0 }

/** An in-flight entry of this leader. */
interface Timed {
  readonly index: LogIndex
  readonly createdMono: number
  committedMono: number
}

export class LogMetrics {
  /** Commands that wait to be appended or answered. */
  readonly queue: CommandQueue
  /** From an entry's creation until its commands are answered. */
  readonly appendMs = new Histogram(LATENCY_BOUNDS_MS)
  /** One write and its fdatasync. */
  readonly syncMs = new Histogram(LATENCY_BOUNDS_MS)
  /** From an entry's creation until it is durable on a majority. */
  readonly quorumMs = new Histogram(LATENCY_BOUNDS_MS)
  /** From an entry's commit until it is applied locally. */
  readonly applyMs = new Histogram(LATENCY_BOUNDS_MS)
  readonly entriesCreated = new Counter()
  readonly bytesWritten = new Counter()
  readonly electionsBegun = new Counter()
  readonly electionsWon = new Counter()
  /** Leader changes that this member has observed. */
  readonly leaderChanges = new Counter()
  /** Commands refused because the queue was full, or because this member was not the leader. */
  readonly refusedBusy = new Counter()
  readonly refusedNotLeader = new Counter()
  /** Oldest first: committed entries, then uncommitted ones. */
  #timed: Timed[] = []
  #committed = 0
  #lastLeader = 0

  constructor(queue: CommandQueue = NO_COMMANDS) {
    this.queue = queue
  }

  made(index: LogIndex, mono: number): void {
    this.entriesCreated.add()
    if (this.#timed.length < TIMED_MAX) this.#timed.push({ index, createdMono: mono, committedMono: mono })
  }

  committedTo(index: LogIndex, mono: number): void {
    for (let next = this.#timed[this.#committed]; next !== undefined && next.index <= index;) {
      next.committedMono = mono
      this.quorumMs.observe(mono - next.createdMono)
      next = this.#timed[++this.#committed]
    }
  }

  appliedTo(index: LogIndex, mono: number): void {
    let done = 0
    for (; done < this.#committed; done++) {
      const entry = this.#timed[done] as Timed
      if (entry.index > index) break
      this.applyMs.observe(mono - entry.committedMono)
      this.appendMs.observe(mono - entry.createdMono)
    }
    if (done === 0) return
    this.#timed.splice(0, done)
    this.#committed -= done
  }

  roleChanged(change: RoleChange): void {
    if (change.role === 'candidate') this.electionsBegun.add()
    if (change.role === 'leader') this.electionsWon.add()
    if (change.role !== 'leader') {
      this.#timed = []
      this.#committed = 0
    }
    if (change.leader === 0 || change.leader === this.#lastLeader) return
    this.#lastLeader = change.leader
    this.leaderChanges.add()
  }

  /** Records a log write that took `ms`. */
  wrote(changes: readonly LogChange[], ms: number): void {
    this.syncMs.observe(ms)
    for (const { records } of changes) for (const { size } of records) this.bytesWritten.add(size)
  }
}
