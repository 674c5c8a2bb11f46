/**
 * Decodes the commands in entries. The layouts are in `command-encode.ts`. The bytes come from the log and are not
 * trusted. Malformed bytes throw `BytesError`, which the machine turns into a refusal. An unknown version or kind
 * throws `UnknownVersionError`.
 */
import type { LogPosition, Millis, QueueOffset } from '../../../base/brand.ts'
import { readAccess } from '../access/access-codec.ts'
import { policyTermsAt } from '../access/policy-levels.ts'
import { readCluster } from '../cluster/cluster-codec.ts'
import { readBulkStep } from '../bulk/bulk-codec.ts'
import {
  readCreateGroup,
  readCreateTopic,
  readUpdateGroup,
  readUpdateTopic,
} from '../catalog/catalog-codec.ts'
import { BytesError, type Reader } from '../../../base/bytes.ts'
import { UnknownVersionError } from '../../../base/state-machine.ts'
import { REPEATED_IDENTITIES } from '../dedupe/note-repeats.ts'
import { CLIENT_HASH_BYTES, COMMAND_KINDS, MOVED_ITEM_BYTES, REQUEST_KEY_BYTES } from './command-encode.ts'
import type { Claim, ClaimInOrder, ClaimPart, Command, Contact, DeadLetter } from '../commands.ts'
import type { Delivery, MoveUp, Receipt } from '../commands.ts'
import { readConsume } from '../consume/consume-codec.ts'
import { readForward } from '../forward/forward-codec.ts'
import { readLite } from '../lite/lite-codec.ts'
import { readStoredHeader } from '../queue/stored-message.ts'
import { readMoveTimers, readTimerOf, readTimers } from '../timer/timer-codec.ts'
import {
  readCheckTransactions,
  readEndTransaction,
  readMoveTransactions,
} from '../transaction/transaction-codec.ts'
import { readClassic } from '../classic/classic-codec.ts'
import { NEWEST_LEVEL } from '../levels.ts'
import { commandReader } from './command-reader.ts'
import { readAmqp } from '../amqp/amqp-codec.ts'
import { readMqtt } from '../mqtt/mqtt-codec.ts'
import { readSetNameValue } from '../names/name-values.ts'
import { readAppendStaged } from '../queue/staged-codec.ts'
import { readChangeSettings } from '../settings/settings-codec.ts'

/** Decodes the body of a command. Its byte arrays are views of `body`, not copies. */
export function decodeCommand(
  kind: number,
  version: number,
  body: Uint8Array,
  level = NEWEST_LEVEL,
): Command {
  const reader = commandReader(body, level)
  const command = readCommand(kind, version, reader, level)
  reader.end()
  return command
}

