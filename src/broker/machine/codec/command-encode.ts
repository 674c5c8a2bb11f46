/**
 * Encodes commands; `command-decode.ts` decodes them. Kinds and bodies (all numbers big-endian; "name" is
 * UTF-8 prefixed with a u16 length; a list starts with a u32 count; version 1 unless stated otherwise):
 *
 *   1 createTopic      name, u8 message type, u32 queue count; in version 2 then u64 lite expiration ms
 *   2 deleteTopic      name
 *   3 createGroup      name, u8 start (0 default, 1 earliest, 2 latest, 3 time), u64 time, u32 attempts max;
 *                      in version 2 then order and back-off (`group-policy.ts`);
 *                      in version 4 then attributes, in version 5 also tagged ones (`group-policy.ts`)
 *   4 deleteGroup      name
 *   5 contact          name, u8 has topic, u32 topic id, list of u64 offsets; in version 2 then u64 started at
 *   6 send             u32 topic id, u32 count, stored messages (`stored-message.ts`)
 *   7 claim            16 request, 8 client, u32 group id, u64 invisible ms, u8 auto renew,
 *                      list of parts: u32 queue, u64 start, u64 end, u32 offsets, u32 again, u64 ... each
 *   8 ack              16 request, list of receipts
 *   9 changeInvisible  16 request, receipt, u64 invisible ms; in version 2 the delivery does not count
 *  10 release          list of deliveries; from version 2 on a list of receipts; in version 3 the attempts count
 *  11 releaseClient    8 client, u8 has group, u32 group id
 *  12 renew            u64 invisible ms, list of deliveries
 *  13 deadLetter       u32 group id, u32 queue, list of: u64 offset, u64 position, u32 size, u32 tag CRC-32
 *  14 advance          nothing
 *  15 floor            u64 rising position, u64 position
 *  16 trim             list of: u32 queue, u64 min offset
 *  17 moveUp           list of: u32 queue, u64 offset, u64 old position, u32 size; then the stored messages
 *  18 dropPages        u32 queue, u64 end page
 *  19 activate         nothing; its version is the level
 *  20 updateTopic      name, u8 given (1 queue count, 2 permission, 4 retention), u32 queue count,
 *                      u8 permission, u64 retention ms; in version 2 then u64 lite expiration ms; in version 3
 *                      instead u8 message type (0 unchanged), the given tagged attributes (`tagged-attributes.ts`),
 *                      u8 has lite expiration, and if so u64 lite expiration ms
 *  21 updateGroup      name, u32 attempts max, order and back-off; in version 3 then attributes,
 *                      in version 4 also tagged ones
 *  22 leaveTopic       name of the group, name of the topic
 *  24 claimInOrder     16 request, 8 client, u32 group id, u32 topic id, u64 invisible ms, u8 auto renew,
 *                      list of lanes: u64 lane, list of: u32 queue, u64 offset;
 *                      list of cursors: u32 queue, u64 start, u64 end;
 *                      list of messages: u32 queue, u64 offset, u32 order hash, u8 handed out
 *  28 to 30            timers: see `timer-codec.ts`
 *  34 to 36            transactions: see `transaction-codec.ts`
 *  40 to 45            consumer progress: see `consume-codec.ts`
 *  48 to 50            forwards: see `forward-codec.ts`
 *  52 to 54            lite topics: see `lite-codec.ts`
 *  55 bulkStep         see `bulk-codec.ts`
 *  58 setGrace         u64 reviewed paused ms, u64 ends at
 *  59 to 63            users and policies: see `access-codec.ts`
 *  71 to 74            broker groups and placements: see `cluster-codec.ts`
 *  80 to 87            classic clients: see `classic-codec.ts`
 *  90 reclaimGroups    u64 idle ms, list of u32 group ids
 *  94 setLeases        u32 ttl ms, u32 count, a name each
 * 100 changeSettings   see `settings-codec.ts`
 * 102 compact          u64 position
 * 103 purge            as trim
 * 104 purgeTimers      as fire
 * 115 setNameValue     see `name-values.ts`
 * 116 and 120          staged batches: see `staged-codec.ts`
 * 127 and 128          MQTT: see `mqtt-codec.ts`
 * 129 and 130          AMQP: see `amqp-codec.ts`
 * 131 noteRepeats      see `note-repeats.ts`
 * 140 mergeMoved       list of: u32 queue, u64 page number, u32 length, the value of the page row
 *
 * delivery: u32 group id, u32 queue, u64 offset, u32 attempt (`delivery-number.ts`). receipt: a delivery, u64 deadline.
 * A receipt in `release` counts only if its deadline still matches the claim's. Message types and permissions have the
 * numbers in `topics.ts`. Version 3 of `createGroup` and version 2 of `updateGroup` have the layout of their
 * predecessors, and allow exclusive lite topics.
 */
