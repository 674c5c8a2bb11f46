/**
 * The bytes of the classic commands. Texts have a u16 length, lists a u32 count.
 *
 *  80 sendToQueue   u32 topic id, u32 count, u32 queue id, stored messages
 *  81 requeue       u32 group id, u8 target (0 retry, 1 dead, 2 topic retry), u32 topic id, u64 due time,
 *                   u8 source (0 request, 1 claim, 2 next), 16 request or u32 0, u32 queue, u64 offset; stored message
 *  82 joinGroup     u32 group id, member, list of subscriptions
 *  83 leaveGroup    u32 group id, client id
 *  84 setLocks      u32 group id, client id, list of u32 queues
 *  85 setProtocol   u32 group id, u8 classic
 *  86 commitOffset  16 request, u32 group id, u32 queue, u64 offset, u8 event (0 commit, 1 pulled, 2 fetched)
 *  87 deferChecks   u64 next time, list of u64 transactions
 * 112 setConsumeMode  u32 group id, u32 topic id, u8 pop, u32 share count
 * 113 setPopped     u32 group id, u32 topic id, u8 popped
 * 114 setQueueMapping  u32 topic id, mapping
 *
 * member: client id, address, language, u32 version, consume type, start position, u8 broadcasting.
 * mapping: u64 epoch, u32 total queues, list of u32 logical ids.
 * subscription: topic, expression type, expression, u64 version.
 *
 * The targets of `requeue` are `%RETRY%group`, `%DLQ%group` and `%RETRY%group+topic`. Its message has a stored header of
 * version 2 and type NORMAL, whose value is the reconsume count. `setLocks` with an empty client id unlocks.
 */
import { unreachable } from '../../../base/assert.ts'
import type { LogPosition, Millis, QueueOffset } from '../../../base/brand.ts'
import { BytesError, type Reader, type Writer } from '../../../base/bytes.ts'
import { readStoredHeader } from '../queue/stored-message.ts'
import type {
  ClassicCommand,
  ClassicMember,
  ClassicSubscription,
  QueueMapping,
  Requeue,
} from './classic-commands.ts'

export const CLASSIC_KINDS = {
  sendToQueue: 80,
  requeue: 81,
  joinGroup: 82,
  leaveGroup: 83,
  setLocks: 84,
  setProtocol: 85,
  commitOffset: 86,
  deferChecks: 87,
  setConsumeMode: 112,
  setPopped: 113,
  setQueueMapping: 114,
} as const

/** The size of the fields that precede the stored message in the body of a `requeue`. */
export const REQUEUE_HEAD_BYTES = 34
const REQUEST_BYTES = 16

/** A choice is stored as its index. */
const BOOLEANS = [false, true] as const
const TARGETS = ['retry', 'dead', 'topicRetry'] as const
const SOURCES = ['request', 'claim', 'next'] as const
const EVENTS = ['commit', 'pulled', 'fetched'] as const

export function isClassicCommand(command: { readonly type: string }): command is ClassicCommand {
  return Object.hasOwn(CLASSIC_KINDS, command.type)
}

/** Writes the body of a command. */
export function writeClassic(into: Writer, command: ClassicCommand): void {
  switch (command.type) {
    case 'sendToQueue':
      into.uint32(command.topicId).uint32(command.count).uint32(command.queueId).raw(command.messages)
      return
    case 'requeue':
      return writeRequeue(into, command)
    case 'joinGroup':
      writeMember(into.uint32(command.groupId), command.member)
      into.uint32(command.subscriptions.length)
      for (const subscription of command.subscriptions) writeSubscription(into, subscription)
      return
    case 'leaveGroup':
      into.uint32(command.groupId).text16(command.clientId)
      return
    case 'setLocks':
      into.uint32(command.groupId).text16(command.clientId).uint32(command.queues.length)
      for (const queue of command.queues) into.uint32(queue)
      return
    case 'setProtocol':
      into.uint32(command.groupId).uint8(Number(command.isClassic))
      return
    case 'setConsumeMode':
      into.uint32(command.groupId).uint32(command.topicId).uint8(Number(command.isPop))
      into.uint32(command.shareCount)
      return
    case 'setPopped':
      into.uint32(command.groupId).uint32(command.topicId).uint8(Number(command.isPopped))
      return
    case 'setQueueMapping':
      return writeQueueMapping(into.uint32(command.topicId), command.mapping)
    case 'commitOffset':
      into.raw(command.request).uint32(command.groupId).uint32(command.queue).uint64(command.offset)
      into.uint8(EVENTS.indexOf(command.event))
      return
    case 'deferChecks':
      into.uint64(command.nextAt).uint32(command.transactions.length)
      for (const transaction of command.transactions) into.uint64(transaction)
      return
    default:
      unreachable(command)
  }
}

