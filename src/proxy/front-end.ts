/** Builds the context in which the leader side of client calls runs. */
import { assert } from '../base/assert.ts'
import type { BrokerConfig } from '../config/config.ts'
import type { Broker } from '../broker/broker.ts'
import type { LeaderContext } from './leader-context.ts'
import type { ByteBudget } from '../rpc/limits/byte-budget.ts'
import { accessPoint } from './access-point.ts'
import { addressOf } from '../routing/peer-link.ts'

export interface LeaderContextOptions {
  readonly config: BrokerConfig
  readonly broker: Broker
  readonly budget: ByteBudget
  /** The client addresses of the members, as `host:port`. */
  readonly clientAddresses: () => readonly string[]
  /** Creates a topic with default settings. Resolves when the members serve it. */
  readonly createTopic: (name: string) => Promise<unknown>
}

export function leaderContextOf(options: LeaderContextOptions): LeaderContext {
  const { config, broker, clientAddresses, createTopic } = options
  const own = config.members.find((member) => member.id === config.id)
  assert(own !== undefined, 'the configuration was checked', { id: config.id })
  return {
    operations: broker.operations,
    offsets: broker.queueReads,
    deadLetters: broker.deadLetters,
    lite: broker.lite,
    watchers: broker.receivers.watchers,
    view: broker.machine,
    budget: options.budget,
    clock: broker.clientClock,
    now: () => broker.storeTime(),
    storeHost: own.client,
    brokerName: config.group,
    delayMsMax: config.messages.delayMsMax,
    checkAfterMs: config.transactions.checkAfterMs,
    advertised: () => accessPoint(clientAddresses().map(addressOf)),
    createTopic: config.topics.autoCreate ? createTopic : null,
  }
}