import { assert, unreachable } from '../../../base/assert.ts'
import { ACCESS_KINDS, isAccessCommand, writeAccess } from '../access/access-codec.ts'
import type { AccessCommand } from '../access/access-commands.ts'
import { AMQP_KINDS, isAmqpCommand, writeAmqp } from '../amqp/amqp-codec.ts'
import type { AmqpCommand } from '../amqp/operations.ts'
import { CLUSTER_KINDS, isClusterCommand, writeCluster } from '../cluster/cluster-codec.ts'
import type { ClusterCommand } from '../cluster/cluster-commands.ts'
import { BULK_KINDS, writeBulkStep } from '../bulk/bulk-codec.ts'
import {
  catalogVersionOf,
  writeCreateGroup,
  writeCreateTopic,
  writeUpdateTopic,
} from '../catalog/catalog-codec.ts'
import type { Millis } from '../../../base/brand.ts'
import { putUint32, viewOf, Writer } from '../../../base/bytes.ts'
import { smallBytes } from '../../../base/memory/small-bytes.ts'
import type {
  Claim,
  ClaimInOrder,
  Command,
  Contact,
  Delivery,
  MovedItem,
  MoveTimers,
  MoveUp,
  Receipt,
  Release,
  Send,
  TopicId,
} from '../commands.ts'
import type { ConsumeCommand } from '../consume/consume-commands.ts'
import { CONSUME_KINDS, isConsumeCommand, writeConsume } from '../consume/consume-codec.ts'
import { REPEATED_IDENTITIES } from '../dedupe/note-repeats.ts'
import { FORWARD_KINDS, isForwardCommand, writeForward } from '../forward/forward-codec.ts'
import type { ForwardCommand } from '../forward/forward-commands.ts'
import { writeOrder } from '../catalog/group-policy.ts'
import { NEWEST_VERSIONS } from '../levels.ts'
import type { LiteCommand } from '../lite/lite-commands.ts'
import { isLiteCommand, LITE_KINDS, writeLite } from '../lite/lite-codec.ts'
import { TIMER_BYTES, timerVersionOf, writeTimer, writeTimers } from '../timer/timer-codec.ts'
import {
  MOVED_HALF_BYTES,
  writeCheckTransactions,
  writeEndTransaction,
  writeMovedHalves,
} from '../transaction/transaction-codec.ts'
import type { MovedHalf, MoveTransactions } from '../transaction/transaction-commands.ts'
import { CLASSIC_KINDS, isClassicCommand, writeClassic } from '../classic/classic-codec.ts'
import type { ClassicCommand } from '../classic/classic-commands.ts'
import { isMqttCommand, MQTT_KINDS, writeMqtt } from '../mqtt/mqtt-codec.ts'
import type { MqttCommand } from '../mqtt/operations.ts'
import { NAME_VALUE_KINDS, writeSetNameValue } from '../names/name-values.ts'
import { STAGED_KINDS, writeStaged } from '../queue/staged-codec.ts'
import { SETTINGS_KINDS, writeChangeSettings } from '../settings/settings-codec.ts'