/** Reads the body of a command; `undefined` for a kind of another family. Throws `BytesError`. */
export function readClassic(kind: number, body: Reader): ClassicCommand | undefined {
  switch (kind) {
    case CLASSIC_KINDS.sendToQueue: {
      const [topicId, count, queueId] = [body.uint32(), body.uint32(), body.uint32()]
      return { type: 'sendToQueue', topicId, count, queueId, messages: body.take(body.left) }
    }
    case CLASSIC_KINDS.requeue:
      return readRequeue(body)
    case CLASSIC_KINDS.joinGroup: {
      const [groupId, member] = [body.uint32(), readMember(body)]
      return { type: 'joinGroup', groupId, member, subscriptions: readList(body, readSubscription) }
    }
    case CLASSIC_KINDS.leaveGroup:
      return { type: 'leaveGroup', groupId: body.uint32(), clientId: body.text16() }
    case CLASSIC_KINDS.setLocks: {
      const [groupId, clientId] = [body.uint32(), body.text16()]
      return { type: 'setLocks', groupId, clientId, queues: readList(body, () => body.uint32()) }
    }
    case CLASSIC_KINDS.setProtocol:
      return { type: 'setProtocol', groupId: body.uint32(), isClassic: readBoolean(body) }
    case CLASSIC_KINDS.setConsumeMode: {
      const [groupId, topicId] = [body.uint32(), body.uint32()]
      return { type: 'setConsumeMode', groupId, topicId, isPop: readBoolean(body), shareCount: body.uint32() }
    }
    case CLASSIC_KINDS.setPopped:
      return {
        type: 'setPopped',
        groupId: body.uint32(),
        topicId: body.uint32(),
        isPopped: readBoolean(body),
      }
    case CLASSIC_KINDS.setQueueMapping:
      return { type: 'setQueueMapping', topicId: body.uint32(), mapping: readQueueMapping(body) }
    case CLASSIC_KINDS.commitOffset:
      return {
        type: 'commitOffset',
        request: body.take(REQUEST_BYTES),
        groupId: body.uint32(),
        queue: body.uint32(),
        offset: body.uint64() as QueueOffset,
        event: readChoice(body, EVENTS),
      }
    case CLASSIC_KINDS.deferChecks:
      return {
        type: 'deferChecks',
        nextAt: body.uint64() as Millis,
        transactions: readList(body, () => body.uint64() as LogPosition),
      }
    default:
      return undefined
  }
}

function writeRequeue(into: Writer, { groupId, target, topicId, dueMs, source, stored }: Requeue): void {
  into.uint32(groupId).uint8(TARGETS.indexOf(target)).uint32(topicId).uint64(dueMs)
  into.uint8(SOURCES.indexOf(source.kind))
  if (source.kind === 'request') into.raw(source.request)
  else into.uint32(0).uint32(source.queue).uint64(source.offset)
  into.raw(stored)
}

function readRequeue(body: Reader): Requeue {
  const [groupId, target, topicId] = [body.uint32(), readChoice(body, TARGETS), body.uint32()]
  const dueMs = body.uint64() as Millis
  const kind = readChoice(body, SOURCES)
  if (kind !== 'request') body.skip(4)
  const source =
    kind === 'request'
      ? { kind, request: body.take(REQUEST_BYTES) }
      : { kind, queue: body.uint32(), offset: body.uint64() as QueueOffset }
  const stored = body.take(body.left)
  const header = readStoredHeader(stored)
  if (header === undefined || header.headerBytes + header.rawLength !== stored.byteLength) {
    throw new BytesError('the bytes to requeue are not a valid message')
  }
  return { type: 'requeue', groupId, source, target, topicId, dueMs, stored }
}

export function writeMember(into: Writer, member: ClassicMember): void {
  into.text16(member.clientId).text16(member.address).text16(member.language).uint32(member.version)
  into.text16(member.consumeType).text16(member.consumeFromWhere).uint8(Number(member.isBroadcasting))
}

export function readMember(from: Reader): ClassicMember {
  return {
    clientId: from.text16(),
    address: from.text16(),
    language: from.text16(),
    version: from.uint32(),
    consumeType: from.text16(),
    consumeFromWhere: from.text16(),
    isBroadcasting: readBoolean(from),
  }
}

export function writeSubscription(into: Writer, subscription: ClassicSubscription): void {
  const { topic, expressionType, expression, version } = subscription
  into.text16(topic).text16(expressionType).text16(expression).uint64(version)
}

export function readSubscription(from: Reader): ClassicSubscription {
  return {
    topic: from.text16(),
    expressionType: from.text16(),
    expression: from.text16(),
    version: from.uint64(),
  }
}

export function writeQueueMapping(into: Writer, { epoch, totalQueues, logicalIds }: QueueMapping): void {
  into.uint64(epoch).uint32(totalQueues).uint32(logicalIds.length)
  for (const id of logicalIds) into.uint32(id)
}

export function readQueueMapping(from: Reader): QueueMapping {
  return { epoch: from.uint64(), totalQueues: from.uint32(), logicalIds: readList(from, () => from.uint32()) }
}

export function readBoolean(from: Reader): boolean {
  return readChoice(from, BOOLEANS)
}

export function readList<Item>(from: Reader, readItem: (from: Reader) => Item): Item[] {
  const count = from.uint32()
  if (count > from.left) throw new BytesError('a list count exceeds the remaining bytes')
  return Array.from({ length: count }, () => readItem(from))
}

function readChoice<Choice>(from: Reader, choices: readonly Choice[]): Choice {
  const choice = choices[from.uint8()]
  if (choice === undefined) throw new BytesError('a field of a classic command has an unknown value')
  return choice
}
