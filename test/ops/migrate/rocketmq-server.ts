/** A scripted Remoting server that stands for a name server or a broker of Apache RocketMQ. */
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { onTestFinished } from 'vitest'
import { type Reply, RESPONSE_FLAG } from '../../../src/frontends/classic/codec/command.ts'
import {
  decodeFrame,
  encodeFrame,
  frameBytesAt,
  PREFIX_BYTES,
} from '../../../src/frontends/classic/codec/frame.ts'

/** Returns its address. It closes the connection if `answer` returns nothing, or, as RocketMQ does, for another protocol. */
export async function rocketmqServer(answer: (code: number) => Reply | undefined): Promise<string> {
  const server = createServer((socket) => {
    let bytes = Buffer.alloc(0)
    socket.on('error', () => socket.destroy())
    socket.on('data', (chunk: Buffer) => {
      bytes = Buffer.concat([bytes, chunk])
      if (bytes[0] !== 0) socket.end()
      else if (bytes.length >= PREFIX_BYTES && bytes.length === frameBytesAt(bytes, 0)) {
        const { code, opaque } = decodeFrame(bytes)
        const reply = answer(code)
        bytes = Buffer.alloc(0)
        if (reply === undefined) socket.end()
        else socket.write(encodeFrame(reply, opaque, RESPONSE_FLAG, 'json'))
      }
    })
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}