function readCommand(kind: number, version: number, body: Reader, level: number): Command {
  switch (kind) {
    case COMMAND_KINDS.createTopic:
      return readCreateTopic(version, body)
    case COMMAND_KINDS.deleteTopic:
      return { type: 'deleteTopic', name: body.text16() }
    case COMMAND_KINDS.createGroup:
      return readCreateGroup(version, body)
    case COMMAND_KINDS.deleteGroup:
      return { type: 'deleteGroup', name: body.text16() }
    case COMMAND_KINDS.updateTopic:
      return readUpdateTopic(version, body)
    case COMMAND_KINDS.updateGroup:
      return readUpdateGroup(version, body)
    case COMMAND_KINDS.leaveTopic:
      return { type: 'leaveTopic', group: body.text16(), topic: body.text16() }
    case COMMAND_KINDS.contact:
      return readContact(version, body)
    case COMMAND_KINDS.send:
      return {
        type: 'send',
        topicId: body.uint32(),
        count: body.uint32(),
        messages: body.take(body.left),
      }
    case COMMAND_KINDS.claim:
      return readClaim(body)
    case COMMAND_KINDS.claimInOrder:
      return readClaimInOrder(body)
    case COMMAND_KINDS.ack:
      return { type: 'ack', request: body.take(REQUEST_KEY_BYTES), receipts: readList(body, 28, readReceipt) }
    case COMMAND_KINDS.changeInvisible:
      return {
        type: 'changeInvisible',
        request: body.take(REQUEST_KEY_BYTES),
        receipt: readReceipt(body),
        invisibleMs: readMillis(body),
        ...(version > 1 && { suspend: true }),
      }
    case COMMAND_KINDS.release:
      return {
        type: 'release',
        deliveries: version === 1 ? readList(body, 20, readDelivery) : readList(body, 28, readReceipt),
        ...(version > 2 && { counts: true }),
      }
    case COMMAND_KINDS.releaseClient:
      return {
        type: 'releaseClient',
        client: body.take(CLIENT_HASH_BYTES),
        groupId: readOptional(body),
      }
    case COMMAND_KINDS.renew:
      return {
        type: 'renew',
        invisibleMs: readMillis(body),
        deliveries: readList(body, 20, readDelivery),
      }
    case COMMAND_KINDS.deadLetter:
      return readDeadLetter(body)
    case COMMAND_KINDS.activate:
      return { type: 'activate', level: version }
    case COMMAND_KINDS.advance:
      return { type: 'advance' }
    case COMMAND_KINDS.floor:
      return { type: 'floor', rising: readPosition(body), position: readPosition(body) }
    case COMMAND_KINDS.passFloor:
      return { type: 'passFloor', position: readPosition(body) }
    case COMMAND_KINDS.compact:
      return { type: 'compact', position: readPosition(body) }
    case COMMAND_KINDS.trim:
    case COMMAND_KINDS.purge:
      return {
        type: kind === COMMAND_KINDS.trim ? 'trim' : 'purge',
        queues: readList(body, 12, (item) => ({ queue: item.uint32(), minOffset: readOffset(item) })),
      }
    case COMMAND_KINDS.moveUp:
      return readMoveUp(body)
    case COMMAND_KINDS.noteRepeats:
      return { type: 'noteRepeats', originals: REPEATED_IDENTITIES.read(body) }
    case COMMAND_KINDS.reclaimGroups:
      return {
        type: 'reclaimGroups',
        idleMs: body.uint64(),
        groupIds: readList(body, 4, (item) => item.uint32()),
      }
    case COMMAND_KINDS.changeSettings:
      return readChangeSettings(body)
    case COMMAND_KINDS.setNameValue:
      return readSetNameValue(body)
    case COMMAND_KINDS.stageMessages:
      return { type: 'stageMessages', messages: body.bytes32() }
    case COMMAND_KINDS.appendStaged:
      return readAppendStaged(body)
    case COMMAND_KINDS.setLeases:
      return { type: 'setLeases', ttlMs: body.uint32(), names: readList(body, 2, (item) => item.text16()) }
    case COMMAND_KINDS.setGrace:
      return { type: 'setGrace', reviewedPausedMs: body.uint64(), endsAt: body.uint64() }
    case COMMAND_KINDS.mergeMoved:
      return {
        type: 'mergeMoved',
        pages: readList(body, 16, (item) => ({
          queue: item.uint32(),
          page: item.uint64(),
          row: item.bytes32(),
        })),
      }
    case COMMAND_KINDS.dropPages:
      return { type: 'dropPages', queue: body.uint32(), endPage: body.uint64() }
    case COMMAND_KINDS.fire:
      return { type: 'fire', timers: readTimers(body, version) }
    case COMMAND_KINDS.purgeTimers:
      return { type: 'purgeTimers', timers: readTimers(body, version) }
    case COMMAND_KINDS.recall:
      return { type: 'recall', request: body.take(REQUEST_KEY_BYTES), timer: readTimerOf(body, version) }
    case COMMAND_KINDS.moveTimers:
      return readMoveTimers(body, version)
    case COMMAND_KINDS.endTransaction:
      return readEndTransaction(body)
    case COMMAND_KINDS.checkTransactions:
      return readCheckTransactions(body)
    case COMMAND_KINDS.moveTransactions:
      return readMoveTransactions(body)
    case COMMAND_KINDS.bulkStep:
      return readBulkStep(body)
    default:
      return (
        readConsume(kind, body) ??
        readLite(kind, version, body) ??
        readForward(kind, body) ??
        readAccess(kind, body, policyTermsAt(level)) ??
        readCluster(kind, body) ??
        readClassic(kind, body) ??
        readMqtt(kind, body) ??
        readAmqp(kind, body) ??
        unknownKind(kind)
      )
  }
}

function unknownKind(kind: number): never {
  throw new UnknownVersionError(`command kind ${kind} is not known`)
}

