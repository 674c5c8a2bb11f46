/** A server on a free port, clients for it, and promises that tests open by hand. */
import { connect, type Socket } from 'node:net'
import { ChannelCredentials, Client, type ClientOptions } from '@grpc/grpc-js'
import type { Logger } from '../../../src/base/ports.ts'
import { ByteBudget } from '../../../src/rpc/limits/byte-budget.ts'
import { type RpcServer, type RpcServerOptions, startRpcServer } from '../../../src/rpc/transport/server.ts'
import type { Method } from '../../../src/rpc/service.ts'
import { steppedClock as clock, until } from '../../support/simulated/stepped-clock.ts'

export { clock, until }

export interface LogLine {
  readonly level: string
  readonly facts: Readonly<Record<string, unknown>>
  readonly phrase: string
}

/** A logger that keeps its lines. */
export function keepingLogger(): Logger & { readonly lines: LogLine[] } {
  const lines: LogLine[] = []
  const at = (level: string) => (facts: Readonly<Record<string, unknown>>, phrase: string) => {
    lines.push({ level, facts, phrase })
  }
  const logger = {
    lines,
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    child: (): Logger => logger,
  }
  return logger
}

/** A byte budget on the stepped clock. */
export function budgetOf(limitBytes: number): ByteBudget {
  return new ByteBudget(limitBytes, clock, keepingLogger())
}

/** A server on a free port of the loopback. */
export function serve(
  methods: readonly Method[],
  options: Partial<RpcServerOptions> = {},
): Promise<RpcServer> {
  return startRpcServer({ host: '127.0.0.1', port: 0, methods, clock, logger: keepingLogger(), ...options })
}

const own: ClientOptions = {
  'grpc.use_local_subchannel_pool': 1,
  'grpc.max_receive_message_length': -1,
  'grpc.enable_retries': 0,
}

/** A grpc-js client without types: bytes in, bytes out. */
export function grpcClient(port: number, credentials = ChannelCredentials.createInsecure()): Client {
  // grpc-js would send the IP address as the TLS server name, which RFC 6066 forbids.
  return new Client(`127.0.0.1:${port}`, credentials, {
    ...own,
    'grpc.ssl_target_name_override': 'localhost',
  })
}

export const same = (bytes: Buffer): Buffer => bytes

/** A unary call. Rejects with the error of grpc-js. */
export function unary(
  client: Client,
  path: string,
  request: Buffer,
  timeoutMs = 60_000,
): Promise<Buffer | undefined> {
  return new Promise((resolve, reject) => {
    const deadline = Date.now() + timeoutMs
    client.makeUnaryRequest(path, same, same, request, { deadline }, (error, response) => {
      if (error === null) resolve(response)
      else reject(error)
    })
  })
}

/** A promise with its ends. */
export class Gate<T = void> {
  readonly promise: Promise<T>
  open: (value: T) => void = () => undefined

  constructor() {
    this.promise = new Promise((resolve) => {
      this.open = resolve
    })
  }
}

/** A plain socket to the server, and everything that it gets until it closes. */
export async function plainSocket(port: number): Promise<{ socket: Socket; closed: Promise<Buffer> }> {
  const socket = connect(port, '127.0.0.1')
  const got: Buffer[] = []
  socket.on('data', (chunk: Buffer) => got.push(chunk))
  socket.on('error', () => undefined)
  const closed = new Promise<Buffer>((resolve) => socket.on('close', () => resolve(Buffer.concat(got))))
  await new Promise((resolve) => socket.once('connect', resolve))
  return { socket, closed }
}
