/** A minimal classic client: it sends requests over one connection and collects the server's requests. */
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { connect as connectTls, type ConnectionOptions } from 'node:tls'
import {
  bodyOf,
  type Command,
  commandOf,
  type HeaderEncoding,
  ONE_WAY_FLAG,
  type Reply,
  type Request,
  RESPONSE_FLAG,
} from '../../src/remoting/codec/command.ts'
import { encodeFrame } from '../../src/remoting/codec/frame.ts'
import { FrameReader } from '../../src/remoting/server/frame-reader.ts'

export interface RemotingClientOptions {
  readonly encoding?: HeaderEncoding
  readonly user?: { readonly accessKey: string; readonly secretKey: string }
  readonly tls?: ConnectionOptions
}

export class RemotingClient implements Disposable {
  readonly socket: Socket
  readonly closed: Promise<void>
  /** The server's requests, in order. */
  readonly received: Command[] = []
  /** Answers the server's requests. */
  onRequest: (command: Command) => Reply | undefined = () => undefined
  readonly #options: RemotingClientOptions
  readonly #waiting = new Map<number, (response: Command) => void>()
  #opaque = 0

  /** `address` is `host:port`, or a port on loopback. */
  static async connect(
    address: string | number,
    options: RemotingClientOptions = {},
  ): Promise<RemotingClient> {
    const [host, port] = typeof address === 'number' ? ['127.0.0.1', address] : address.split(':')
    const place = { host, port: Number(port) }
    const socket = options.tls === undefined ? connect(place) : connectTls({ ...place, ...options.tls })
    await once(socket, options.tls === undefined ? 'connect' : 'secureConnect')
    return new RemotingClient(socket.setNoDelay(), options)
  }

  private constructor(socket: Socket, options: RemotingClientOptions) {
    this.socket = socket
    this.#options = options
    this.closed = new Promise((resolve) => socket.once('close', () => resolve()))
    const reader = new FrameReader((command) => {
      if ((command.flag & RESPONSE_FLAG) !== 0) return this.#waiting.get(command.opaque)?.(command)
      this.received.push(command)
      const reply = this.onRequest(command)
      if (reply !== undefined)
        socket.write(encodeFrame(reply, command.opaque, RESPONSE_FLAG, command.encoding))
    })
    socket.on('data', (chunk: Buffer) => reader.push(chunk)).on('error', () => socket.destroy())
  }

  /** Rejects if the connection closes first. */
  request(request: Request): Promise<Command> {
    const opaque = this.#write(request, 0)
    return new Promise<Command>((resolve, reject) => {
      this.#waiting.set(opaque, resolve)
      void this.closed.then(() => reject(new Error('the connection closed')))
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
