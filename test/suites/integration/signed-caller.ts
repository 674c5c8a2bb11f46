/** Any method of a member on grpc-js, with given credentials, reduced to its responses and how it ended. */
import { Client, credentials, Metadata, type ServiceError } from '@grpc/grpc-js'
import { type Credentials, signatureHeaders } from '../../../src/rpc/client-security.ts'
import { DEFINITIONS } from '../../auth/support/methods.ts'
import type { Answer } from './calls/caller.ts'

const GRPC_REFUSALS: Readonly<Record<number, string>> = {
  7: 'PERMISSION_DENIED',
  14: 'UNAVAILABLE',
  16: 'UNAUTHENTICATED',
}

export interface Outcome {
  /** `ok`, `status N` from a RocketMQ response, a refusing gRPC status, or the `dledger-code` of another error. */
  readonly result: string
  readonly message: string
  readonly responses: readonly Answer[]
}

export interface OpenCall {
  readonly responses: readonly Answer[]
  readonly ended: Promise<Outcome>
  write(request: object): void
  end(): void
  cancel(): void
}

export class SignedCaller {
  readonly #client: Client

  /** With `tls`, the member's own certificate is accepted unverified. */
  constructor(endpoint: string, tls = false) {
    const channel = tls
      ? credentials.createSsl(null, null, null, { rejectUnauthorized: false })
      : credentials.createInsecure()
    this.#client = new Client(endpoint, channel, {
      'grpc.use_local_subchannel_pool': 1,
      'grpc.max_reconnect_backoff_ms': 200,
      ...(tls && { 'grpc.ssl_target_name_override': 'localhost' }),
    })
  }

  /** `user`: who signs, or the literal `authorization` header. */
  call(path: string, request: object, user?: Credentials | string): Promise<Outcome> {
    const call = this.open(path, user)
    call.write(request)
    call.end()
    return call.ended
  }

  /** On the wire, every kind of call is a bidirectional stream. */
  open(path: string, user?: Credentials | string): OpenCall {
    const definition = DEFINITIONS.get(path)
    if (definition === undefined) throw new Error(`there is no method ${path}`)
    const headers =
      typeof user === 'string' ? { authorization: user } : user && signatureHeaders(user, Date.now())
    const metadata = Metadata.fromHttp2Headers({ 'x-mq-client-id': 'access-test', ...headers })
    const { requestSerialize, responseDeserialize } = definition
    const options = { deadline: Date.now() + 60_000 }
    const stream = this.#client.makeBidiStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      metadata,
      options,
    )
    const responses: Answer[] = []
    stream.on('data', (response: Answer) => responses.push(response))
    const ended = new Promise<Outcome>((resolve) => {
      stream.on('error', (error: ServiceError) => {
        const result =
          GRPC_REFUSALS[error.code] ?? String(error.metadata.get('dledger-code')[0] ?? error.code)
        resolve({ result, message: error.details, responses })
      })
      stream.on('end', () => {
        const failed = responses.find(
          ({ status }) => typeof status?.code === 'number' && status.code !== 20_000,
        )?.status
        resolve({
          result: failed ? `status ${failed.code}` : 'ok',
          message: failed?.message ?? '',
          responses,
        })
      })
    })
    return {
      responses,
      ended,
      write: (request) => void stream.write(request),
      end: () => void stream.end(),
      cancel: () => stream.cancel(),
    }
  }

  close(): void {
    this.#client.close()
  }
}
