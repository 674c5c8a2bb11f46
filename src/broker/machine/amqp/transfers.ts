/** Stores the messages that clients send, alone or in a transaction with its settlements. */
import { assert } from '../../../base/assert.ts'
import {
  FORMER_TRANSACTION_SENDS_MAX,
  TRANSACTION_RECEIPTS_MAX,
  TRANSACTION_SENDS_MAX,
} from '../../../base/amqp/amqp-limits.ts'
import { viewOf } from '../../../base/bytes.ts'
import { MESSAGE_TYPE_DELAY, MESSAGE_TYPE_LITE, MESSAGE_TYPE_TRANSACTION } from '../catalog/topics.ts'
import { closureOf } from '../cluster/send-fence.ts'
import { AMQP_SIZE_LIMITS_LEVEL } from '../levels.ts'
import { STAMP_MS_MAX } from '../primitives.ts'
import { storeMessages } from '../queue/send.ts'
import { readStoredHeader } from '../queue/stored-message.ts'
import type { MachineState } from '../state.ts'
import type { Connection } from './amqp-rows.ts'
import { type Commit, DONE, type Refused, refusedAs, type Result, type StoredTransfer } from './operations.ts'
import { holdsAll, settle } from './settle.ts'
import { NO_TEMPORARY } from './temporaries.ts'
import { lacksPriorityQueue } from '../../../base/amqp/priority.ts'
import { addPriorityQueues, priorityQueuesRefusal } from '../catalog/catalog-updates.ts'

/**
 * Stores the messages and applies the settlements. All checks come first, so a refusal changes nothing. `origin` is as for
 * `applyAmqp`.
 */
export function commit(
  state: MachineState,
  connection: Connection,
  { messages, settlements }: Pick<Commit<StoredTransfer>, 'messages' | 'settlements'>,
  origin: number,
): Result {
  const sendsMax =
    state.level >= AMQP_SIZE_LIMITS_LEVEL ? TRANSACTION_SENDS_MAX : FORMER_TRANSACTION_SENDS_MAX
  if (messages.length > sendsMax || settlements.length > TRANSACTION_RECEIPTS_MAX) {
    const limits = `${sendsMax} sends and ${TRANSACTION_RECEIPTS_MAX} acknowledgements`
    return refusedAs('limit', `a transaction has at most ${limits}`)
  }
  for (const message of messages) {
    const refusal = refusalOf(state, message)
    if (refusal !== undefined) return refusal
  }
  if (!holdsAll(state, connection, settlements))
    return refusedAs(
      'staleReceipt',
      'the connection no longer holds a message that the transaction acknowledges',
    )
  for (const message of messages) store(state, message, origin + message.stored.byteOffset)
  settle(state, connection, settlements)
  return DONE
}

/**
 * Why a message cannot be stored, if it cannot. The placement of ordered keys is not checked: like a classic producer, the
 * sender has already chosen the queue and so the broker group.
 */
function refusalOf(
  state: MachineState,
  { topicId, temporary, queueId, stored }: StoredTransfer,
): Refused | undefined {
  const header = readStoredHeader(stored)
  if (
    header === undefined ||
    header.headerBytes + header.rawLength !== stored.byteLength ||
    header.value > STAMP_MS_MAX
  )
    return refusedAs('invalid', 'the bytes are not a stored message')
  const { messageType, value } = header
  if (messageType === MESSAGE_TYPE_TRANSACTION || messageType === MESSAGE_TYPE_LITE)
    return refusedAs('invalid', 'AMQP has no half messages and no lite topics')
  const closure = closureOf(state, false)
  if (closure !== undefined) return refusedAs('unavailable', closure)
  if (temporary !== 0) {
    if (!state.amqp.temporaries.has(temporary)) return NO_TEMPORARY
    const isDelayed = messageType === MESSAGE_TYPE_DELAY && value > state.now
    return isDelayed
      ? refusedAs('notAllowed', 'a temporary destination takes no delayed messages')
      : undefined
  }
  const topic = state.topics.byId.get(topicId)
  if (topic === undefined) return refusedAs('notFound', 'the destination has been deleted')
  if (lacksPriorityQueue(topic, queueId)) {
    const refusal = priorityQueuesRefusal(state, topic)
    return refusal && refusedAs(refusal.code === 'BUSY' ? 'unavailable' : 'limit', refusal.message)
  }
  if (topic.messageType === MESSAGE_TYPE_LITE || queueId >= topic.queueCount)
    return refusedAs('invalid', `topic ${topic.name} has no such queue`)
  return undefined
}

function store(
  state: MachineState,
  { topicId, temporary: id, queueId, stored }: StoredTransfer,
  position: number,
): void {
  const bytes = viewOf(stored)
  const topic = id === 0 ? state.topics.byId.get(topicId) : undefined
  if (topic !== undefined && queueId >= topic.queueCount) addPriorityQueues(state, topic)
  if (topic !== undefined)
    storeMessages(state, topic, topic.chosenQueue(queueId), bytes, 0, 1, position, false)
  const temporary = state.amqp.temporaries.get(id)
  assert(topic !== undefined || temporary !== undefined, 'an accepted message has a destination')
  if (temporary === undefined || (temporary.fields.kind === 'topic' && temporary.links.size === 0)) return
  temporary.queue.append(state.rows, position, stored.byteLength, readStoredHeader(stored)?.tagHash ?? 0)
  state.amqp.markReady(id)
}
