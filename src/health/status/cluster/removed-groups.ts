/** Recognizes broker groups that were removed from their cluster. No group stores a list of them. */
import type { MemberStatus } from '../../../rpc/generated/admin-types.ts'
import type { BrokerGroup } from '../../../rpc/generated/namesrv-types.ts'
import { digestOfGroups } from './describe-cluster.ts'

/**
 * A name server's list without removed groups, which stay registered while they run and for some minutes afterward. The
 * directory of such a group is that of the remaining cluster plus itself. In case of doubt, a group is kept.
 */
export function withoutRemoved(registered: readonly BrokerGroup[]): readonly BrokerGroup[] {
  const byDigest = new Map<string, BrokerGroup[]>()
  for (const group of registered) {
    const digest = group.directoryDigest
    if (digest !== undefined) byDigest.set(digest, [...(byDigest.get(digest) ?? []), group])
  }
  const digestOf = (groups: readonly BrokerGroup[]): string =>
    digestOfGroups(groups.map(({ group, clusterId }) => ({ name: group, clusterId })))
  /** Follows the removals from a cluster backward in time. */
  const removedFrom = (cluster: readonly BrokerGroup[]): BrokerGroup[] => {
    const last = [...byDigest].find(([digest, groups]) => digestOf([...cluster, ...groups]) === digest)?.[1]
    return last === undefined ? [] : [...last, ...removedFrom([...cluster, ...last])]
  }
  const removed = [...byDigest].flatMap(([digest, groups]) =>
    digestOf(groups) === digest ? removedFrom(groups) : [],
  )
  return registered.filter((group) => !removed.includes(group))
}

/**
 * Selects the removed groups, given one status for each group that answers. A group was removed if it is draining, a group in
 * its directory no longer records it, and only other removed groups still do.
 */
export function removedAmong(states: readonly MemberStatus[]): MemberStatus[] {
  const records = (one: MemberStatus, other: MemberStatus): boolean =>
    one.brokerGroups.some(({ name, clusterId }) => name === other.group && clusterId === other.clusterId)
  const forgotten = states.filter(
    (one) =>
      one.brokerGroups.some(({ name, state }) => name === one.group && state === 'draining') &&
      states.some((other) => other.brokerGroups.length > 0 && records(one, other) && !records(other, one)),
  )
  return forgotten.filter((one) => !states.some((other) => !forgotten.includes(other) && records(other, one)))
}
