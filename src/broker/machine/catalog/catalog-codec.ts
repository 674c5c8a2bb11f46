/** Encodes the topic and group commands that carry more than names. The layouts are in `command-encode.ts`. */
import { taggedIn } from '../../../base/attributes/attribute.ts'
import { TOPIC_RULES } from '../../../base/attributes/topic.ts'
import type { Millis } from '../../../base/brand.ts'
import { BytesError, type Reader, type Writer } from '../../../base/bytes.ts'
import type { Command, CreateGroup, CreateTopic, StartPolicy, UpdateGroup, UpdateTopic } from '../commands.ts'
import {
  hasAttributes,
  hasTaggedAttributes,
  isPlainPolicy,
  plainPolicy,
  readAttributes,
  readOrder,
  writeOrder,
} from './group-policy.ts'
import { readTagged, writeTagged } from './tagged-attributes.ts'

/** The start policies, each encoded as its index. */
export const START_KINDS = ['default', 'earliest', 'latest', 'time'] as const

/** The oldest version that can represent a topic or group command; `undefined` for other kinds. */
export function catalogVersionOf(command: Command): number | undefined {
  if (command.type === 'updateTopic' && isTaggedUpdate(command)) return 3
  if (command.type === 'createTopic' || command.type === 'updateTopic') {
    return command.liteExpirationMs === undefined ? 1 : 2
  }
  if (command.type === 'updateGroup') {
    if (hasTaggedAttributes(command)) return 4
    if (hasAttributes(command)) return 3
    return command.exclusive === true ? 2 : 1
  }
  if (command.type !== 'createGroup') return undefined
  if (hasTaggedAttributes(command)) return 5
  if (hasAttributes(command)) return 4
  if (command.exclusive === true) return 3
  return isPlainPolicy(command) ? 1 : 2
}

function isTaggedUpdate(command: UpdateTopic): boolean {
  return command.messageType !== undefined || Object.keys(taggedIn(TOPIC_RULES, command)).length > 0
}

export function writeCreateGroup(into: Writer, command: CreateGroup): void {
  into.text16(command.name).uint8(START_KINDS.indexOf(command.start.from))
  into.uint64(command.start.from === 'time' ? command.start.time : 0).uint32(command.attemptsMax)
  if (!isPlainPolicy(command)) writeOrder(into, command)
}

export function readCreateGroup(version: number, body: Reader): CreateGroup {
  const name = body.text16()
  const from = START_KINDS[body.uint8()]
  const time = body.uint64() as Millis
  const attemptsMax = body.uint32()
  if (from === undefined) throw new BytesError('unknown start policy')
  const start: StartPolicy = from === 'time' ? { from, time } : { from }
  const policy = version === 1 ? plainPolicy(attemptsMax) : readOrder(body, attemptsMax)
  return {
    type: 'createGroup',
    name,
    start,
    ...policy,
    ...(version >= 4 && readAttributes(body, version >= 5)),
  }
}

/** Throws `BytesError`. */
export function readUpdateGroup(version: number, body: Reader): UpdateGroup {
  const name = body.text16()
  const policy = readOrder(body, body.uint32())
  return { type: 'updateGroup', name, ...policy, ...(version >= 3 && readAttributes(body, version >= 4)) }
}

/** Writes the version that `catalogVersionOf` returns. */
export function writeCreateTopic(into: Writer, command: CreateTopic): void {
  into.text16(command.name).uint8(command.messageType).uint32(command.queueCount)
  if (command.liteExpirationMs !== undefined) into.uint64(command.liteExpirationMs)
}

/** Throws `BytesError`. */
export function readCreateTopic(version: number, body: Reader): CreateTopic {
  return {
    type: 'createTopic',
    name: body.text16(),
    messageType: body.uint8(),
    queueCount: body.uint32(),
    ...(version >= 2 && { liteExpirationMs: body.uint64() as Millis }),
  }
}

export function writeUpdateTopic(into: Writer, command: UpdateTopic): void {
  const { name, queueCount, permission, retentionMs, liteExpirationMs, messageType } = command
  const given = (queueCount === null ? 0 : 1) | (permission === null ? 0 : 2) | (retentionMs === null ? 0 : 4)
  into
    .text16(name)
    .uint8(given)
    .uint32(queueCount ?? 0)
  into.uint8(permission ?? 0).uint64(retentionMs ?? 0)
  if (isTaggedUpdate(command)) {
    writeTagged(into.uint8(messageType ?? 0), TOPIC_RULES, command)
    into.uint8(liteExpirationMs === undefined ? 0 : 1)
  }
  if (liteExpirationMs !== undefined) into.uint64(liteExpirationMs)
}

export function readUpdateTopic(version: number, body: Reader): UpdateTopic {
  const name = body.text16()
  const given = body.uint8()
  const queueCount = body.uint32()
  const permission = body.uint8()
  const retentionMs = body.uint64() as Millis
  const messageType = version >= 3 ? body.uint8() : 0
  const tagged = version >= 3 && readTagged(body, TOPIC_RULES)
  const hasExpiration = version >= 3 ? body.uint8() !== 0 : version === 2
  return {
    ...tagged,
    ...(messageType !== 0 && { messageType }),
    type: 'updateTopic',
    name,
    queueCount: (given & 1) === 0 ? null : queueCount,
    permission: (given & 2) === 0 ? null : permission,
    retentionMs: (given & 4) === 0 ? null : retentionMs,
    ...(hasExpiration && { liteExpirationMs: body.uint64() }),
  }
}
