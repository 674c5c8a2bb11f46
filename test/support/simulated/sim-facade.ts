/** The facade of a group of one member, on the broker of `sim-broker.ts`: calls are bytes in and bytes out. */
import type { Clock } from '../../../src/base/ports.ts'
import type { Broker } from '../../../src/broker/broker.ts'
import { CONFIG_DEFAULTS } from '../../../src/config/config.ts'
import type { Proxy } from '../../../src/frontends/grpc/proxy.ts'
import type { LeaderContext } from '../../../src/messaging/leader-context.ts'
import type { Messaging, MessagingOptions } from '../../../src/messaging/service.ts'
import type { BidiStream, CallContext, Method } from '../../../src/rpc/service.ts'
import { grpcMember } from './grpc-member.ts'
import { QuietLogger } from './manual-clock.ts'
import type { SimBroker } from './sim-broker.ts'

export class SimFacade {
  readonly messaging: Messaging
  readonly proxy: Proxy
  readonly logger = new QuietLogger()
  readonly #sim: SimBroker
  readonly #methods: Map<string, Method>

  constructor(sim: SimBroker, options: Partial<MessagingOptions> = {}) {
    this.#sim = sim
    const { messaging, proxy } = grpcMember({
      context: leaderContextOf(sim),
      logger: this.logger,
      ...options,
    })
    this.messaging = messaging
    this.proxy = proxy
    this.#methods = new Map(this.proxy.methods.map((method) => [method.path, method]))
  }

  /** Serves these too. */
  add(methods: Iterable<Method>): void {
    for (const method of methods) this.#methods.set(method.path, method)
  }

  /** The response messages of a call that waits for `waitMs` at most. Throws `GrpcFailure`. */
  async call(
    path: string,
    request: Uint8Array,
    clientId = 'client',
    waitMs = 1_000,
  ): Promise<readonly Uint8Array[]> {
    const method = this.#methods.get(path)
    const context = this.#context(clientId, waitMs)
    if (method?.type === 'unary') return [await method.handle(context, Buffer.from(request))]
    if (method?.type !== 'serverStream') throw new Error(`${path} is not called like this`)
    const { items, onDelivered } = await method.handle(context, Buffer.from(request))
    onDelivered?.()
    return items
  }

  /** Serves a two-way stream until it ends. Throws `GrpcFailure`. */
  async stream(path: string, stream: BidiStream, clientId = 'client'): Promise<void> {
    const method = this.#methods.get(path)
    if (method?.type !== 'bidi') throw new Error(`${path} is no two-way stream`)
    await method.handle(this.#context(clientId, Number.POSITIVE_INFINITY), stream)
  }

  #context(clientId: string, waitMs: number): CallContext {
    const entries = new Map([['x-mq-client-id', clientId]])
    return {
      metadata: (name) => entries.get(name),
      peer: '127.0.0.1:1',
      localAddress: '127.0.0.1:8081',
      deadlineMono: this.#sim.clock.mono() + waitMs,
      signal: new AbortController().signal,
    }
  }
}

export function leaderContextOf({ broker, clock }: { broker: Broker; clock: Clock }): LeaderContext {
  return {
    operations: broker.operations,
    offsets: broker.queueReads,
    deadLetters: broker.deadLetters,
    deliveryMask: broker.deliveryMask,
    lite: broker.lite,
    watchers: broker.receivers.watchers,
    view: broker.machine,
    clock,
    now: () => broker.storeTime(),
    storeHost: '127.0.0.1:8081',
    brokerName: 'group',
    delayMsMax: CONFIG_DEFAULTS.messages.delayMsMax,
    checkAfterMs: CONFIG_DEFAULTS.transactions.checkAfterMs,
    createTopic: null,
  }
}
