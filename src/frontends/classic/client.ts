/** A minimal classic client: it sends requests over one connection and collects the server's requests. */
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { connect as connectTls, type ConnectionOptions } from 'node:tls'
import { BytesError } from '../../base/bytes.ts'
import {
  bodyOf,
  type Command,
  commandOf,
  type HeaderEncoding,
  ONE_WAY_FLAG,
  type Reply,
  type Request,
  RESPONSE_FLAG,
} from './codec/command.ts'
import { encodeFrame } from './codec/frame.ts'
import { plainHost } from '../../messaging/classic/message/address.ts'
import { FrameReader } from './server/frame-reader.ts'

const CONNECT_MS = 10_000

export interface RemotingClientOptions {
  readonly encoding?: HeaderEncoding
  readonly user?: { readonly accessKey: string; readonly secretKey: string } | undefined
  readonly tls?: ConnectionOptions | undefined
}

export class RemotingClient implements Disposable {
  readonly socket: Socket
  readonly closed: Promise<void>
  /** The server's requests, in order. */
  readonly received: Command[] = []
  /** Answers the server's requests. */
  onRequest: (command: Command) => Reply | undefined = () => undefined
  readonly #options: RemotingClientOptions
  readonly #waiting = new Map<number, (response: Command | undefined) => void>()
  #opaque = 0

  /** `address` is `host:port`, or a port on loopback. */
  static async connect(
    address: string | number,
    options: RemotingClientOptions = {},
  ): Promise<RemotingClient> {
    const text = typeof address === 'number' ? `127.0.0.1:${address}` : address
    // RocketMQ writes an IPv6 address without brackets.
    const colon = text.lastIndexOf(':')
    const place = { host: plainHost(text.slice(0, colon)), port: Number(text.slice(colon + 1)) }
    const socket = options.tls === undefined ? connect(place) : connectTls({ ...place, ...options.tls })
    socket.setTimeout(CONNECT_MS, () => socket.destroy(new Error('the connection timed out')))
    await once(socket, options.tls === undefined ? 'connect' : 'secureConnect')
    socket.setTimeout(0).removeAllListeners('timeout')
    return new RemotingClient(socket.setNoDelay(), options)
  }

  private constructor(socket: Socket, options: RemotingClientOptions) {
    this.socket = socket
    this.#options = options
    this.closed = new Promise((resolve) => socket.once('close', () => resolve()))
    socket.once('close', () => {
      for (const settle of this.#waiting.values()) settle(undefined)
    })
    const reader = new FrameReader((command) => {
      if ((command.flag & RESPONSE_FLAG) !== 0) return this.#waiting.get(command.opaque)?.(command)
      this.received.push(command)
      const reply = this.onRequest(command)
      if (reply !== undefined)
        socket.write(encodeFrame(reply, command.opaque, RESPONSE_FLAG, command.encoding))
    })
    socket.on('error', () => socket.destroy())
    socket.on('data', (chunk: Buffer) => {
      try {
        reader.push(chunk)
      } catch (error) {
        if (!(error instanceof BytesError)) throw error
        socket.destroy()
      }
    })
  }

  /** Rejects if the connection closes first, which a malformed frame also causes. */
  request(request: Request): Promise<Command> {
    const opaque = this.#write(request, 0)
    return new Promise<Command>((resolve, reject) => {
      const settle = (response: Command | undefined): void =>
        response === undefined ? reject(new Error('the connection closed')) : resolve(response)
      if (this.socket.destroyed) settle(undefined)
      else this.#waiting.set(opaque, settle)
    }).finally(() => this.#waiting.delete(opaque))
  }

  oneWay(request: Request): void {
    this.#write(request, ONE_WAY_FLAG)
  }

  close(): void {
    this.socket.destroy()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  #write(request: Request, flag: number): number {
    const { user, encoding = 'json' } = this.#options
    const fields = { ...commandOf(request).fields }
    if (user !== undefined) {
      fields['AccessKey'] = user.accessKey
      const values = Object.keys(fields)
        .sort()
        .map((name) => fields[name])
      fields['Signature'] = createHmac('sha1', user.secretKey)
        .update(values.join(''))
        .update(bodyOf(request))
        .digest('base64')
    }
    this.socket.write(encodeFrame({ ...request, fields }, ++this.#opaque, flag, encoding))
    return this.#opaque
  }
}
