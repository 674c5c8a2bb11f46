/**
 * Tracks proposed commands and their waiting callers. A caller receives the state machine's reply, or an error whose
 * outcome is `none` (no effect) or `unknown` (may still commit).
 *
 * An entry is a batch. Each entry costs a header, a checksum and a slot in each peer's window, so all waiting commands
 * share one entry of up to `ENTRY_BYTES_TARGET`. A larger command gets an entry of its own. Batches grow with the load,
 * because commands that arrive during an fdatasync wait for the next one, and because a busy leader delays a small
 * entry (batch-pacer.ts).
 *
 * The cost is that a command has no log index of its own. An entry is acknowledged, replayed and truncated as a whole.
 */
import type { LogIndex, Term } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { ENTRY_BYTES_TARGET } from '../../base/limits.ts'
import { NumberMap } from '../../base/memory/number-map.ts'

/** One command as bytes; large chunks are passed through and copied once, into the record. */
export interface EncodedCommand {
  readonly size: number
  readonly chunks: readonly Uint8Array[]
  /** The command may wait for the entry of a later one (batch-pacer.ts). */
  readonly isDeferred?: boolean
  /** The longest wait of a deferred command. Default: `DEFERRAL_MS_MAX`. */
  readonly deferralMs?: number
  /** The command's entry closes the newest segment and starts the next. Members before 2.0.0 refuse such a record. */
  readonly startsSegment?: boolean
}

/** The result of a proposal. */
export interface Applied<Reply> {
  readonly index: LogIndex
  readonly reply: Reply
}

interface Caller<Reply> {
  readonly command: EncodedCommand
  readonly resolve: (applied: Applied<Reply>) => void
  readonly reject: (error: BrokerError) => void
}

/** The commands of one entry and their callers, in order. */
export interface CommandBatch<Reply> {
  readonly commands: readonly EncodedCommand[]
  readonly callers: readonly Caller<Reply>[]
}

export class Proposals<Reply> {
  #waiting: Caller<Reply>[] = []
  #waitingBytes = 0
  #appended = new NumberMap<LogIndex, { readonly term: Term; readonly callers: readonly Caller<Reply>[] }>()
  #appendedBytes = 0

  get waitingCount(): number {
    return this.#waiting.length
  }

  get waitingBytes(): number {
    return this.#waitingBytes
  }

  /** Bytes that are in the log and whose callers still wait. */
  get appendedBytes(): number {
    return this.#appendedBytes
  }

  add(command: EncodedCommand): Promise<Applied<Reply>> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ command, resolve, reject })
      this.#waitingBytes += command.size
    })
  }

  /** Takes the commands for the next entry: as many as fit the target, at least one; `null` without any. */
  takeBatch(): CommandBatch<Reply> | null {
    if (this.#waiting.length === 0) return null
    let bytes = 0
    let count = 0
    for (const caller of this.#waiting) {
      if (count > 0 && bytes + caller.command.size > ENTRY_BYTES_TARGET) break
      bytes += caller.command.size
      count++
    }
    const callers = count === this.#waiting.length ? this.#waiting : this.#waiting.splice(0, count)
    if (callers === this.#waiting) this.#waiting = []
    this.#waitingBytes -= bytes
    return { commands: callers.map((caller) => caller.command), callers }
  }

  /** Records that the batch was appended at `index`. */
  appended(index: LogIndex, term: Term, batch: CommandBatch<Reply>): void {
    this.#appended.set(index, { term, callers: batch.callers })
    this.#appendedBytes += bytesOf(batch.callers)
  }

  /** Completes the callers of the applied entry at `index`, or rejects them if it has a different `term`. */
  applied(index: LogIndex, term: Term, replies: readonly Reply[]): void {
    const entry = this.#appended.take(index)
    if (entry === undefined) return
    this.#appendedBytes -= bytesOf(entry.callers)
    if (entry.term !== term) {
      reject(entry.callers, 'NOT_LEADER', 'another leader overwrote this log entry', 'none')
      return
    }
    for (let i = 0; i < entry.callers.length; i++) {
      entry.callers[i]?.resolve({ index, reply: replies[i] as Reply })
    }
  }

  /** Rejects a batch that was never appended. */
  refuse(batch: CommandBatch<Reply>): void {
    reject(batch.callers, 'NOT_LEADER', 'this member does not lead', 'none')
  }

  /** Rejects all callers: queued commands had no effect, and appended ones may still commit. */
  leadershipLost(): void {
    const waiting = this.#waiting
    this.#waiting = []
    this.#waitingBytes = 0
    reject(waiting, 'NOT_LEADER', 'this member does not lead', 'none')
    const appended = this.#appended
    this.#appended = new NumberMap()
    this.#appendedBytes = 0
    for (const entry of appended.values()) {
      reject(entry.callers, 'NOT_LEADER', 'leadership was lost before the entry committed', 'unknown')
    }
  }
}

function reject<Reply>(
  callers: readonly Caller<Reply>[],
  code: 'NOT_LEADER',
  message: string,
  outcome: 'none' | 'unknown',
): void {
  if (callers.length === 0) return
  const error = new BrokerError(code, message, { outcome })
  for (const caller of callers) caller.reject(error)
}

function bytesOf<Reply>(callers: readonly Caller<Reply>[]): number {
  let bytes = 0
  for (const caller of callers) bytes += caller.command.size
  return bytes
}
