/** The guarded proxy of a follower in front of a simulated broker: every leader call crosses the wire. */
import { AccessControl } from '../../../../src/auth/access-control.ts'
import { AuditLog } from '../../../../src/auth/audit-log.ts'
import { guard } from '../../../../src/auth/guard.ts'
import type { Action, PolicyEntry, User } from '../../../../src/base/access/access.ts'
import { messagingRules } from '../../../../src/frontends/grpc/access/messaging-rules.ts'
import type { Proxy } from '../../../../src/frontends/grpc/proxy.ts'
import { signatureHeaders } from '../../../../src/rpc/client-security.ts'
import type { CallContext, Method } from '../../../../src/rpc/service.ts'
import type { Answer } from '../../../suites/integration/calls/caller.ts'
import { grpcFollower } from '../../../support/simulated/grpc-member.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'
import { groupRequest, SimBroker } from '../../../support/simulated/sim-broker.ts'
import { callContext, v2, world } from './facade-world.ts'
import { FakeStream } from './fake-stream.ts'

const PREFIX = '/apache.rocketmq.v2.MessagingService'
const commands = v2<Answer>('TelemetryCommand')

/** Has the topics `a` and `b` and the groups `g` and `h`. All clients use the same client id. */
export class AccessWorld {
  readonly sim: SimBroker
  readonly proxy: Proxy
  readonly control: AccessControl
  isCurrent = true
  readonly #users = new Map<string, User>()
  readonly #directory = { user: (name: string) => this.#users.get(name), hasEverHadUsers: true, version: 0 }
  readonly #methods: ReadonlyMap<string, Method>

  private constructor(sim: SimBroker) {
    this.sim = sim
    const { broker, clock } = sim
    const logger = new QuietLogger()
    const { context } = world({
      operations: broker.operations,
      offsets: broker.queueReads,
      deadLetters: broker.deadLetters,
      lite: broker.lite,
      view: broker.machine,
      clock,
      now: () => broker.storeTime(),
      createTopic: (name) => sim.admin.createTopic(name, 1, 1),
    })
    this.control = new AccessControl({
      directory: this.#directory,
      isCurrent: () => this.isCurrent,
      cluster: 'cluster',
      clock,
      audit: new AuditLog(clock, logger),
      settings: { mode: 'enforce' },
    })
    this.proxy = grpcFollower({ context, logger, access: this.control }).proxy
    const guarded = guard(this.proxy.methods, messagingRules(), this.control)
    this.#methods = new Map(guarded.map((method) => [method.path, method]))
  }

  static async start(): Promise<AccessWorld> {
    const self = new AccessWorld(await SimBroker.start())
    for (const topic of ['a', 'b']) await self.topic(topic, 1)
    for (const group of ['g', 'h']) {
      await self.sim.finish(self.sim.admin.createGroup(groupRequest(group, 'earliest', 0, 3)))
    }
    return self
  }

  async topic(name: string, messageType: number): Promise<void> {
    await this.sim.finish(this.sim.admin.createTopic(name, messageType, messageType === 5 ? 0 : 1))
  }

  /** Creates or replaces a normal user. A grant reads `Sub Topic:a`. */
  user(name: string, ...grants: string[]): void {
    const entries = grants.map((grant): PolicyEntry => {
      const [action, type, resource] = grant.split(/[ :]/) as [Action, 'Topic' | 'Group', string]
      return {
        resource: { type, pattern: 'Literal', name: resource },
        actions: [action],
        sourceIps: [],
        decision: 'Allow',
      }
    })
    const secrets = { secret: `secret of ${name}`, previousSecret: undefined }
    this.#users.set(name, {
      name,
      type: 'Normal',
      isEnabled: true,
      ...secrets,
      entries,
      createdAtMs: 0,
      updatedAtMs: 0,
    })
    this.#directory.version++
  }

  /** The decoded response messages, without advancing the clock. */
  async begin(user: string, name: string, request: object): Promise<Answer[]> {
    const bytes = Buffer.isBuffer(request) ? request : v2(`${name}Request`).encode(request)
    const method = this.#methods.get(`${PREFIX}/${name}`)
    const context = this.#context(user, this.sim.clock.mono() + 30_000)
    const decode = (item: Uint8Array): Answer => v2(`${name}Response`).decode(item)
    if (method?.type === 'unary') return [decode(await method.handle(context, bytes))]
    if (method?.type !== 'serverStream') throw new Error(`${name} has no single request`)
    const { items, onDelivered } = await method.handle(context, bytes)
    onDelivered?.()
    return items.map(decode)
  }

  /** The first response message. */
  async call(user: string, name: string, request: object): Promise<Answer> {
    return (await this.sim.finish(this.begin(user, name, request)))[0]
  }

  async code(user: string, name: string, request: object): Promise<number> {
    return (await this.call(user, name, request)).status.code
  }

  /** The messages of one receive. */
  async receive(user: string, topic: string, group: string, more: object = {}): Promise<Answer[]> {
    const request = { ...receiveRequest(topic, group), ...more }
    const items = await this.sim.finish(this.begin(user, 'ReceiveMessage', request))
    return items.flatMap(({ message }) => message ?? [])
  }

  /** Opens a telemetry stream and sends settings. */
  async telemetry(user: string, settings: object): Promise<TelemetryClient> {
    const method = this.#methods.get(`${PREFIX}/Telemetry`)
    if (method?.type !== 'bidi') throw new Error('Telemetry is bidirectional')
    const stream = new FakeStream()
    const client = {
      ended: method.handle(this.#context(user, Number.POSITIVE_INFINITY), stream),
      received: () => stream.sent.map((bytes) => commands.decode(bytes)),
      announce: (next: object) => {
        stream.push(commands.encode({ settings: next }))
        return this.sim.run(100)
      },
    }
    await client.announce(settings)
    return client
  }

  #context(accessKey: string, deadlineMono: number): CallContext {
    const credentials = { accessKey, secretKey: `secret of ${accessKey}` }
    const headers = accessKey === '' ? {} : signatureHeaders(credentials, this.sim.clock.wall())
    return callContext(deadlineMono, { ...headers, 'x-mq-client-id': 'client' })
  }
}

export interface TelemetryClient {
  readonly ended: Promise<void>
  received(): Answer[]
  announce(settings: object): Promise<void>
}

export function receiveRequest(topic: string, group: string, pollSeconds = 0): object {
  return {
    group: { name: group },
    messageQueue: { topic: { name: topic } },
    batchSize: 32,
    invisibleDuration: { seconds: 600 },
    longPollingTimeout: { seconds: pollSeconds, nanos: 200_000_000 },
  }
}

export function sendRequest(topic: string, messageId: string, more: object = {}): object {
  const systemProperties = { messageId, messageType: 1, ...more }
  return { messages: [{ topic: { name: topic }, systemProperties, body: Buffer.from(messageId) }] }
}
