/** A client of `dledger.v1.Admin` for one member. It does not retry, and rejects with the errors of grpc-js. */
import { join } from 'node:path'
import { Client, Metadata, type ServiceError, status } from '@grpc/grpc-js'
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader'
import { channelSecurity, type Credentials, signatureHeaders } from '../../src/rpc/client-security.ts'
import { projectFolder } from '../processes.ts'
import { securityOf } from './security.ts'

export interface MemberStatus {
  readonly id: number
  readonly clusterId: string
  readonly role: string
  readonly term: number
  readonly leaderId: number
  readonly lastIndex: number
  readonly commitIndex: number
  readonly appliedIndex: number
  readonly formatLevel: number
  readonly formatLevelKnown: number
  readonly digests: readonly { readonly index: number; readonly digest: string }[]
  readonly peers: readonly {
    readonly id: number
    readonly connected: boolean
    readonly refusal: string
    readonly refusalCode?: { readonly code: string } | null
  }[]
  readonly problems: readonly string[]
  readonly holdsFloatingAddress?: boolean
  readonly dedupeConflicts: number
  readonly memoryBytes: number
  readonly logBytes: number
  readonly logCondition: {
    readonly inDoubt: boolean
    readonly damagedRecords: number
    readonly repairedRecords: number
    readonly openRecords: number
  }
}

export interface TopicDescription {
  readonly summary: { readonly messageCount: number }
  readonly queues: readonly {
    readonly queueId: number
    readonly nextOffset: number
    readonly brokerGroup: string
  }[]
}

export interface GroupDescription {
  readonly summary: { readonly lag: number; readonly inFlight: number }
}

const proto = loadSync('dledger/v1/admin.proto', {
  includeDirs: [join(projectFolder(), 'proto')],
  longs: Number,
  enums: String,
  defaults: true,
})
const service = proto['dledger.v1.Admin'] as ServiceDefinition

const shared = new Map<string, Admin>()

/** The shared client for an address, for callers that have no `Member`. */
export function adminOf(address: string): Admin {
  const admin = shared.get(address) ?? new Admin(address)
  shared.set(address, admin)
  return admin
}

export class Admin {
  /** The deadline of `describeMember` and `hasTopic`. Tests raise it, so that a slow member does not pass for a dead one. */
  static queryMsMax = 2_000

  /** Signs the calls. Default: the user of `securityOf`. */
  user: Credentials | undefined
  readonly #endpoint: string
  readonly #client: Client

  constructor(endpoint: string) {
    const channel = channelSecurity(endpoint, securityOf(endpoint).tls)
    this.#endpoint = endpoint
    this.#client = new Client(endpoint, channel.credentials, {
      ...channel.options,
      'grpc.initial_reconnect_backoff_ms': 50,
      'grpc.max_reconnect_backoff_ms': 100,
    })
  }

  /** `undefined` if the member does not answer in time. */
  async describeMember(msMax = Admin.queryMsMax): Promise<MemberStatus | undefined> {
    try {
      return (await this.call('DescribeMember', {}, msMax)) as MemberStatus
    } catch {
      return undefined
    }
  }

  /** 0 selects the default queue count or type. `messageType` is as in apache.rocketmq.v2. */
  async createTopic(name: string, queueCount = 0, messageType = 0): Promise<void> {
    await this.call('CreateTopic', { name, queueCount, messageType })
  }

  /** Rejects if the member does not answer. */
  async hasTopic(name: string): Promise<boolean> {
    try {
      await this.call('DescribeTopic', { name }, Admin.queryMsMax)
      return true
    } catch (error) {
      if ((error as ServiceError).code === status.NOT_FOUND) return false
      throw error
    }
  }

  /** How many messages the topic has ever stored, in all broker groups unless some are named. */
  async storedMessages(name: string, brokerGroups: readonly string[] = []): Promise<number> {
    const { queues } = await this.describeTopic(name, brokerGroups)
    return queues.reduce((sum, { nextOffset }) => sum + nextOffset, 0)
  }

  async createGroup(name: string, attemptsMax = 0): Promise<void> {
    await this.call('CreateGroup', { name, attemptsMax })
  }

  async describeTopic(name: string, brokerGroups: readonly string[] = []): Promise<TopicDescription> {
    return (await this.call('DescribeTopic', { name, brokerGroups })) as TopicDescription
  }

  async describeGroup(name: string): Promise<GroupDescription> {
    return (await this.call('DescribeGroup', { name })) as GroupDescription
  }

  call(method: string, request: object, msMax = 15_000): Promise<unknown> {
    const definition = service[method]
    if (definition === undefined) throw new Error(`dledger.v1.Admin has no ${method}`)
    const user = this.user ?? securityOf(this.#endpoint).credentials
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        definition.path,
        definition.requestSerialize,
        definition.responseDeserialize,
        request,
        Metadata.fromHttp2Headers(user ? signatureHeaders(user, Date.now()) : {}),
        { deadline: Date.now() + msMax },
        (error, answer) => (error === null ? resolve(answer) : reject(error)),
      )
    })
  }

  close(): void {
    this.#client.close()
  }
}
