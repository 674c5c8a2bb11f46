/** The consumer handlers over a simulated broker. Several front ends stand for the members of its group. */
import { type NodeId, nodeId } from '../../../../src/base/brand.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import type {
  Command,
  Connection,
  EntryCall,
  Handler,
  Members,
  Reply,
  Request,
} from '../../../../src/frontends/classic/api.ts'
import { commandOf } from '../../../../src/frontends/classic/codec/command.ts'
import { encodeFastjson } from '../../../../src/frontends/classic/codec/fastjson.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { consumerFeature } from '../../../../src/frontends/classic/consumer/consumers.ts'
import type { ConsumerContext } from '../../../../src/frontends/classic/consumer/context.ts'
import { outcomeOf } from '../../../../src/frontends/classic/server/status.ts'
import { ClassicClients } from '../../../../src/frontends/classic/session/classic-clients.ts'
import { addressBytes } from '../../../../src/messaging/classic/message/address.ts'
import type { TopicRoute } from '../../../../src/routing/groups/api.ts'
import { type ClassicPair, classicPair } from '../../../support/simulated/classic-member.ts'
import { requestKey, SimBroker, type SimBrokerOptions } from '../../../support/simulated/sim-broker.ts'
import { AuditLog } from '../../../../src/auth/audit-log.ts'

export class FakeConnection implements Connection {
  readonly id = 0
  readonly peer = { host: '127.0.0.1', port: 5000 }
  readonly listener = 'main'
  readonly received: Request[] = []
  readonly member: number
  isClosed = false
  readonly #listeners: (() => void)[] = []

  constructor(member = 1) {
    this.member = member
  }

  send(request: Request): boolean {
    this.received.push(request)
    return true
  }

  /** Echoes the body and the fields. */
  request(request: Request): Promise<Command> {
    return Promise.resolve(commandOf({ ...request, code: 0, remark: 'echo' }))
  }

  onClose(listener: () => void): void {
    this.#listeners.push(listener)
  }

  close(): void {
    this.isClosed = true
    for (const listener of this.#listeners) listener()
  }
}

interface FrontEnd {
  readonly clients: ClassicClients
  readonly handlers: readonly Handler[]
  restartLostPulls(): void
  stop(): void
}

/** Member 1 leads. Topic `t` has one queue. */
export class ConsumerHarness {
  readonly sim: SimBroker
  readonly audit: AuditLog
  /** What the cluster reports for every topic, once the broker group has joined one. */
  route: TopicRoute | undefined
  readonly readCounts = new Map<string, number>()
  readonly #frontEnds = new Map<NodeId, FrontEnd>()
  /** Operations enter at a follower, so each test also covers their layouts. */
  readonly #pair: ClassicPair
  readonly #stableAddressKind: ConsumerContext['stableAddressKind']

  private constructor(sim: SimBroker, stableAddressKind: ConsumerContext['stableAddressKind']) {
    this.sim = sim
    this.audit = new AuditLog(sim.clock, sim.logger)
    this.#stableAddressKind = stableAddressKind
    this.#pair = classicPair(sim, {
      storeAddress: () => addressBytes('127.0.0.1', 10_911),
      delayLevelsMs: [100, 200, 300, 400],
    })
    for (const id of [1, 2]) this.#frontEnds.set(nodeId(id), this.#frontEnd(nodeId(id)))
    this.#pair.handlers.add(this.member(1).handlers)
  }

  static async start(
    stableAddressKind?: ConsumerContext['stableAddressKind'],
    options?: SimBrokerOptions,
  ): Promise<ConsumerHarness> {
    const sim = await SimBroker.start(options)
    await sim.finish(sim.admin.createTopic('t', 0, 1))
    return new ConsumerHarness(sim, stableAddressKind)
  }

  member(id: number): FrontEnd {
    const frontEnd = this.#frontEnds.get(nodeId(id))
    if (frontEnd === undefined) throw new BrokerError('CLOSED', 'the member is down')
    return frontEnd
  }

  kill(id: number): void {
    this.member(id).stop()
    this.#frontEnds.delete(nodeId(id))
  }

  /** Sends a request and lets time pass until it is answered. */
  ask(request: Request, connection = new FakeConnection()): Promise<Command> {
    return this.sim.finish(this.begin(request, connection))
  }

  async begin(request: Request, connection = new FakeConnection()): Promise<Command> {
    const { handlers } = this.member(connection.member)
    if (this.#pair.handlers.service.has(request.code)) return this.#pair.follower.ask(request, { connection })
    const entry = handlers.find(({ code, at }) => code === request.code && at === 'entry')
    return commandOf(await this.#run(entry ?? this.#handler(1, 'leader', request), request, connection))
  }

  heartbeat(
    connection: FakeConnection,
    clientID: string,
    consumer: object = {},
    sub: object = {},
  ): Promise<Command> {
    const data = {
      groupName: 'g',
      consumeType: 'CONSUME_PASSIVELY',
      messageModel: 'CLUSTERING',
      subscriptionDataSet: [{ topic: 't', subString: '*', subVersion: 1, ...sub }],
      ...consumer,
    }
    const body = encodeFastjson({ clientID, consumerDataSet: [data] })
    return this.ask({ code: RequestCode.HEART_BEAT, body }, connection)
  }

  #handler(member: number, kind: Handler['at'], request: Request): Handler {
    const handler = this.member(member).handlers.find(({ code, at }) => code === request.code && at === kind)
    if (handler === undefined) throw new Error(`code ${request.code} has no ${kind} handler`)
    return handler
  }

  async #run(handler: Handler, request: Request, connection = new FakeConnection()): Promise<Reply> {
    if (handler.at === 'service') throw new Error('a service handler needs the messaging service')
    const { clock } = this.sim
    const command = commandOf(request)
    const untilMono =
      clock.mono() + (('timeoutMs' in handler ? handler.timeoutMs?.(command) : undefined) ?? 3_000)
    const call: EntryCall & { readonly from: NodeId } = {
      from: nodeId(1),
      connection,
      peer: connection.peer,
      listener: 'main',
      requestKey: requestKey(),
      principal: undefined,
      isConfined: false,
      may: () => true,
      require: () => undefined,
      remainingMs: () => untilMono - clock.mono(),
      signal: new AbortController().signal,
      toLeader: (next) => this.#run(this.#handler(1, 'leader', next), next),
    }
    try {
      return await handler.handle(call, command)
    } catch (error) {
      const outcome = outcomeOf(error)
      if (outcome instanceof BrokerError) throw error
      return outcome
    }
  }

  #frontEnd(ownId: NodeId): FrontEnd {
    const { broker, clock, logger } = this.sim
    const members: Members = {
      ownId,
      toMember: (id, request) => this.#run(this.#handler(id, 'member', request), request),
      toLeader: (request) => this.#run(this.#handler(1, 'leader', request), request),
      toMembers: async (request) => {
        const replies = new Map<NodeId, Reply>()
        for (const id of this.#frontEnds.keys()) replies.set(id, await members.toMember(id, request))
        return replies
      },
    }
    const clients = new ClassicClients({ members, clock })
    const feature = consumerFeature({
      audit: this.audit,
      broker,
      clients,
      members,
      messaging: this.#pair.follower.messaging,
      cluster: 'c',
      brokerName: 'a',
      readCounts: async (group) => this.readCounts.get(group),
      routes: { cached: () => this.route, lookUp: async () => this.route, onChange: () => () => undefined },
      stableAddressKind: this.#stableAddressKind,
      clock,
      logger,
    })
    feature.start()
    return { ...feature, clients, handlers: [...clients.handlers(), ...feature.handlers] }
  }
}