export const COMMAND_VERSION = 1
/** The header of each command: u8 kind, u8 version, u16 0, u32 length of the body. */
export const COMMAND_HEADER_BYTES = 8
export const REQUEST_KEY_BYTES = 16
const NO_DEADLINE = 0 as Millis
export const CLIENT_HASH_BYTES = 8

/** The number of each kind of command in the log. Numbers are never reassigned. */
export const COMMAND_KINDS = {
  createTopic: 1,
  deleteTopic: 2,
  createGroup: 3,
  deleteGroup: 4,
  contact: 5,
  send: 6,
  claim: 7,
  ack: 8,
  changeInvisible: 9,
  release: 10,
  releaseClient: 11,
  renew: 12,
  deadLetter: 13,
  advance: 14,
  floor: 15,
  trim: 16,
  moveUp: 17,
  mergeMoved: 140,
  dropPages: 18,
  activate: 19,
  updateTopic: 20,
  updateGroup: 21,
  leaveTopic: 22,
  claimInOrder: 24,
  fire: 28,
  recall: 29,
  moveTimers: 30,
  endTransaction: 34,
  checkTransactions: 35,
  moveTransactions: 36,
  setGrace: 58,
  reclaimGroups: 90,
  noteRepeats: 131,
  setLeases: 94,
  ...CONSUME_KINDS,
  ...LITE_KINDS,
  ...FORWARD_KINDS,
  ...BULK_KINDS,
  ...ACCESS_KINDS,
  ...CLUSTER_KINDS,
  ...CLASSIC_KINDS,
  ...SETTINGS_KINDS,
  ...NAME_VALUE_KINDS,
  ...STAGED_KINDS,
  ...MQTT_KINDS,
  ...AMQP_KINDS,
  compact: 102,
  passFloor: 137,
  purge: 103,
  purgeTimers: 104,
} as const satisfies Record<Command['type'], number>

/** An encoded command with its header. Large message bytes are separate chunks and are not copied. */
export interface EncodedCommand {
  readonly size: number
  readonly chunks: readonly Uint8Array[]
}

const KNOWN_KINDS: ReadonlySet<number> = new Set(Object.values(COMMAND_KINDS))

/** Whether a number in the log is a kind of command. */
export function isKnownKind(kind: number): boolean {
  return KNOWN_KINDS.has(kind)
}

/** Whether this binary supports the given version of a known kind. */
export function isKnownVersion(kind: number, version: number): boolean {
  return version >= COMMAND_VERSION && version <= (NEWEST_VERSIONS[kind] ?? COMMAND_VERSION)
}

/** The oldest version that can represent the command, so that older binaries keep working as long as possible. */
function versionOf(command: Command): number {
  if (command.type === 'activate') return command.level
  if (command.type === 'contact') return command.startedAt === undefined ? COMMAND_VERSION : 2
  if (command.type === 'syncLite') return command.newPositions === undefined ? COMMAND_VERSION : 2
  if (command.type === 'changeInvisible') return command.suspend === true ? 2 : COMMAND_VERSION
  if (command.type === 'release' && command.counts === true) return 3
  if (command.type === 'release') return hasDeadlines(command) ? 2 : COMMAND_VERSION
  if (command.type === 'fire' || command.type === 'purgeTimers') return timerVersionOf(command.timers)
  if (command.type === 'recall') return timerVersionOf([command.timer])
  return catalogVersionOf(command) ?? COMMAND_VERSION
}

function hasDeadlines({ deliveries }: Release): boolean {
  return deliveries.every(({ deadline }) => deadline !== undefined)
}

