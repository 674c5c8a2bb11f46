/** The routing, fan-in and policy cache with which a proxy serves consumers in a cluster. */
import type { Clock } from '../../../base/ports.ts'
import type { ConsumerGroupPeers } from '../../../broker/consume/cluster-start.ts'
import type { GroupPolicy } from '../../../broker/machine/index.ts'
import type { GroupRouters } from '../../../routing/groups/group-routers.ts'
import { ConsumerRouting } from './consumer-routing.ts'
import { FanIn } from './fan-in.ts'

const POLICY_MS = 10_000
const POLICIES_MAX = 10_000

/** One for each proxy. Use it only once the broker group has joined. */
export class ClusterConsumers {
  readonly routing: ConsumerRouting
  readonly fanIn: FanIn
  readonly #clock: Clock
  readonly #peers: ConsumerGroupPeers | undefined
  readonly #policies = new Map<string, { readonly policy: GroupPolicy; readonly askedMono: number }>()

  constructor(groups: GroupRouters, clock: Clock, peers: ConsumerGroupPeers | undefined) {
    this.routing = new ConsumerRouting(groups, clock)
    this.fanIn = new FanIn(groups, clock)
    this.#clock = clock
    this.#peers = peers
  }

  /** The last known policy of a consumer group that only other broker groups have. */
  cachedPolicy(group: string): GroupPolicy | undefined {
    return this.#policies.get(group)?.policy
  }

  /** As `cachedPolicy`, after asking the other groups unless they answered recently. */
  async policyOf(group: string): Promise<GroupPolicy | undefined> {
    const known = this.#policies.get(group)
    const askedMono = this.#clock.mono()
    if (known !== undefined && askedMono - known.askedMono < POLICY_MS) return known.policy
    const policy = (await this.#peers?.copiesOf(group, undefined))?.copies[0]?.definition
    if (policy === undefined) return known?.policy
    if (this.#policies.size >= POLICIES_MAX) this.#policies.clear()
    this.#policies.set(group, { policy, askedMono })
    return policy
  }
}
