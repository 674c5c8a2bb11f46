/**
 * Applies the life cycle of a transaction: it is opened, checked, possibly moved up or parked, and ended once. A commit
 * appends an ordinary pointer to the stored half message; a rollback leaves the bytes to retention.
 */
import { assert } from '../../../base/assert.ts'
import type { LogPosition, Millis, QueueOffset } from '../../../base/brand.ts'
import {
  TRANSACTION_CHECK_AFTER_MS,
  TRANSACTION_CHECK_AFTER_MS_MAX,
  TRANSACTION_REACH_BYTES,
} from '../../../base/limits.ts'
import type { Pointer, Reply } from '../commands.ts'
import { OpenTransaction } from './open-transactions.ts'
import { keepForRelay } from '../mqtt/addressed-sends.ts'
import { DONE, type MachineState, refused } from '../state.ts'
import type { Topic } from '../catalog/topics.ts'
import {
  type CheckTransactions,
  type EndTransaction,
  MOVED_HALF_BYTES,
  type MovedHalf,
  type MoveTransactions,
} from './transaction-commands.ts'
import type { DeferChecks } from '../classic/classic-commands.ts'

/** Opens a transaction for a new half message. `afterMs` is the delay until its first check; 0 selects the default. */
export function openTransaction(
  state: MachineState,
  topic: Topic,
  half: Pointer,
  afterMs: number,
  queueId: number | undefined,
  isForMqtt: boolean,
): void {
  const { now, transactions, rows } = state
  const waitMs =
    afterMs === 0 ? TRANSACTION_CHECK_AFTER_MS : Math.min(afterMs, TRANSACTION_CHECK_AFTER_MS_MAX)
  const open = new OpenTransaction(half.position, topic.id, half, now, (now + waitMs) as Millis)
  open.queueId = queueId
  open.isForMqtt = isForMqtt
  transactions.add(open)
  rows.touch(open)
}

/** `position` is the log position of the command. */
export function endTransaction(state: MachineState, command: EndTransaction, position: number): Reply {
  const { transaction, topicId, resolution } = command
  const { transactions, ended, timeWithLeader, rows } = state
  const open = transactions.byNumber.get(transaction)
  const topic = state.topics.byId.get(topicId)
  if (open === undefined || open.topicId !== topicId || topic === undefined)
    return endedBefore(state, command)
  let place = { queueId: 0, offset: 0 as QueueOffset }
  if (resolution === 'commit') {
    // Rule: positions in a queue go backwards by less than `TRANSACTION_REACH_BYTES`, and no new pointer is below the
    // rising floor.
    const isFar = position - open.position >= TRANSACTION_REACH_BYTES || open.position < state.rising
    if (isFar) return { type: 'tooFar' }
    place = commit(state, topic, open)
  }
  transactions.remove(open)
  rows.remove(open)
  ended.remember(transaction, topicId, { resolution, ...place }, timeWithLeader)
  state.observer?.transactionEnded(topicId, resolution, state.now - open.openedAt)
  return { type: 'ended', resolution, ...place, repeated: false }
}

function commit(
  state: MachineState,
  topic: Topic,
  { position, size, tagHash, queueId, isForMqtt }: OpenTransaction,
): { readonly queueId: number; readonly offset: QueueOffset } {
  const queue = topic.chosenQueue(queueId)
  const offset = queue.append(state.rows, position, size, tagHash, Math.floor(state.now / 1000))
  state.rows.touch(topic)
  if (isForMqtt) keepForRelay(state, position, size, Math.floor(state.now / 1000))
  state.arrived.add(topic.id)
  state.observer?.accepted?.(topic.id, queue.queueId, position, size)
  return { queueId: queue.queueId, offset }
}

function endedBefore(state: MachineState, { transaction, topicId, resolution }: EndTransaction): Reply {
  const known = state.ended.find(transaction, topicId, state.timeWithLeader)
  if (known === undefined) {
    return refused(
      'INVALID_TRANSACTION_ID',
      'the transaction is not open: it ended long ago or never existed',
    )
  }
  if (known.resolution === resolution) return { type: 'ended', ...known, repeated: true }
  const was = known.resolution === 'commit' ? 'committed' : 'rolled back'
  return refused('INVALID_TRANSACTION_ID', `the transaction was ${was} before`)
}

/** Skips transactions that have changed since the leader read them. */
export function checkTransactions(state: MachineState, { items }: CheckTransactions): Reply {
  for (const { transaction, checks, nextAt } of items) {
    const open = state.transactions.byNumber.get(transaction)
    if (open === undefined || open.parked || open.checks !== checks) continue
    if (nextAt === null) state.transactions.park(open, state.now)
    else state.transactions.checked(open, nextAt)
    state.rows.touch(open)
  }
  return DONE
}

/** Transactions that have ended or are parked are skipped. */
export function deferChecks(state: MachineState, { transactions, nextAt }: DeferChecks): Reply {
  for (const transaction of transactions) {
    const open = state.transactions.byNumber.get(transaction)
    if (open === undefined || open.parked) continue
    state.transactions.reschedule(open, nextAt)
    state.rows.touch(open)
  }
  return DONE
}

/** `bodyPosition` is the log position of the command's body. Items that changed since they were read are skipped. */
export function moveTransactions(
  state: MachineState,
  command: MoveTransactions,
  bodyPosition: number,
): Reply {
  let position = bodyPosition + 4 + MOVED_HALF_BYTES * command.items.length
  for (const item of command.items) {
    moveHalf(state, item, position as LogPosition)
    position += item.stored.byteLength
  }
  return DONE
}

function moveHalf(state: MachineState, item: MovedHalf, position: LogPosition): void {
  const open = state.transactions.byNumber.get(item.transaction)
  if (open === undefined || open.position !== item.position || open.size !== item.stored.byteLength) return
  assert(position > open.position, 'a half message moves to a later log position')
  open.position = position
  state.rows.touch(open)
}

/** Drops the open transactions of a topic that is being deleted. */
export function forgetTransactions(state: MachineState, topic: Topic): void {
  for (const open of Array.from(state.transactions.ofTopic(topic.id))) {
    state.transactions.remove(open)
    state.rows.remove(open)
  }
  state.transactions.forgetTopic(topic.id)
}

/** The lowest position that an open transaction needs; `undefined` without one. The floor never passes it. */
export function neededByTransactions(state: MachineState): LogPosition | undefined {
  let needed: LogPosition | undefined
  for (const { position } of state.transactions.byNumber.values()) {
    if (needed === undefined || position < needed) needed = position
  }
  return needed
}