/** Encodes a command. The message bytes of a `send` become a chunk without being copied. */
export function encodeCommand(command: Command): EncodedCommand {
  if (command.type === 'send') {
    return encodeSend(command.topicId, command.count, [command.messages], command.messages.byteLength)
  }
  if (command.type === 'moveUp') return encodeMoveUp(command.items)
  if (command.type === 'moveTimers') return encodeMoveTimers(command.items)
  if (command.type === 'moveTransactions') return encodeMoveTransactions(command.items)
  const body = new Writer(64)
  writeHeader(body, COMMAND_KINDS[command.type], versionOf(command))
  if (isConsumeCommand(command)) writeConsume(body, command)
  else if (isLiteCommand(command)) writeLite(body, command)
  else if (isForwardCommand(command)) writeForward(body, command)
  else if (isAccessCommand(command)) writeAccess(body, command)
  else if (isClusterCommand(command)) writeCluster(body, command)
  else if (isClassicCommand(command)) writeClassic(body, command)
  else if (isMqttCommand(command)) writeMqtt(body, command)
  else if (isAmqpCommand(command)) writeAmqp(body, command)
  else writeBody(body, command)
  const bytes = body.done()
  viewOf(bytes).setUint32(4, bytes.byteLength - COMMAND_HEADER_BYTES)
  return { size: bytes.byteLength, chunks: [bytes] }
}

/** Encodes a `send` whose stored messages are in several chunks of `bytes` in total. They are not copied. */
export function encodeSend(
  topicId: TopicId,
  count: number,
  messages: readonly Uint8Array[],
  bytes: number,
): EncodedCommand {
  const head = smallBytes(COMMAND_HEADER_BYTES + 8)
  head[0] = COMMAND_KINDS.send
  head[1] = COMMAND_VERSION
  putUint32(head, 4, 8 + bytes)
  putUint32(head, 8, topicId)
  putUint32(head, 12, count)
  return { size: head.byteLength + bytes, chunks: [head, ...messages] }
}

/** Like `encodeSend`, for a `sendToQueue`. */
export function encodeSendToQueue(
  topicId: TopicId,
  queueId: number,
  send: { readonly count: number; readonly messages: readonly Uint8Array[]; readonly bytes: number },
): EncodedCommand {
  const head = smallBytes(COMMAND_HEADER_BYTES + 12)
  head[0] = COMMAND_KINDS.sendToQueue
  head[1] = COMMAND_VERSION
  putUint32(head, 4, 12 + send.bytes)
  putUint32(head, 8, topicId)
  putUint32(head, 12, send.count)
  putUint32(head, 16, queueId)
  return { size: head.byteLength + send.bytes, chunks: [head, ...send.messages] }
}

/** The size of each item in the list that precedes the stored messages of a `moveUp`. */
export const MOVED_ITEM_BYTES = 24

/** The stored messages become chunks without being copied. */
function encodeMoveUp(items: readonly MovedItem[]): EncodedCommand {
  const head = new Writer(COMMAND_HEADER_BYTES + 4 + MOVED_ITEM_BYTES * items.length)
  writeHeader(head, COMMAND_KINDS.moveUp, COMMAND_VERSION)
  head.uint32(items.length)
  for (const { queue, offset, position, stored } of items) {
    head.uint32(queue).uint64(offset).uint64(position).uint32(stored.byteLength)
  }
  return withMessages(head.done(), items)
}

function encodeMoveTransactions(items: readonly MovedHalf[]): EncodedCommand {
  const head = new Writer(COMMAND_HEADER_BYTES + 4 + MOVED_HALF_BYTES * items.length)
  writeHeader(head, COMMAND_KINDS.moveTransactions, COMMAND_VERSION)
  writeMovedHalves(head, items)
  return withMessages(head.done(), items)
}

/** Completes a command whose body ends with stored messages. */
function withMessages(head: Uint8Array, items: readonly { readonly stored: Uint8Array }[]): EncodedCommand {
  const bytes = items.reduce((sum, { stored }) => sum + stored.byteLength, 0)
  viewOf(head).setUint32(4, head.byteLength - COMMAND_HEADER_BYTES + bytes)
  return { size: head.byteLength + bytes, chunks: [head, ...items.map((item) => item.stored)] }
}

