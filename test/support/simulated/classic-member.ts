/** The way of a classic request through the real messaging service of a member, without sockets. */
import type { AccessControl } from '../../../src/auth/access-control.ts'
import { broken } from '../../../src/base/assert.ts'
import { nodeId } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { NEVER_ABORTED } from '../../../src/base/signal.ts'
import { FIRST_LEVEL } from '../../../src/broker/machine/levels.ts'
import type { Command, Connection, Request } from '../../../src/frontends/classic/api.ts'
import { commandOf } from '../../../src/frontends/classic/codec/command.ts'
import { Caller } from '../../../src/frontends/classic/server/access.ts'
import { GroupRequests } from '../../../src/frontends/classic/server/group-requests.ts'
import { HandlerTable } from '../../../src/frontends/classic/server/handler-table.ts'
import { type RequestSource, ServiceCall } from '../../../src/frontends/classic/server/service-call.ts'
import type { ClassicOptions } from '../../../src/messaging/classic/context.ts'
import { addressBytes } from '../../../src/messaging/classic/message/address.ts'
import type { LeaderContext } from '../../../src/messaging/leader-context.ts'
import { Messaging, type MessagingOptions } from '../../../src/messaging/service.ts'
import type { Calls } from '../../../src/routing/calls/calls.ts'
import { ChangeSignal } from '../../../src/routing/change-signal.ts'
import type { Leadership } from '../../../src/routing/cluster.ts'
import { QuietLogger } from './manual-clock.ts'
import type { SimBroker } from './sim-broker.ts'
import { type Frame, testCalls } from './test-calls.ts'

export interface ClassicMemberOptions extends Partial<Omit<MessagingOptions, 'context' | 'calls'>> {
  readonly id: number
  readonly context: Pick<LeaderContext, 'clock'> & Partial<LeaderContext>
  readonly calls: Calls
  readonly handlers: HandlerTable
}

export const LEADER_ID = 2
const CONNECTION = { peer: { host: '10.1.2.3', port: 40_000 }, listener: 'main' } as Connection

export class ClassicMember {
  readonly messaging: Messaging
  readonly group: GroupRequests
  readonly #options: ClassicMemberOptions

  constructor(options: ClassicMemberOptions) {
    const { id, calls, handlers, access } = options
    const context = {
      brokerName: 'a',
      view: emptyView(),
      ...options.context,
    } as LeaderContext
    const leadership: Leadership = {
      leaderPlace: () => (id === LEADER_ID ? 'here' : 'elsewhere'),
      leaderChange: (signal) => new ChangeSignal().next(signal),
    }
    this.#options = options
    this.messaging = new Messaging({
      schedule: queueMicrotask,
      logger: new QuietLogger(),
      ...options,
      leadership,
      context,
    })
    this.group = new GroupRequests({
      ownId: nodeId(id),
      members: () => [nodeId(1), nodeId(LEADER_ID)],
      messaging: this.messaging,
      cluster: leadership,
      calls,
      handlers,
      access,
      clock: context.clock,
    })
  }

  /** Runs a `service` handler. Rejects with the errors that have no response code of their own. */
  async ask(request: Request, source: Partial<RequestSource> = {}): Promise<Command> {
    const { handlers, context } = this.#options
    const handler = handlers.service.get(request.code) ?? broken('the code has a service handler')
    const from = { connection: CONNECTION, caller: undefined, signal: NEVER_ABORTED, ...source }
    const call = new ServiceCall(handler, commandOf(request), from, context.clock.mono())
    const outcome = await call.run(this.messaging).catch((error: unknown) => call.outcomeOf(error))
    if (outcome instanceof BrokerError) throw outcome
    return commandOf(outcome)
  }
}

export interface ClassicPairOptions
  extends Partial<ClassicOptions>,
    Pick<MessagingOptions, 'access' | 'quotas' | 'requestsMax'> {
  readonly context?: Partial<LeaderContext>
}

export interface ClassicPair {
  /** Empty at first, and shared by both members. */
  readonly handlers: HandlerTable
  readonly leader: ClassicMember
  readonly follower: ClassicMember
  /** The kind of each call from the follower to the leader. */
  readonly forwardedKinds: number[]
}

/** A leader on a simulated broker, and a follower that has no state. */
export function classicPair({ broker, clock }: SimBroker, options: ClassicPairOptions = {}): ClassicPair {
  const handlers = new HandlerTable()
  const forwardedKinds: number[] = []
  const { brokerName = 'a' } = options.context ?? {}
  const leaderCalls = testCalls({ id: LEADER_ID, group: brokerName, clock })
  const leader = new ClassicMember({
    ...options,
    id: LEADER_ID,
    handlers,
    calls: leaderCalls,
    context: {
      clock,
      view: broker.machine,
      operations: broker.operations,
      deliveryMask: broker.deliveryMask,
      now: () => broker.storeTime(),
      bodyLimits: broker.settings,
      delayMsMax: 3_600_000,
      checkAfterMs: 3_600_000,
      ...options.context,
    },
  })
  leader.messaging.serveClassic({
    broker,
    storeAddress: () => addressBytes('192.0.2.1', 10_911),
    delayLevelsMs: [5_000],
    autoCreatesTopics: () => true,
    groupClients: () => undefined,
    ...options,
  })
  const route = ({ kind }: Frame): Calls => {
    forwardedKinds.push(kind)
    return leaderCalls
  }
  const follower = new ClassicMember({
    ...options,
    id: 1,
    handlers,
    calls: testCalls({ group: brokerName, clock, leader: () => LEADER_ID, route }),
    context: {
      clock,
      brokerName,
    },
  })
  return { handlers, leader, follower, forwardedKinds }
}

/** The authenticated sender of a request. */
export function callerOf(control: AccessControl, user: string, { code }: Request): Caller {
  return new Caller(control, control.principalOf(user, CONNECTION.peer.host), CONNECTION.peer.host, code)
}

/** The state of a member that has applied nothing yet. */
function emptyView(): LeaderContext['view'] {
  const view: Partial<LeaderContext['view']> = {
    level: FIRST_LEVEL,
    topic: () => undefined,
    group: () => undefined,
  }
  return view as LeaderContext['view']
}
