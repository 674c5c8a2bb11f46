/**
 * Appends small messages to a topic of a stopped one-member group. It writes the log, the tables and the message index with
 * the member's own code, several times faster than a member takes them from clients and indexes them.
 *
 * The deduplication window is kept small meanwhile, so the directory is that of a member that has been idle for a while.
 */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { logIndex, logPosition } from '../src/base/brand.ts'
import { crc32 } from '../src/base/crc32.ts'
import type { Kv, Logger } from '../src/base/ports.ts'
import type { QueueNumber, SentMessage } from '../src/broker/machine/commands.ts'
import {
  BrokerMachine,
  encodeEntry,
  encodeSend,
  MACHINE_ROWS_END,
  MACHINE_ROWS_START,
  MESSAGE_TYPE_NORMAL,
} from '../src/broker/machine/index.ts'
import { STORED_HEADER_BYTES, writeStoredHeader } from '../src/broker/machine/queue/stored-message.ts'
import type { TopicView } from '../src/broker/machine/view.ts'
import { IndexStore } from '../src/broker/query/index-store.ts'
import { WordRun } from '../src/broker/query/word-run.ts'
import { type LogRecord, RECORD_HEADER_BYTES } from '../src/dledger/log/files/record-codec.ts'
import { LogStore } from '../src/dledger/log/log-store.ts'
import { LevelKv } from '../src/store/level-kv.ts'
import { NodeDisk } from '../src/store/node-disk.ts'
import { RealClock } from '../src/store/real-clock.ts'
import { field } from '../src/load/frames.ts'

const BODY_BYTES = 16
const ENTRY_MESSAGES = 256
/** The messages of one run of the message index, as in a member. */
const RUN_MESSAGES = 16_384
const DEDUPE_IDS_MAX = 1_024
const ID_BYTES = 34
const HEX_DIGITS = Buffer.from('0123456789ABCDEF')

const quiet: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => quiet }

/** Fills the topic until it holds `messages`. The member must have been stopped cleanly, with everything indexed. */
export async function fillBacklog(dataFolder: string, topicName: string, messages: number): Promise<void> {
  const tables = await LevelKv.open(join(dataFolder, 'tables'))
  const indexKv = await LevelKv.open(join(dataFolder, 'index'))
  const machine = await loadWithSmallWindow(tables)
  const options = { clock: new RealClock(), create: false, committedIndex: machine.appliedIndex }
  const log = await LogStore.open(new NodeDisk(dataFolder), options, quiet)
  const topic = machine.topic(topicName)
  if (topic === undefined || log.lastIndex !== machine.appliedIndex) {
    throw new Error(`${dataFolder} is not a cleanly stopped member with the topic ${topicName}`)
  }
  const index = await IndexStore.open(indexKv)
  const words = new WordRun(RUN_MESSAGES)
  const batch = new Batch(topicName, machine.now)
  const ends = (): Map<QueueNumber, number> =>
    new Map(topic.queues.map((queue) => [queue, machine.queue(queue)?.nextOffset ?? 0]))
  for (let stored = [...ends().values()].reduce((sum, end) => sum + end, 0); stored < messages; ) {
    const records: LogRecord[] = []
    while (stored < messages && words.hasRoom(ENTRY_MESSAGES)) {
      const count = Math.min(ENTRY_MESSAGES, messages - stored)
      const { record, sent } = append(log, machine, topic, count, batch.next(stored, count))
      for (const [n, { queueId, offset }] of sent.entries()) {
        words.add(batch.idHash(n), topic.queues[queueId] ?? 0, offset)
      }
      records.push(record)
      stored += count
    }
    await log.write([{ cut: null, records }])
    await tables.batch(machine.drain())
    await index.append(words, ends(), machine.appliedIndex)
    words.clear()
    machine.takeEffects()
    log.indexer.onApplied(machine.appliedIndex)
  }
  await log.indexer.drained()
  await log.close()
  await tables.close()
  await indexKv.close()
}