/** The stored messages become chunks without being copied. */
function encodeMoveTimers(items: MoveTimers['items']): EncodedCommand {
  const head = new Writer(COMMAND_HEADER_BYTES + 4 + TIMER_BYTES * items.length)
  const timers = items.map(({ timer }) => timer)
  writeHeader(head, COMMAND_KINDS.moveTimers, timerVersionOf(timers))
  writeTimers(head, timers)
  return withMessages(head.done(), items)
}

/** The length stays 0 until the body is written. */
function writeHeader(into: Writer, kind: number, version: number): void {
  into.uint8(kind).uint8(version).uint16(0).uint32(0)
}

function writeBody(
  into: Writer,
  command: Exclude<
    Command,
    | Send
    | ConsumeCommand
    | LiteCommand
    | ForwardCommand
    | AccessCommand
    | ClusterCommand
    | ClassicCommand
    | MqttCommand
    | AmqpCommand
    | MoveUp
    | MoveTimers
    | MoveTransactions
  >,
): void {
  switch (command.type) {
    case 'createTopic':
      writeCreateTopic(into, command)
      return
    case 'deleteTopic':
    case 'deleteGroup':
      into.text16(command.name)
      return
    case 'createGroup':
      writeCreateGroup(into, command)
      return
    case 'updateTopic':
      writeUpdateTopic(into, command)
      return
    case 'updateGroup':
      into.text16(command.name).uint32(command.attemptsMax)
      writeOrder(into, command)
      return
    case 'leaveTopic':
      into.text16(command.group).text16(command.topic)
      return
    case 'contact':
      writeContact(into, command)
      return
    case 'claim':
      writeClaim(into, command)
      return
    case 'claimInOrder':
      writeClaimInOrder(into, command)
      return
    case 'ack':
      writeRequest(into, command.request)
      into.uint32(command.receipts.length)
      for (const receipt of command.receipts) writeReceipt(into, receipt)
      return
    case 'changeInvisible':
      writeRequest(into, command.request)
      writeReceipt(into, command.receipt)
      into.uint64(command.invisibleMs)
      return
    case 'release':
      if (!hasDeadlines(command)) return writeDeliveries(into, command.deliveries)
      into.uint32(command.deliveries.length)
      for (const { deadline = NO_DEADLINE, ...delivery } of command.deliveries) {
        writeReceipt(into, { ...delivery, deadline })
      }
      return
    case 'releaseClient':
      writeClient(into, command.client)
      into.uint8(command.groupId === null ? 0 : 1).uint32(command.groupId ?? 0)
      return
    case 'renew':
      into.uint64(command.invisibleMs)
      writeDeliveries(into, command.deliveries)
      return
    case 'deadLetter':
      into.uint32(command.groupId).uint32(command.queue).uint32(command.items.length)
      for (const { offset, position, size, tagHash } of command.items) {
        into.uint64(offset).uint64(position).uint32(size).uint32(tagHash)
      }
      return
    case 'activate':
    case 'advance':
      return
    case 'floor':
      into.uint64(command.rising).uint64(command.position)
      return
    case 'compact':
    case 'passFloor':
      into.uint64(command.position)
      return
    case 'trim':
    case 'purge':
      into.uint32(command.queues.length)
      for (const { queue, minOffset } of command.queues) into.uint32(queue).uint64(minOffset)
      return
    case 'noteRepeats':
      REPEATED_IDENTITIES.write(into, command.originals)
      return
    case 'reclaimGroups':
      into.uint64(command.idleMs).uint32(command.groupIds.length)
      for (const id of command.groupIds) into.uint32(id)
      return
    case 'changeSettings':
      writeChangeSettings(into, command)
      return
    case 'setNameValue':
      writeSetNameValue(into, command)
      return
    case 'stageMessages':
    case 'appendStaged':
      writeStaged(into, command)
      return
    case 'setLeases':
      into.uint32(command.ttlMs).uint32(command.names.length)
      for (const name of command.names) into.text16(name)
      return
    case 'setGrace':
      into.uint64(command.reviewedPausedMs).uint64(command.endsAt)
      return
    case 'mergeMoved':
      into.uint32(command.pages.length)
      for (const { queue, page, row } of command.pages) into.uint32(queue).uint64(page).bytes32(row)
      return
    case 'dropPages':
      into.uint32(command.queue).uint64(command.endPage)
      return
    case 'bulkStep':
      writeBulkStep(into, command)
      return
    case 'fire':
    case 'purgeTimers':
      writeTimers(into, command.timers)
      return
    case 'recall':
      writeRequest(into, command.request)
      writeTimer(into, command.timer, timerVersionOf([command.timer]))
      return
    case 'endTransaction':
      writeEndTransaction(into, command)
      return
    case 'checkTransactions':
      writeCheckTransactions(into, command)
      return
    default:
      unreachable(command)
  }
}

