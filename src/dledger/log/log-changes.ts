/** Converts the core's writes into records. The in-memory log changes immediately; the disk follows by `LogChange`. */
import { isNoop } from '../../raft/index.ts'
import type { Entry, Payload, Write } from '../../raft/types.ts'
import { encodeConfiguration } from '../membership/configuration-codec.ts'
import type { LogMetrics } from '../log-metrics.ts'
import { ForeignRecords } from './foreign-records.ts'
import type { LogChange, LogStore } from './log-store.ts'
import type { CommandBatch, EncodedCommand, Proposals } from '../replication/proposals.ts'
import type { LogRecord } from './files/record-codec.ts'

/** The payload of a leader's entry before it has a record: the commands and their pending replies. */
export interface BatchPayload<Reply> extends Payload {
  readonly batch: CommandBatch<Reply>
  readonly body: EncodedCommand
}

export class LogChanges<Reply> {
  readonly #log: LogStore
  readonly #proposals: Proposals<Reply>
  readonly #metrics: LogMetrics

  constructor(log: LogStore, proposals: Proposals<Reply>, metrics: LogMetrics) {
    this.#log = log
    this.#proposals = proposals
    this.#metrics = metrics
  }

  /** Applies a write to the in-memory log and returns the change for the disk. */
  of(write: Write, nowMono: number): LogChange | null {
    const received: LogRecord[] = []
    const made: Entry[] = []
    for (const entry of write.entries) {
      if (isRecord(entry.payload)) received.push(entry.payload)
      else made.push(entry)
    }
    // No peer has seen an entry of this step, so records that follow one belong to another history.
    if (received[0] !== undefined && made.length > 0) throw new ForeignRecords(received[0].index)
    if (write.truncateFrom === null && received.length === 0 && made.length === 0) return null
    const cut =
      write.truncateFrom === null && received.length === 0
        ? null
        : this.#log.adopt(received, write.truncateFrom)
    const records = made.length === 0 ? received : made.map((entry) => this.#prepare(entry, nowMono))
    return { cut, records }
  }

  #prepare(entry: Entry, nowMono: number): LogRecord {
    if (isNoop(entry.payload)) return this.#log.prepareRecord(entry.term, entry.index, [])
    const { configuration } = entry.payload
    if (configuration !== undefined) {
      const body = [encodeConfiguration(configuration)]
      return this.#log.prepareRecord(entry.term, entry.index, body, configuration)
    }
    const { batch, body } = entry.payload as BatchPayload<Reply>
    this.#metrics.made(entry.index, nowMono)
    this.#proposals.appended(entry.index, entry.term, batch)
    const startsSegment = batch.commands.some((command) => command.startsSegment === true)
    return this.#log.prepareRecord(entry.term, entry.index, body.chunks, undefined, startsSegment)
  }
}

function isRecord(payload: Payload): payload is LogRecord {
  return 'bytes' in payload
}
