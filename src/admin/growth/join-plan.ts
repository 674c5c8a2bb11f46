/** Decides from their inventories whether groups can join, and what the join does. It makes no calls. */
import { CLUSTER_LEVEL, messageTypeName } from '../../broker/machine/index.ts'
import type { GroupInventory, GroupRecord } from '../../rpc/generated/cluster-types.ts'
import { isOrdered, ownOf } from './survey.ts'

export interface JoinPlan {
  /** The group whose users and consumer groups prevail: the first one that has joined, or else the first one. */
  readonly reference: GroupInventory
  /** The groups that the reference does not list yet. */
  readonly joining: readonly GroupInventory[]
  /** All groups after the join. */
  readonly records: readonly GroupRecord[]
  /** One sentence for each reason against the join. */
  readonly refusals: readonly string[]
  readonly warnings: readonly string[]
}

/** The group whose cluster the others join. A group that lists only itself has no cluster to defend. */
export function referenceOf(groups: readonly [GroupInventory, ...GroupInventory[]]): GroupInventory {
  return groups.find((group) => group.groups.length > 1) ?? groups[0]
}

/** Rule: `groups` has one inventory for each cluster id, taken with one salt, and covers all that `reference` lists. */
export function planJoin(reference: GroupInventory, groups: readonly GroupInventory[]): JoinPlan {
  const members = groups.filter((group) => group === reference || lists(reference, group))
  const joining = groups.filter((group) => !members.includes(group))
  const refusals = groups.flatMap((group) => [...levelFaults(group), ...settingFaults(reference, group)])
  const warnings: string[] = []
  for (const member of members.filter(
    (group) => group !== reference && group.groups.length > 0 && !lists(group, reference),
  )) {
    refusals.push(
      `${nameOf(reference)} is not in the cluster of ${nameOf(member)}. If it was removed, found it again with empty data directories; if a join was interrupted, repeat that one`,
    )
  }
  for (const [at, group] of joining.entries()) {
    refusals.push(...clusterFaults(reference, group))
    for (const other of [...members, ...joining.slice(0, at)]) {
      refusals.push(...conflicts(other, group), ...userConflicts(reference, other, group))
    }
    warnings.push(...replacements(reference, group))
  }
  const records = groups.map((group) => ({
    ...ownOf(group),
    ...(joining.includes(group) && { state: 'active' }),
  }))
  return { reference, joining, records, refusals, warnings }
}

function levelFaults(group: GroupInventory): string[] {
  if (group.formatLevel >= CLUSTER_LEVEL) return []
  return [
    `${nameOf(group)} is at format level ${group.formatLevel} and needs ${CLUSTER_LEVEL}: the level rises once all of its members are upgraded and connected`,
  ]
}

function settingFaults(reference: GroupInventory, group: GroupInventory): string[] {
  const settings = [
    ['cluster', reference.cluster, group.cluster],
    ['auth.mode', reference.authMode, group.authMode],
    ['namespaces.isolate', reference.isolatesNamespaces, group.isolatesNamespaces],
  ] as const
  const differs = (key: string, one: unknown, other: unknown): string =>
    `${key} is "${String(one)}" in ${nameOf(reference)} but "${String(other)}" in ${nameOf(group)}`
  const faults = settings
    .filter(([, one, other]) => one !== other)
    .map(([key, one, other]) => differs(key, one, other))
  const modes = [reference.peerTlsMode, group.peerTlsMode] as const
  if (modes.includes('required') && (modes.includes('off') || modes.includes('accept'))) {
    faults.push(`${differs('peerTls.mode', ...modes)}, so one would refuse the connections of the other`)
  }
  return faults
}

function clusterFaults(reference: GroupInventory, group: GroupInventory): string[] {
  if (group.groups.length < 2) return []
  if (lists(group, reference)) {
    return [
      `${nameOf(group)} was removed from this cluster, and its data is outdated: found it again with empty data directories`,
    ]
  }
  const names = group.groups.map(({ name }) => name).join(', ')
  return [`${nameOf(group)} belongs to another cluster (${names}): drain and remove it there first`]
}

function conflicts(one: GroupInventory, other: GroupInventory): string[] {
  const [a, b] = [nameOf(one), nameOf(other)]
  if (a === b) {
    const ids = `${ownOf(one).clusterId} and ${ownOf(other).clusterId}`
    return [`two groups are named ${a} (cluster ids ${ids}): each group needs its own "group" setting`]
  }
  const topics = pairs(one.topics, other.topics).flatMap(([mine, theirs]) => {
    const [type, otherType] = [messageTypeName(mine.messageType), messageTypeName(theirs.messageType)]
    if (type !== otherType)
      return [`topic "${mine.name}" is ${type} in ${a} but ${otherType} in ${b}: delete one of them`]
    if (!isOrdered(mine)) return []
    return [
      `${type} topic "${mine.name}" is in both ${a} and ${b}, which ordered its messages separately: consume and delete one of them, then use "topic extend" after the join`,
    ]
  })
  const ledgers = one.ledgers
    .filter((name) => other.ledgers.includes(name))
    .map(
      (name) =>
        `ledger "${name}" is in both ${a} and ${b}, but a ledger lives in one group: delete one of them`,
    )
  const consumerGroups = pairs(one.consumerGroups, other.consumerGroups)
    .filter(([mine, theirs]) => mine.fifo !== theirs.fifo)
    .map(
      ([{ name, fifo }]) =>
        `consumer group "${name}" is FIFO in ${fifo ? a : b} but not in ${fifo ? b : a}: update one of them`,
    )
  return [...topics, ...ledgers, ...consumerGroups]
}

/** The only user of a group is the first user that its installation generated, and gives way to the cluster's. */
function userConflicts(reference: GroupInventory, one: GroupInventory, other: GroupInventory): string[] {
  const isReplaced = (group: GroupInventory, name: string): boolean =>
    group !== reference && group.users.length === 1 && reference.users.some((user) => user.name === name)
  return differing(one.users, other.users)
    .filter((name) => !isReplaced(one, name) && !isReplaced(other, name))
    .map(
      (name) =>
        `user "${name}" has another secret, type, state or policy in ${nameOf(one)} than in ${nameOf(other)}: make them equal, or delete one of them`,
    )
}

function replacements(reference: GroupInventory, group: GroupInventory): string[] {
  const [from, to] = [nameOf(reference), nameOf(group)]
  return [
    ...differing(reference.users, group.users).map(
      (name) =>
        `user "${name}" of ${to} gets the secret that it has in ${from}; its former secret stops working`,
    ),
    ...differing(reference.consumerGroups, group.consumerGroups).map(
      (name) => `consumer group "${name}" of ${to} gets the settings that it has in ${from}`,
    ),
  ]
}

function differing<Item extends { readonly name: string; readonly digest: string }>(
  one: readonly Item[],
  other: readonly Item[],
): string[] {
  return pairs(one, other).flatMap(([mine, theirs]) => (mine.digest === theirs.digest ? [] : [mine.name]))
}

function pairs<Item extends { readonly name: string }>(
  one: readonly Item[],
  other: readonly Item[],
): (readonly [Item, Item])[] {
  const byName = new Map(other.map((item) => [item.name, item]))
  return one.flatMap((item) => {
    const match = byName.get(item.name)
    return match === undefined ? [] : [[item, match] as const]
  })
}

function lists(group: GroupInventory, other: GroupInventory): boolean {
  const { name, clusterId } = ownOf(other)
  return group.groups.some((record) => record.name === name && record.clusterId === clusterId)
}

function nameOf(group: GroupInventory): string {
  return ownOf(group).name
}
