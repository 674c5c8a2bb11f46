/** Loads the rows of transactions. Each function throws `BytesError` for an invalid row. */
import type { LogPosition, Millis } from '../../../base/brand.ts'
import { BytesError, Reader } from '../../../base/bytes.ts'
import type { FoundRow } from '../rows/load-rows.ts'
import type { RingEnds } from '../rows/meta.ts'
import { FLAG_FOR_MQTT, FLAG_PARKED, OpenTransaction } from './open-transactions.ts'
import type { MachineState } from '../state.ts'
import { CHOSEN_QUEUE_VERSION } from '../rows/tables.ts'

const KEY_START = 2
const VALUE_START = 1

/** Reads the row of an open transaction. All topics must be loaded. */
export function readTransaction(state: MachineState, row: FoundRow): void {
  const key = new Reader(row.key, KEY_START)
  const value = new Reader(row.value, VALUE_START)
  const transaction = key.uint64() as LogPosition
  const flags = value.uint8()
  const queueId = value.uint16()
  const topicId = value.uint32()
  const pointer = { position: value.uint64() as LogPosition, size: value.uint32(), tagHash: value.uint32() }
  const checks = value.uint32()
  const openedAt = value.uint64() as Millis
  const dueAt = value.uint64() as Millis
  key.end()
  value.end()
  if (!state.topics.byId.has(topicId)) throw new BytesError('a transaction refers to a missing topic')
  if (flags > (FLAG_PARKED | FLAG_FOR_MQTT)) throw new BytesError('a transaction has an unknown flag')
  const open = new OpenTransaction(transaction, topicId, pointer, openedAt, dueAt)
  open.parked = (flags & FLAG_PARKED) !== 0
  open.isForMqtt = (flags & FLAG_FOR_MQTT) !== 0
  open.checks = checks
  if (row.value[0] === CHOSEN_QUEUE_VERSION) open.queueId = queueId
  state.transactions.add(open)
  state.rows.restore(open, row.key, row.value)
}

/** Reads where the ring of ended transactions begins and ends. */
export function readEndedEnds(state: MachineState, row: FoundRow): RingEnds {
  const value = new Reader(row.value, VALUE_START)
  value.skip(3)
  const ends = { head: value.uint64(), tail: value.uint64() }
  value.end()
  if (row.key.byteLength !== KEY_START) throw new BytesError('invalid key for the row of ended transactions')
  state.rows.restore(state.ended.ends, row.key, row.value)
  return ends
}