function readContact(version: number, body: Reader): Contact {
  return {
    type: 'contact',
    group: body.text16(),
    topicId: readOptional(body),
    timeOffsets: readList(body, 8, readOffset),
    ...(version > 1 && { startedAt: body.uint64() as Millis }),
  }
}

function readClaim(body: Reader): Claim {
  return {
    type: 'claim',
    request: body.take(REQUEST_KEY_BYTES),
    client: body.take(CLIENT_HASH_BYTES),
    groupId: body.uint32(),
    invisibleMs: readMillis(body),
    autoRenew: readFlag(body),
    parts: readList(body, 28, readPart),
  }
}

function readClaimInOrder(body: Reader): ClaimInOrder {
  return {
    type: 'claimInOrder',
    request: body.take(REQUEST_KEY_BYTES),
    client: body.take(CLIENT_HASH_BYTES),
    groupId: body.uint32(),
    topicId: body.uint32(),
    invisibleMs: readMillis(body),
    autoRenew: readFlag(body),
    lanes: readList(body, 12, (lane) => ({
      key: lane.uint64(),
      messages: readList(lane, 12, (item) => ({ queue: item.uint32(), offset: readOffset(item) })),
    })),
    cursors: readList(body, 20, (item) => ({
      queue: item.uint32(),
      start: readOffset(item),
      end: readOffset(item),
    })),
    messages: readList(body, 17, (item) => ({
      queue: item.uint32(),
      offset: readOffset(item),
      orderHash: item.uint32(),
      handedOut: readFlag(item),
    })),
  }
}

function readPart(body: Reader): ClaimPart {
  const queue = body.uint32()
  const start = readOffset(body)
  const end = readOffset(body)
  const offsets = body.uint32()
  const again = body.uint32()
  return {
    queue,
    start,
    end,
    offsets: readMany(body, offsets, 8, readOffset),
    again: readMany(body, again, 8, readOffset),
  }
}

function readDeadLetter(body: Reader): DeadLetter {
  return {
    type: 'deadLetter',
    groupId: body.uint32(),
    queue: body.uint32(),
    items: readList(body, 24, (item) => ({
      offset: readOffset(item),
      position: readPosition(item),
      size: item.uint32(),
      tagHash: item.uint32(),
    })),
  }
}

function readMoveUp(body: Reader): MoveUp {
  const heads = readList(body, MOVED_ITEM_BYTES, (item) => ({
    queue: item.uint32(),
    offset: readOffset(item),
    position: readPosition(item),
    size: item.uint32(),
  }))
  const items = heads.map(({ size, ...head }) => {
    const stored = body.take(size)
    const header = readStoredHeader(stored)
    if (header === undefined || header.headerBytes + header.rawLength !== size) {
      throw new BytesError('the moved bytes are not a valid message')
    }
    return { ...head, stored }
  })
  return { type: 'moveUp', items }
}

function readDelivery(body: Reader): Delivery {
  return {
    groupId: body.uint32(),
    queue: body.uint32(),
    offset: readOffset(body),
    attempt: body.uint32(),
  }
}

function readReceipt(body: Reader): Receipt {
  return {
    groupId: body.uint32(),
    queue: body.uint32(),
    offset: readOffset(body),
    attempt: body.uint32(),
    deadline: readMillis(body),
  }
}

function readList<T>(body: Reader, itemBytesMin: number, read: (body: Reader) => T): T[] {
  return readMany(body, body.uint32(), itemBytesMin, read)
}

/** Checks the count against the remaining bytes before allocating. */
function readMany<T>(body: Reader, count: number, itemBytesMin: number, read: (body: Reader) => T): T[] {
  if (count * itemBytesMin > body.left) throw new BytesError('a list count exceeds the remaining bytes')
  const items: T[] = []
  for (let i = 0; i < count; i++) items.push(read(body))
  return items
}

/** Reads a presence flag followed by a u32. */
function readOptional(body: Reader): number | null {
  const there = readFlag(body)
  const value = body.uint32()
  return there ? value : null
}

function readFlag(body: Reader): boolean {
  const flag = body.uint8()
  if (flag > 1) throw new BytesError('a flag is neither 0 nor 1')
  return flag === 1
}

function readOffset(body: Reader): QueueOffset {
  return body.uint64() as QueueOffset
}

function readPosition(body: Reader): LogPosition {
  return body.uint64() as LogPosition
}

function readMillis(body: Reader): Millis {
  return body.uint64() as Millis
}
