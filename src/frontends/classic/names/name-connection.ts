/**
 * One Remoting connection to a name server. Requests are answered one at a time and in order, and reading pauses while the
 * client does not read, so a connection holds at most one request and one answer beyond its socket buffers.
 */
import type { Socket } from 'node:net'
import { BytesError } from '../../../base/bytes.ts'
import { asBrokerError } from '../../../base/health/defects.ts'
import type { OtherConnection } from '../../../rpc/transport/server.ts'
import { type Command, ONE_WAY_FLAG, type Reply, RESPONSE_FLAG } from '../codec/command.ts'
import { decodeFrame, encodeFrame, frameBytesAt, PREFIX_BYTES } from '../codec/frame.ts'

/** A request to a name server is a few header fields. */
export const NAME_REQUEST_BYTES_MAX = 64 * 1024
/** A silent connection is closed after this time (RocketMQ: serverChannelMaxIdleTimeSeconds). */
const IDLE_MS_MAX = 120_000

/** Serves the socket until it closes. A malformed or oversized frame closes it. */
export function serveNameConnection(
  socket: Socket,
  answer: (command: Command) => Reply | Promise<Reply>,
): OtherConnection {
  let pending: Buffer = Buffer.alloc(0)
  const answerNext = (): boolean | Promise<void> => {
    if (pending.length < PREFIX_BYTES) return false
    const frameBytes = frameBytesAt(pending, 0)
    if (frameBytes > NAME_REQUEST_BYTES_MAX)
      throw new BytesError('the request is too large for a name server')
    if (pending.length < frameBytes) return false
    const command = decodeFrame(pending, 0, frameBytes)
    pending = pending.subarray(frameBytes)
    if ((command.flag & (RESPONSE_FLAG | ONE_WAY_FLAG)) !== 0) return true
    const write = (reply: Reply): void => {
      if (socket.writable) socket.write(encodeFrame(reply, command.opaque, RESPONSE_FLAG, command.encoding))
    }
    const reply = answer(command)
    if (reply instanceof Promise) return reply.then(write)
    write(reply)
    return true
  }
  const fail = (error: unknown): void => {
    if (!(error instanceof BytesError)) asBrokerError(error)
    socket.destroy()
  }
  const serve = (): void => {
    try {
      // One request for each turn of the event loop, so that a client that pipelines cannot delay registrations.
      if (socket.writableNeedDrain) return void socket.once('drain', serve)
      const answered = socket.writable && answerNext()
      if (answered instanceof Promise) answered.then(() => setImmediate(serve), fail)
      else if (answered) setImmediate(serve)
      else socket.resume()
    } catch (error) {
      fail(error)
    }
  }
  socket.on('data', (chunk: Buffer) => {
    socket.pause()
    pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk])
    serve()
  })
  socket.resume()
  socket.setTimeout(IDLE_MS_MAX, () => socket.destroy())
  return { drain: () => socket.destroySoon(), close: () => socket.destroy() }
}
