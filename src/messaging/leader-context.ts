/** The dependencies and the signature of the leader side of client calls. */
import type { Millis } from '../base/brand.ts'
import type { Clock } from '../base/ports.ts'
import type { Signal } from '../base/signal.ts'
import type {
  DeadLetters,
  DeliveryMask,
  LeaderOperations,
  LiteOperations,
  OffsetOperations,
  Watchers,
} from '../broker/api/delivery.ts'
import type { MachineView } from '../broker/api/state.ts'
import type { Endpoints } from '../rpc/generated/apache-definition.ts'
import type { ByteBudget } from '../rpc/limits/byte-budget.ts'
import type { FollowerDeliveries } from './path/follower-deliveries.ts'
import type { CallHead } from '../frontends/grpc/legacy/call-head.ts'

/** Created once per member and shared by all calls. Its settings change online, so it must not be copied. */
export interface LeaderContext {
  readonly operations: LeaderOperations
  readonly offsets: OffsetOperations
  readonly deadLetters: Pick<DeadLetters, 'forward'>
  readonly deliveryMask: Pick<DeliveryMask, 'issue' | 'read'>
  readonly lite: Pick<LiteOperations, 'sync'>
  /** Needed only in a cluster. */
  readonly watchers?: Pick<Watchers, 'watch'>
  /** Lets followers build replies from their own logs. If absent, every reply carries its messages. */
  readonly deliveries?: Pick<FollowerDeliveries, 'refer'>
  readonly view: MachineView
  readonly clock: Clock
  /** Messages are charged to this budget before they are read from the log. Without it, reads are unlimited. */
  readonly budget?: ByteBudget
  /** Log time. Messages are stamped with it, because time to live and retention are measured in log time. */
  readonly now: () => Millis
  /** This member's client address, as `host:port`. Delivered messages carry it as their store host. */
  readonly storeHost: string
  /** The name of the broker group, the same on all its members. */
  readonly brokerName: string
  /** The maximum delay of a message. */
  readonly delayMsMax: number
  /** The group's access point, used only for requests that do not state which address the client used. */
  readonly advertised: () => Endpoints
  /** The delay before a transaction's first check, unless its message specifies one. */
  readonly checkAfterMs: number
  /** Creates a topic on a route query; `null` if automatic topic creation is disabled. */
  readonly createTopic: ((name: string) => Promise<unknown>) | null
}

/**
 * The leader side of a call. Returns the encoded response messages, and throws `Refusal` or `BrokerError`. The signal
 * aborts when the caller stops waiting.
 */
export type LeaderPart = (
  context: LeaderContext,
  head: CallHead,
  request: Uint8Array,
  signal: Signal,
) => Promise<readonly Uint8Array[]>
