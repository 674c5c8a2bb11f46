/** Groups the standbys of a configuration by site. */
import { logIndex, type NodeId } from '../../base/brand.ts'
import type { Configuration } from '../../raft/index.ts'
import { isStandby, KnownMembers } from '../membership/known-members.ts'

/** The ids of each site's standbys. An outgoing voter is left out, because commits still wait for it. */
export function standbySites(configuration: Configuration): readonly (readonly NodeId[])[] {
  const known = new KnownMembers([], [])
  known.follow({ latest: { index: logIndex(0), configuration }, committed: configuration })
  const standbys = known.inLog.filter(
    (member) => isStandby(member) && !configuration.votersOutgoing.includes(member.id),
  )
  const names = new Set(standbys.map(({ site }) => site))
  return [...names].map((name) => standbys.filter(({ site }) => site === name).map(({ id }) => id))
}

/** The other standbys at the site of `id`; empty unless that member is a standby. */
export function neighboursOf(id: NodeId, configuration: Configuration): readonly NodeId[] {
  const site = standbySites(configuration).find((ids) => ids.includes(id)) ?? []
  return site.filter((other) => other !== id)
}