function writeContact(into: Writer, command: Contact): void {
  into.text16(command.group)
  into.uint8(command.topicId === null ? 0 : 1).uint32(command.topicId ?? 0)
  into.uint32(command.timeOffsets.length)
  for (const offset of command.timeOffsets) into.uint64(offset)
  if (command.startedAt !== undefined) into.uint64(command.startedAt)
}

function writeClaim(into: Writer, command: Claim): void {
  writeRequest(into, command.request)
  writeClient(into, command.client)
  into
    .uint32(command.groupId)
    .uint64(command.invisibleMs)
    .uint8(command.autoRenew ? 1 : 0)
  into.uint32(command.parts.length)
  for (const { queue, start, end, offsets, again } of command.parts) {
    into.uint32(queue).uint64(start).uint64(end).uint32(offsets.length).uint32(again.length)
    for (const offset of offsets) into.uint64(offset)
    for (const offset of again) into.uint64(offset)
  }
}

function writeClaimInOrder(into: Writer, command: ClaimInOrder): void {
  writeRequest(into, command.request)
  writeClient(into, command.client)
  into.uint32(command.groupId).uint32(command.topicId).uint64(command.invisibleMs)
  into.uint8(command.autoRenew ? 1 : 0).uint32(command.lanes.length)
  for (const { key, messages } of command.lanes) {
    into.uint64(key).uint32(messages.length)
    for (const { queue, offset } of messages) into.uint32(queue).uint64(offset)
  }
  into.uint32(command.cursors.length)
  for (const { queue, start, end } of command.cursors) into.uint32(queue).uint64(start).uint64(end)
  into.uint32(command.messages.length)
  for (const { queue, offset, orderHash, handedOut } of command.messages) {
    into.uint32(queue).uint64(offset).uint32(orderHash)
    into.uint8(handedOut ? 1 : 0)
  }
}

function writeRequest(into: Writer, request: Uint8Array): void {
  assert(request.byteLength === REQUEST_KEY_BYTES, 'a request key has 16 bytes')
  into.raw(request)
}

function writeClient(into: Writer, client: Uint8Array): void {
  assert(client.byteLength === CLIENT_HASH_BYTES, 'a client hash has 8 bytes')
  into.raw(client)
}

function writeDeliveries(into: Writer, deliveries: readonly Delivery[]): void {
  into.uint32(deliveries.length)
  for (const delivery of deliveries) writeDelivery(into, delivery)
}

function writeDelivery(into: Writer, delivery: Delivery): void {
  into.uint32(delivery.groupId).uint32(delivery.queue).uint64(delivery.offset).uint32(delivery.attempt)
}

function writeReceipt(into: Writer, receipt: Receipt): void {
  writeDelivery(into, receipt)
  into.uint64(receipt.deadline)
}
