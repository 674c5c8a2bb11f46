/**
 * The bytes of the commands of lite topics (all numbers big-endian; a list has a u32 count before it).
 *
 *  52 openLite   u32 topic id, list of names (u16 length, UTF-8)
 *  53 syncLite   16 bytes request, u32 group id, u32 topic id, 8 bytes client, u8 action (0 add, 1 remove, 2 replace,
 *                3 leave), u64 version, u8 start (0 none, 1 min, 2 max, 3 offset, 4 tail), u64 value, list of u32 queue;
 *                in version 2 then the new positions, a list of: u32 queue, u64 offset
 *  54 dropLite   list of: u32 group id, 8 bytes client, u64 renewed at; list of u32 queue
 */
import { unreachable } from '../../../base/assert.ts'
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import { BytesError, type Reader, type Writer } from '../../../base/bytes.ts'
import {
  LITE_ACTIONS,
  type DropLite,
  type LiteCommand,
  type LiteStart,
  type OpenLite,
  type SyncLite,
} from './lite-commands.ts'

export const LITE_KINDS = { openLite: 52, syncLite: 53, dropLite: 54 } as const

const REQUEST_BYTES = 16
const CLIENT_BYTES = 8
const NAME_BYTES_MIN = 2
const QUEUE_BYTES = 4
const POSITION_BYTES = 12
const LEASE_BYTES = 20
const STARTS = [null, 'min', 'max', 'offset', 'tail'] as const

export function isLiteCommand(command: { readonly type: string }): command is LiteCommand {
  return command.type in LITE_KINDS
}

export function writeLite(into: Writer, command: LiteCommand): void {
  switch (command.type) {
    case 'openLite':
      into.uint32(command.topicId).uint32(command.names.length)
      for (const name of command.names) into.text16(name)
      return
    case 'syncLite':
      writeSync(into, command)
      return
    case 'dropLite':
      into.uint32(command.leases.length)
      for (const { groupId, client, renewedAt } of command.leases) {
        into.uint32(groupId).raw(client).uint64(renewedAt)
      }
      into.uint32(command.queues.length)
      for (const queue of command.queues) into.uint32(queue)
      return
    default:
      unreachable(command)
  }
}

function writeSync(into: Writer, command: SyncLite): void {
  const { start } = command
  into.raw(command.request).uint32(command.groupId).uint32(command.topicId).raw(command.client)
  into.uint8(LITE_ACTIONS.indexOf(command.action)).uint64(command.version)
  into.uint8(STARTS.indexOf(start?.from ?? null)).uint64(start !== null && 'value' in start ? start.value : 0)
  into.uint32(command.queues.length)
  for (const queue of command.queues) into.uint32(queue)
  if (command.newPositions === undefined) return
  into.uint32(command.newPositions.length)
  for (const { queue, offset } of command.newPositions) into.uint32(queue).uint64(offset)
}

/** Reads the body of a command; `undefined` for a kind of another family. Throws `BytesError`. */
export function readLite(kind: number, version: number, body: Reader): LiteCommand | undefined {
  switch (kind) {
    case LITE_KINDS.openLite:
      return readOpen(body)
    case LITE_KINDS.syncLite:
      return version === 1 ? readSync(body) : { ...readSync(body), newPositions: readPositions(body) }
    case LITE_KINDS.dropLite:
      return readDrop(body)
    default:
      return undefined
  }
}

function readOpen(body: Reader): OpenLite {
  const topicId = body.uint32()
  return { type: 'openLite', topicId, names: readList(body, NAME_BYTES_MIN, () => body.text16()) }
}

function readSync(body: Reader): SyncLite {
  const request = body.take(REQUEST_BYTES)
  const groupId = body.uint32()
  const topicId = body.uint32()
  const client = body.take(CLIENT_BYTES)
  const action = LITE_ACTIONS[body.uint8()]
  const version = body.uint64()
  const start = startOf(body.uint8(), body.uint64())
  const queues = readList(body, QUEUE_BYTES, () => body.uint32())
  if (action === undefined) throw new BytesError('unknown kind of lite topic change')
  return { type: 'syncLite', request, groupId, topicId, client, action, version, start, queues }
}

function readPositions(body: Reader): NonNullable<SyncLite['newPositions']> {
  return readList(body, POSITION_BYTES, () => ({
    queue: body.uint32(),
    offset: body.uint64() as QueueOffset,
  }))
}

function startOf(kind: number, value: number): LiteStart | null {
  const from = STARTS[kind]
  if (from === undefined) throw new BytesError('unknown start position of a lite subscription')
  if (from === null) return null
  return from === 'min' || from === 'max' ? { from } : { from, value }
}

function readDrop(body: Reader): DropLite {
  const leases = readList(body, LEASE_BYTES, () => {
    const groupId = body.uint32()
    return { groupId, client: body.take(CLIENT_BYTES), renewedAt: body.uint64() as Millis }
  })
  return { type: 'dropLite', leases, queues: readList(body, QUEUE_BYTES, () => body.uint32()) }
}

/** Checks the count against the remaining bytes before allocating. */
function readList<T>(body: Reader, itemBytesMin: number, read: () => T): T[] {
  const count = body.uint32()
  if (count * itemBytesMin > body.left) throw new BytesError('a list count exceeds the remaining bytes')
  return Array.from({ length: count }, read)
}