async function loadWithSmallWindow(tables: Kv): Promise<BrokerMachine> {
  const loader = BrokerMachine.loader({ dedupeIdsMax: DEDUPE_IDS_MAX })
  for await (const rows of tables.scan(MACHINE_ROWS_START, MACHINE_ROWS_END)) {
    for (const [key, value] of rows) loader.add(key, value)
  }
  const { machine, problems } = loader.finish()
  if (problems.length > 0) throw new Error(`the tables do not load: ${problems.join('; ')}`)
  return machine
}

/** Appends one send to the log in memory and applies it. */
function append(
  log: LogStore,
  machine: BrokerMachine,
  topic: TopicView,
  count: number,
  bytes: Uint8Array,
): { readonly record: LogRecord; readonly sent: readonly SentMessage[] } {
  const send = encodeSend(topic.id, count, [bytes], bytes.byteLength)
  const { chunks } = encodeEntry(machine.now, [send], machine.pausedMs)
  const record = log.prepareRecord(log.termOf(log.lastIndex), logIndex(log.lastIndex + 1), chunks)
  const meta = { index: record.index, position: logPosition(record.position + RECORD_HEADER_BYTES) }
  const [reply] = machine.apply(meta, record.bytes.subarray(RECORD_HEADER_BYTES))
  if (reply?.type !== 'sent') throw new Error(`a send was answered with ${JSON.stringify(reply)}`)
  return { record, sent: reply.messages }
}

/** The stored messages of one entry. They differ only in the number at the end of their id, and in their identity. */
class Batch {
  readonly #bytes: Buffer
  readonly #messageBytes: number
  readonly #idAt: number

  constructor(topic: string, storedAtMs: number) {
    const id = Buffer.from(`01${randomBytes(8).toString('hex').toUpperCase()}`.padEnd(ID_BYTES, '0'))
    const body = Buffer.alloc(BODY_BYTES, 'x')
    // The message id, body_encoding IDENTITY and message_type NORMAL.
    const system = Buffer.concat([field(3, id), Buffer.from([0x28, 1, 0x30, MESSAGE_TYPE_NORMAL])])
    const raw = Buffer.concat([field(1, field(2, Buffer.from(topic))), field(3, system), field(4, body)])
    const message = Buffer.concat([Buffer.alloc(STORED_HEADER_BYTES), raw])
    writeStoredHeader(message, {
      messageType: MESSAGE_TYPE_NORMAL,
      identityA: 0,
      identityB: 0,
      bodyCrc: crc32(body),
      tagHash: 0,
      rawLength: raw.length,
      systemStart: raw.indexOf(system),
      systemLength: system.length,
      bodyStart: raw.length - BODY_BYTES,
      bodyLength: BODY_BYTES,
      storedAtMs,
    })
    this.#messageBytes = message.length
    this.#idAt = message.indexOf(id)
    this.#bytes = Buffer.alloc(ENTRY_MESSAGES * message.length, message)
  }

  /** The messages with the numbers from `first` on. Valid until the next call. */
  next(first: number, count: number): Uint8Array {
    const bytes = this.#bytes
    for (let n = 0; n < count; n += 1) {
      const at = n * this.#messageBytes
      const number = first + n
      bytes.writeInt32BE(Math.imul(number, 0x9e37_79b1), at + 4)
      bytes.writeUInt32BE(number, at + 8)
      for (let digit = 0; digit < 8; digit += 1) {
        bytes[at + this.#idAt + ID_BYTES - 1 - digit] = HEX_DIGITS[(number >>> (4 * digit)) & 15] ?? 0
      }
    }
    return bytes.subarray(0, count * this.#messageBytes)
  }

  /** The hash by which the message index finds message `n` of the last `next`. */
  idHash(n: number): number {
    const at = n * this.#messageBytes + this.#idAt
    return crc32(this.#bytes.subarray(at, at + ID_BYTES))
  }
}
