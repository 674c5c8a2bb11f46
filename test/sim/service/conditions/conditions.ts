/** Creates the conditions of a seed. They size the members, so no member may have started yet. */
import { Prng } from '../../../../src/base/prng.ts'
import type { Cluster } from '../member/cluster.ts'
import { CONDITION_NAMES } from '../settings.ts'
import { ChangingPolicies } from './changing-policies.ts'
import { ClientRestarts } from './client-restarts.ts'
import type { Condition } from './condition.ts'
import { DeliveringFollowers } from './delivering-followers.ts'
import { ExplorersAlone } from './explorers-alone.ts'
import { LateGroups } from './late-groups.ts'
import { LiveBackups } from './live-backups.ts'
import { MemoryLimit } from './memory-limit.ts'
import { RivalNamespaces } from './rival-namespaces.ts'
import { SecondGroup } from './second-group.ts'
import { SmallDisks } from './small-disks.ts'
import { TopicQuotas } from './topic-quotas.ts'

const CONDITIONS: Readonly<
  Record<(typeof CONDITION_NAMES)[number], new (cluster: Cluster, prng: Prng) => Condition>
> = {
  smallDisks: SmallDisks,
  memoryLimit: MemoryLimit,
  quotas: TopicQuotas,
  secondGroup: SecondGroup,
  backups: LiveBackups,
  restarts: ClientRestarts,
  policies: ChangingPolicies,
  lateGroups: LateGroups,
  explorers: ExplorersAlone,
  followers: DeliveringFollowers,
  namespaces: RivalNamespaces,
}

export function conditionsOf(cluster: Cluster): readonly Condition[] {
  const { seed, faults } = cluster.settings
  return CONDITION_NAMES.flatMap((name, at) =>
    faults.has(name) ? new CONDITIONS[name](cluster, new Prng(seed * 131 + at)) : [],
  )
}
