/**
 * The encoding of the commands that forward topics. All numbers are big-endian, and a list starts with a u32 count.
 *
 *  48 startForward  u32 source topic id, u32 target topic id, u8 start (0 earliest, 1 latest)
 *  49 forward       u32 source topic id, u32 target topic id, list of: u32 queue, u64 start, u64 end; u32 count of
 *                   messages, the concatenated stored messages
 *  50 stopForward   u32 source topic id, u32 target topic id
 */
import { unreachable } from '../../../base/assert.ts'
import type { QueueOffset } from '../../../base/brand.ts'
import { BytesError, type Reader, type Writer } from '../../../base/bytes.ts'
import type { Forward, ForwardCommand } from './forward-commands.ts'
import { readStoredHeader } from '../queue/stored-message.ts'

export const FORWARD_KINDS = { startForward: 48, forward: 49, stopForward: 50 } as const

const PART_BYTES = 20
/** Both topics and the two counts. */
const HEAD_BYTES = 16
const STARTS = ['earliest', 'latest'] as const

export function isForwardCommand(command: { readonly type: string }): command is ForwardCommand {
  return Object.hasOwn(FORWARD_KINDS, command.type)
}

/** The byte offset of the first message in the body of a `forward`. */
export function messagesAt({ parts }: Forward): number {
  return HEAD_BYTES + PART_BYTES * parts.length
}

export function writeForward(into: Writer, command: ForwardCommand): void {
  into.uint32(command.from).uint32(command.to)
  switch (command.type) {
    case 'startForward':
      into.uint8(STARTS.indexOf(command.start))
      return
    case 'forward':
      into.uint32(command.parts.length)
      for (const { queue, start, end } of command.parts) into.uint32(queue).uint64(start).uint64(end)
      into.uint32(command.messages.length)
      for (const message of command.messages) into.raw(message)
      return
    case 'stopForward':
      return
    default:
      unreachable(command)
  }
}

/** Reads the body of a command; `undefined` for a kind of another family. Throws `BytesError`. */
export function readForward(kind: number, body: Reader): ForwardCommand | undefined {
  switch (kind) {
    case FORWARD_KINDS.startForward: {
      const topics = readTopics(body)
      const start = STARTS[body.uint8()]
      if (start === undefined) throw new BytesError('unknown start position of a forward')
      return { type: 'startForward', ...topics, start }
    }
    case FORWARD_KINDS.forward: {
      const topics = readTopics(body)
      const count = body.uint32()
      if (count * PART_BYTES > body.left) throw new BytesError('a list count exceeds the remaining bytes')
      const parts = Array.from({ length: count }, () => ({
        queue: body.uint32(),
        start: body.uint64() as QueueOffset,
        end: body.uint64() as QueueOffset,
      }))
      return { type: 'forward', ...topics, parts, messages: readMessages(body) }
    }
    case FORWARD_KINDS.stopForward:
      return { type: 'stopForward', ...readTopics(body) }
    default:
      return undefined
  }
}

function readTopics(body: Reader): { readonly from: number; readonly to: number } {
  return { from: body.uint32(), to: body.uint32() }
}

function readMessages(body: Reader): Uint8Array[] {
  const messages: Uint8Array[] = []
  const count = body.uint32()
  const bytes = body.take(body.left)
  let at = 0
  for (let left = count; left > 0; left--) {
    const header = readStoredHeader(bytes, at)
    if (header === undefined) throw new BytesError('the forwarded bytes are not a valid message')
    const end = at + header.headerBytes + header.rawLength
    messages.push(bytes.subarray(at, end))
    at = end
  }
  if (at !== bytes.byteLength) throw new BytesError('trailing bytes after the messages')
  return messages
}
