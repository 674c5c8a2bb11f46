/** The few calls of `dledger.v1.Admin` that benches and runs with faults need. */
import { join } from 'node:path'
import { Client, Metadata } from '@grpc/grpc-js'
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader'
import { channelSecurity, type Credentials, signatureHeaders } from '../src/rpc/client-security.ts'
import { projectFolder } from './children.ts'
import { securityOf } from './client-security.ts'

const CALL_MS_MAX = 2_000
const TOPIC_MS_MAX = 15_000
/** The gRPC status. */
const NOT_FOUND = 5

/** What a bench looks at of a member's state. */
export interface MemberStatus {
  readonly id: number
  readonly role: string
  readonly leaderId: number
  readonly term: number
  readonly lastIndex: number
  readonly commitIndex: number
  readonly appliedIndex: number
  /** Where its log ends. */
  readonly logBytes: number
}

const definitions = loadSync('dledger/v1/admin.proto', {
  includeDirs: [join(projectFolder(), 'proto')],
  longs: Number,
  enums: String,
  defaults: true,
})
const service = definitions['dledger.v1.Admin'] as ServiceDefinition

const clients = new Map<string, Admin>()

/** The client for one address; there is one for each. */
export function adminOf(address: string): Admin {
  const known = clients.get(address) ?? new Admin(address)
  clients.set(address, known)
  return known
}

export class Admin {
  private readonly client: Client
  private readonly credentials: Credentials | undefined

  constructor(address: string) {
    const { credentials, tls } = securityOf(address)
    const channel = channelSecurity(address, tls)
    this.credentials = credentials
    this.client = new Client(address, channel.credentials, {
      ...channel.options,
      'grpc.initial_reconnect_backoff_ms': 50,
      'grpc.max_reconnect_backoff_ms': 200,
    })
  }

  /** `undefined` when the member does not answer. */
  async describeMember(): Promise<MemberStatus | undefined> {
    try {
      return (await this.call('DescribeMember', {}, CALL_MS_MAX)) as MemberStatus
    } catch {
      return undefined
    }
  }

  /** Whether the member knows the topic. Rejects when it does not answer. */
  async hasTopic(name: string): Promise<boolean> {
    try {
      await this.call('DescribeTopic', { name }, CALL_MS_MAX)
      return true
    } catch (error) {
      if ((error as { code?: number }).code === NOT_FOUND) return false
      throw error
    }
  }

  /** `messageType` as in apache.rocketmq.v2; 0 is NORMAL. 0 queues: as many as a topic has unless said otherwise. */
  async createTopic(name: string, messageType = 0, queueCount = 0): Promise<void> {
    await this.call('CreateTopic', { name, messageType, queueCount }, TOPIC_MS_MAX)
  }

  /** Creates a NORMAL topic on the named broker groups only. */
  async createTopicOn(name: string, brokerGroups: readonly string[]): Promise<void> {
    await this.call('CreateTopic', { name, brokerGroups }, TOPIC_MS_MAX)
  }

  /** How many messages the topic has ever stored, in all broker groups unless some are named. */
  async storedMessages(name: string, brokerGroups: readonly string[] = []): Promise<number> {
    const topic = await this.call('DescribeTopic', { name, brokerGroups }, TOPIC_MS_MAX)
    const { queues } = topic as { readonly queues: readonly { readonly nextOffset: number }[] }
    return queues.reduce((sum, { nextOffset }) => sum + nextOffset, 0)
  }

  private call(method: string, request: object, msMax: number): Promise<unknown> {
    const definition = service[method]
    if (definition === undefined) throw new Error(`dledger.v1.Admin has no ${method}`)
    const metadata = new Metadata()
    const signature = this.credentials && signatureHeaders(this.credentials, Date.now())
    for (const [name, value] of Object.entries(signature ?? {})) metadata.set(name, value)
    return new Promise((resolve, reject) => {
      this.client.makeUnaryRequest(
        definition.path,
        definition.requestSerialize,
        definition.responseDeserialize,
        request,
        metadata,
        { deadline: Date.now() + msMax },
        (error, answer) => (error === null ? resolve(answer) : reject(error)),
      )
    })
  }
}
