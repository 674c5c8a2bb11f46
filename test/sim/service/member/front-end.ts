/** The gRPC front end of a simulated member: the production proxy, routing and peer calls, on simulated connections. */
import type { NodeId } from '../../../../src/base/brand.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Signal } from '../../../../src/base/signal.ts'
import { CallClient } from '../../../../src/dledger/peers/call-client.ts'
import { CallServer } from '../../../../src/dledger/peers/call-server.ts'
import type { Proxy } from '../../../../src/frontends/grpc/proxy.ts'
import type { Messaging } from '../../../../src/messaging/service.ts'
import { Calls } from '../../../../src/routing/calls/calls.ts'
import { GroupCluster } from '../../../../src/routing/group-cluster.ts'
import { grpcMember } from '../../../support/simulated/grpc-member.ts'
import { leaderContextOf } from '../../../support/simulated/sim-facade.ts'
import type { Cluster } from './cluster.ts'
import type { ServiceMember } from './member.ts'

const GROUP = 'group'
const CALL_TIMEOUT_MS = 15_000
/** A call connection sometimes stalls for up to this long, as it does while its reader collects garbage. */
const STALL_US_MAX = 40_000

export interface FrontEndEnvironment {
  readonly cluster: Cluster
  readonly prng: Prng
  /** The front ends of the running members. */
  readonly frontEnds: Map<NodeId, FrontEnd>
}

/** Lives as long as its member's process. */
export class FrontEnd {
  /** False once clients have been told to connect elsewhere. */
  isListening = true
  readonly #world: FrontEndEnvironment
  readonly #member: ServiceMember
  readonly #context: ReturnType<typeof leaderContextOf>
  readonly #messaging: Messaging
  readonly #proxy: Proxy
  readonly #registry: Calls['registry']
  readonly #outgoing = new Map<FrontEnd, CallClient>()
  readonly #calls = new Set<Promise<unknown>>()
  readonly #onExit: (() => void)[] = []

  constructor(world: FrontEndEnvironment, member: ServiceMember) {
    this.#world = world
    this.#member = member
    this.#context = leaderContextOf(member.service)
    const transport = {
      call: (to, ...call) =>
        this.#clientOf(to)?.call(...call) ?? Promise.reject(new BrokerError('NO_LEADER', 'not connected')),
      abandonCalls: (to, kind, reason) => this.#clientOf(to)?.abandon(kind, reason),
    }
    const { boundary } = member.server
    const calls = new Calls({
      ownGroup: GROUP,
      ownId: member.id,
      transport,
      boundary,
      clock: this.#context.clock,
    })
    const cluster = new GroupCluster(member.id, member.server, calls)
    calls.attach({ own: cluster, budget: { during: (_, work) => work() } })
    this.#registry = calls.registry
    member.onLeadership = () => cluster.changed()
    cluster.changed()
    const logger = world.cluster.loggerOf(member.id)
    const { messaging, proxy } = grpcMember({ leadership: cluster, calls, context: this.#context, logger })
    this.#messaging = messaging
    this.#proxy = proxy
  }

  /** Returns the response messages, or none if `signal` has aborted. */
  async call(
    name: string,
    request: Uint8Array,
    signal: Signal,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<readonly Uint8Array[]> {
    const method = this.#proxy.methods.find(({ path }) => path.endsWith(`/${name}`))
    const context = {
      metadata: (key: string) => (key === 'x-mq-client-id' ? 'client' : headers[key]),
      deadlineMono: this.#context.clock.mono() + CALL_TIMEOUT_MS,
      signal,
    }
    const call = method.handle(context, request)
    this.#calls.add(call)
    const reply = await call.finally(() => this.#calls.delete(call))
    if (method.type === 'unary') return [reply]
    if (signal.aborted) {
      reply.onLost?.(0)
      return []
    }
    reply.onDelivered?.()
    return reply.items
  }

  /** A planned stop, in the order of `Member.close`. */
  async stop(): Promise<void> {
    const { server, service, id } = this.#member
    server.requests.stopping()
    await server.handOver(new AbortController().signal)
    this.isListening = false
    this.#messaging.endPolls()
    await Promise.all(this.#calls)
    await this.#messaging.close()
    await service.broker.close()
    this.#world.frontEnds.delete(id)
    for (const end of this.#onExit) end()
    this.#member.stop(false)
  }

  #clientOf(id: NodeId): CallClient | undefined {
    const peer = this.#world.frontEnds.get(id)
    if (peer !== undefined && !this.#outgoing.has(peer)) this.#outgoing.set(peer, this.#connect(peer))
    return this.#outgoing.get(peer)
  }

  #connect(peer: FrontEnd): CallClient {
    const [toPeer, fromPeer] = [this.#newLine(), this.#newLine()]
    const connection = (line, reader) => ({
      send: (kind: number, chunks: readonly Uint8Array[]) => {
        const body = Buffer.concat(chunks)
        line(() => reader().frame(kind, body))
        return true
      },
    })
    const client = new CallClient(
      connection(toPeer, () => server),
      this.#context.clock,
    )
    const server = new CallServer(
      this.#member.id,
      connection(fromPeer, () => client),
      { onCall: (id, ...call) => peer.#registry.answer({ group: GROUP, id }, ...call) },
    )
    const closed = new BrokerError('NO_LEADER', 'the connection ended', { outcome: 'unknown' })
    this.#onExit.push(() => toPeer(() => server.ended()))
    peer.#onExit.push(() => fromPeer(() => client.ended(closed)))
    return client
  }

  /** One direction of a connection: runs each arrival after a latency, in order. */
  #newLine(): (arrive: () => void) => void {
    const { cluster, prng } = this.#world
    let lastArrival = 0
    return (arrive) => {
      const latencyUs = prng.below(prng.chance(0.1) ? STALL_US_MAX : cluster.settings.linkUs, 50)
      lastArrival = Math.max(lastArrival, cluster.scheduler.now + latencyUs)
      cluster.scheduler.at(lastArrival, arrive)
    }
  }
}
