/** Every call of every service by its name, on grpc-js, as a program that only has the definition files makes it. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { Client, type ClientDuplexStream, credentials, Metadata, type ServiceError } from '@grpc/grpc-js'
import { loadSync, type MethodDefinition } from '@grpc/proto-loader'
import { type Credentials, signatureHeaders } from '../../../../src/rpc/client-security.ts'

/** A decoded message: what a call answers depends on its name alone, and tests read what they know is there. */
// oxlint-disable-next-line typescript/no-explicit-any
export type Answer = any

const PROTO = join(import.meta.dirname, '..', '..', '..', '..', 'proto')
const FOLDERS = ['apache/rocketmq/v2', 'dledger/v1']
const FILES = FOLDERS.flatMap((folder) =>
  readdirSync(join(PROTO, folder))
    .filter((name) => name.endsWith('.proto'))
    .map((name) => `${folder}/${name}`),
)
const OK = 20_000

type Call = MethodDefinition<object, object>

/** Each call by `package.Service/Name`. */
export const CALLS: ReadonlyMap<string, Call> = new Map(
  Object.values(loadSync(FILES, { includeDirs: [PROTO], longs: Number, defaults: true, oneofs: true }))
    .filter((definition) => !('format' in definition))
    .flatMap((service) => Object.values(service as Record<string, Call>))
    .map((call) => [call.path.slice(1), call]),
)

/** Calls of one node by one client, and which of them were made. */
export class Caller {
  readonly made: Set<string>
  readonly clientId: string
  readonly #client: Client
  readonly #user: Credentials | undefined
  readonly #others: Caller[] = []

  constructor(endpoint: string, clientId: string, made = new Set<string>(), user?: Credentials) {
    this.#user = user
    this.made = made
    this.clientId = clientId
    this.#client = new Client(endpoint, credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1 })
  }

  /** One answer. A status in it that is not OK is an error. */
  async ask(name: string, request: object, timeoutMs = 15_000): Promise<Answer> {
    const answer = await this.askAnyway(name, request, timeoutMs)
    refuseOther(name, answer)
    return answer
  }

  /** One answer, whatever the status in it says. */
  askAnyway(name: string, request: object, timeoutMs = 15_000): Promise<Answer> {
    const { path, requestSerialize, responseDeserialize } = this.#call(name)
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        this.#metadata(),
        { deadline: Date.now() + timeoutMs },
        (error: ServiceError | null, answer?: object) => {
          if (error === null) resolve(answer)
          else reject(new Error(`${name}: ${error.code} ${error.details}`, { cause: error }))
        },
      )
    })
  }

  /** All messages of a stream of answers. */
  async collect(name: string, request: object, timeoutMs = 15_000): Promise<readonly Answer[]> {
    const { path, requestSerialize, responseDeserialize } = this.#call(name)
    const stream = this.#client.makeServerStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
      this.#metadata(),
      { deadline: Date.now() + timeoutMs },
    )
    const items: Answer[] = []
    for await (const item of stream) items.push(item)
    return items
  }

  /** A stream in both directions. */
  open(name: string): ClientDuplexStream<object, Answer> {
    const { path, requestSerialize, responseDeserialize } = this.#call(name)
    return this.#client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, this.#metadata())
  }

  /** The same client at another address. */
  at(endpoint: string): Caller {
    const other = new Caller(endpoint, this.clientId, this.made, this.#user)
    this.#others.push(other)
    return other
  }

  close(): void {
    for (const other of this.#others) other.close()
    this.#client.close()
  }

  #call(name: string): Call {
    const call = CALLS.get(name)
    if (call === undefined) throw new Error(`there is no call ${name}`)
    this.made.add(name)
    return call
  }

  #metadata(): Metadata {
    const metadata = Metadata.fromHttp2Headers(this.#user ? signatureHeaders(this.#user, Date.now()) : {})
    metadata.set('x-mq-client-id', this.clientId)
    metadata.set('x-mq-language', 'JAVA')
    metadata.set('x-mq-client-version', '5.2.1')
    return metadata
  }
}

function refuseOther(name: string, answer: Answer): void {
  const { status } = answer as { readonly status?: { readonly code: number; readonly message: string } }
  if (typeof status?.code === 'number' && status.code !== OK) {
    throw new Error(`${name}: ${status.code} ${status.message}`)
  }
}
