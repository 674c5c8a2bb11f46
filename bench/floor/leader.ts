/**
 * `leader FILE PEER_PORT CLIENT_PORT store|deliver`: does only what a replicated, synced send cannot avoid. It copies the load generator's
 * DATA frames into a record, checksums it, and answers when it and one follower have synced the record. It decodes no header
 * or message, and has no index, deduplication or election. With `deliver` it also serves receives, and replicates their
 * claims and the acknowledgements in the same way.
 */
import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import { crc32 } from 'node:zlib'
import { FrameReader } from '../../src/load/frame-reader.ts'
import {
  END_STREAM,
  field,
  Frame,
  frame,
  FRAME_BYTES_MAX,
  FRAME_HEAD_BYTES,
  grpcFrame,
  numberField,
  STREAM_AT,
} from '../../src/load/frames.ts'
import { Code } from '../../src/rpc/generated/apache-enums.ts'
import { BUFFER_BYTES, CHECKSUM_AT, HEADER_BYTES, Log } from './log.ts'
import { type Claim, Topic } from './topic.ts'

const PREFACE_BYTES = 24
const WINDOW_BYTES = 2 ** 24
const END_HEADERS = 0x4
const STATUS_200 = 0x88
const HEADERS = frame(Frame.headers, END_HEADERS, Buffer.of(STATUS_200))
const DATA = frame(Frame.data, 0, grpcFrame(field(1, numberField(1, Code.OK))))
const TRAILERS = frame(Frame.headers, END_HEADERS | END_STREAM, Buffer.from('\x00\x0bgrpc-status\x010'))
const REPLY = Buffer.concat([HEADERS, DATA, TRAILERS])
const FRAME_STARTS = [0, HEADERS.length, HEADERS.length + DATA.length]
/** The position of the method's first letter in the generator's header block. */
const METHOD_AT = 4 + '/apache.rocketmq.v2.MessagingService/'.length
const [SEND, RECEIVE] = Buffer.from('SR')

/** The stream ids of the calls in one record, by connection. */
type Calls = Map<Socket, number[]>

const [file = '', peerPort, clientPort, mode] = process.argv.slice(2)
const topic = mode === 'deliver' ? new Topic() : undefined
const log = new Log(file)
const followers: { readonly socket: Socket; synced: number }[] = []
const stage = Buffer.allocUnsafe(BUFFER_BYTES)
const uncommitted: { readonly calls: Calls; readonly claims: readonly Claim[] }[] = []
let stagedBytes = HEADER_BYTES
let staged: Calls = new Map()
let synced = 0
let committed = 0
let clients = 0

await once(createServer({ noDelay: true }, serveFollower).listen(Number(peerPort), '127.0.0.1'), 'listening')
await once(createServer({ noDelay: true }, serveClient).listen(Number(clientPort), '127.0.0.1'), 'listening')
console.log('ready')

function serveFollower(socket: Socket): void {
  const follower = { socket, synced: 0 }
  followers.push(follower)
  socket.on('data', (answers: Buffer) => {
    follower.synced += answers.length
    commit()
  })
}

function serveClient(socket: Socket): void {
  let prefaceLeft = PREFACE_BYTES
  let windowOwed = WINDOW_BYTES
  let method = SEND
  // The first connection begins a turn.
  if (clients++ === 0) topic?.clear()
  socket.on('close', () => clients--)
  const reader = new FrameReader({
    frame(type, flags, stream, bytes, start, end) {
      if (type === Frame.headers) method = bytes[start + METHOD_AT]
      if (type !== Frame.data) return
      stagedBytes += bytes.copy(stage, stagedBytes, start, end)
      windowOwed += end - start
      if ((flags & END_STREAM) === 0) return
      if (method === RECEIVE) return topic?.receive(socket, stream)
      if (method === SEND) topic?.store(bytes, start, end)
      const streams = staged.get(socket)
      if (streams === undefined) staged.set(socket, [stream])
      else streams.push(stream)
    },
  })
  socket.write(frame(Frame.settings, 0, Buffer.alloc(0)))
  // The generator resets its connections when it stops.
  socket.on('error', () => undefined)
  socket.on('data', (chunk: Buffer) => {
    reader.push(chunk.subarray(prefaceLeft))
    prefaceLeft = Math.max(0, prefaceLeft - chunk.length)
    setImmediate(replicate)
    if (windowOwed < WINDOW_BYTES / 4) return
    const increment = Buffer.alloc(4)
    increment.writeUInt32BE(windowOwed)
    socket.write(frame(Frame.windowUpdate, 0, increment))
    windowOwed = 0
  })
}

function replicate(): void {
  if (log.isWriting) return
  const claims = topic?.claim() ?? []
  if (staged.size === 0 && claims.length === 0) return
  for (const { deliveries } of claims) stagedBytes = stage.writeUInt32BE(deliveries.length, stagedBytes)
  const record = Buffer.from(stage.subarray(0, stagedBytes))
  record.writeUInt32BE(stagedBytes)
  record.writeUInt32BE(crc32(record.subarray(HEADER_BYTES)), CHECKSUM_AT)
  uncommitted.push({ calls: staged, claims })
  staged = new Map()
  stagedBytes = HEADER_BYTES
  for (const { socket } of followers) socket.write(record)
  log.append(record, () => {
    synced++
    commit()
    setImmediate(replicate)
  })
}

function commit(): void {
  const end = Math.min(synced, Math.max(...followers.map((follower) => follower.synced)))
  for (const { calls, claims } of uncommitted.splice(0, end - committed)) {
    for (const [socket, streams] of calls) socket.write(repliesTo(streams))
    for (const { socket } of claims) socket.cork()
    for (const claim of claims) deliver(claim)
    for (const { socket } of claims) socket.uncork()
  }
  committed = end
}

function deliver({ socket, stream, deliveries }: Claim): void {
  const reply = repliesTo([stream])
  socket.write(reply.subarray(0, -TRAILERS.length))
  for (let at = 0; at < deliveries.length; at += FRAME_BYTES_MAX) {
    const part = deliveries.subarray(at, at + FRAME_BYTES_MAX)
    const head = Buffer.from(DATA.subarray(0, FRAME_HEAD_BYTES))
    head.writeUIntBE(part.length, 0, 3)
    head.writeUInt32BE(stream, STREAM_AT)
    socket.write(head)
    socket.write(part)
  }
  socket.write(reply.subarray(-TRAILERS.length))
}

function repliesTo(streams: readonly number[]): Buffer {
  const replies = Buffer.alloc(streams.length * REPLY.length, REPLY)
  streams.forEach((stream, n) => {
    for (const start of FRAME_STARTS) replies.writeUInt32BE(stream, n * REPLY.length + start + STREAM_AT)
  })
  return replies
}
