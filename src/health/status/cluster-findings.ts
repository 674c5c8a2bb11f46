/** Compares the joined broker groups with each other: missing groups, broken links between groups, and drift. Pure. */
import { isRejoinReason } from '../../broker/groups/directory-watch.ts'
import type {
  CatalogSummary,
  MemberStatus,
  RecordedGroup,
  TopicPlacementSummary,
} from '../../rpc/generated/admin-types.ts'
import { type Finding, type GroupVerdict, runbook, activeMembers } from './status-facts.ts'

/** Findings of one kind beyond this number are only counted. */
const NAMED_MAX = 5

/** What the comparison adds to one group's verdict. */
export interface ClusterFindings {
  /** The findings that make a healthy group degraded. */
  readonly faults: readonly Finding[]
  readonly warnings: readonly Finding[]
}

/** The state of the leader, or else that of the member that has applied most. */
export function newestState({ members, leaderId }: GroupVerdict): MemberStatus | undefined {
  const states = members.flatMap(({ status }) => status ?? [])
  return (
    states.find(({ id }) => id === leaderId) ?? states.toSorted((a, b) => b.appliedIndex - a.appliedIndex)[0]
  )
}

/**
 * Whether a group was restored or recovered and has not rejoined. The rejoin replaces its metadata, so its differences are not
 * drift.
 */
export function awaitsRejoin(group: GroupVerdict): boolean {
  return newestState(group)?.problems.some(isRejoinReason) === true
}

/** The groups that answer and have `group` in their directory, which may include itself. */
export function recordersOf(group: GroupVerdict, all: readonly GroupVerdict[]): GroupVerdict[] {
  const isIt = (clusterId: string): boolean => group.clusterId === '' || group.clusterId === clusterId
  return all.filter((other) =>
    newestState(other)?.brokerGroups.some(({ name, clusterId }) => name === group.group && isIt(clusterId)),
  )
}

/** The findings about `group`; none if it has not joined and nobody records it. `cli` starts the CLI. */
export function clusterFindings(
  group: GroupVerdict,
  all: readonly GroupVerdict[],
  cli: string,
): ClusterFindings {
  const others = recordersOf(group, all).filter((other) => other !== group)
  const state = newestState(group)
  if (state === undefined)
    return { faults: others.length === 0 ? [] : downFindings(group, cli), warnings: [] }
  const catalogs = others.flatMap((other) => {
    const catalog = newestState(other)?.catalog
    return catalog == null || awaitsRejoin(other) ? [] : [{ name: other.group, catalog }]
  })
  const { catalog } = state
  const isDraining = state.brokerGroups.some(
    ({ name, state }) => name === group.group && state === 'draining',
  )
  const draining = {
    reason: 'the group is draining: it takes no new messages',
    advice: `follow the progress with "${cli} cluster drain ${group.group}", then remove the group (${runbook('draining-group')})`,
  }
  return {
    faults: [
      ...linkFindings(group, all),
      ...limited(directoryFindings(group, state, all, cli)),
      ...(catalog == null ? [] : limited(topicFindings(catalog, catalogs))),
      ...(catalog == null ? [] : limited(forwardFindings(catalog, catalogs, cli))),
    ],
    warnings: [
      ...(isDraining ? [draining] : []),
      ...(catalog == null ? [] : settingFindings(catalog, catalogs, cli)),
    ],
  }
}

function downFindings({ group, members }: GroupVerdict, cli: string): Finding[] {
  if (members.some(({ denied }) => denied !== undefined)) return []
  return [
    {
      reason:
        'the cluster records this group: its messages, ordered keys and ledgers are unavailable until it returns',
      advice: `if the group was restored from a backup, run "${cli} cluster join -e" with one member of each group; if it is lost for good, remove it: ${cli} cluster remove ${group} --force --accept-data-loss (${runbook('broker-group-down')})`,
    },
  ]
}

/** Reports the members that cannot reach another group. A group without a leader is skipped, because its own verdict explains that. */
function linkFindings(verdict: GroupVerdict, all: readonly GroupVerdict[]): Finding[] {
  const { group } = verdict
  return all.flatMap((other) => {
    if (other.group === group || other.leaderId === 0) return []
    const ids = activeMembers(verdict)
      .filter(({ status }) =>
        status?.brokerGroups.some(
          ({ name, clusterId, available }) =>
            name === other.group && clusterId === other.clusterId && !available,
        ),
      )
      .map(({ id }) => id)
    if (ids.length === 0) return []
    return {
      reason: `member${ids.length === 1 ? '' : 's'} ${ids.join(', ')} cannot reach group ${other.group}, which has a leader`,
      advice: `check the network and peerTls between the peer ports of ${group} and ${other.group} (${runbook('groups-cut-off-from-each-other')})`,
    }
  })
}

function directoryFindings(
  group: GroupVerdict,
  state: MemberStatus,
  all: readonly GroupVerdict[],
  cli: string,
): Finding[] {
  const advice = `repeat the "${cli} cluster" command that was interrupted: join, drain or remove (${runbook('drift-between-groups')})`
  const own = new Map(state.brokerGroups.map((one) => [one.name, one]))
  const recorders = recordersOf(group, all)
  return all.flatMap((other): Finding[] => {
    const theirs = newestState(other)?.brokerGroups
    if (other === group || theirs === undefined) return []
    const record = own.get(other.group)
    if (!recorders.includes(other) || awaitsRejoin(other)) {
      if (record === undefined) return []
      if (record.clusterId !== other.clusterId) return replacedFindings(record, other, all, cli)
      if (awaitsRejoin(other)) return []
      return [{ reason: `this group records group ${other.group}, which does not record it`, advice }]
    }
    return theirs.flatMap(({ name, clusterId, state: theirState }) => {
      const ours = own.get(name)
      if (ours === undefined)
        return { reason: `group ${other.group} records group ${name}, and this group does not`, advice }
      if (ours.clusterId !== clusterId) {
        return {
          reason: `group ${name} has the cluster id "${ours.clusterId}" here and "${clusterId}" in group ${other.group}`,
          advice,
        }
      }
      if (ours.state === theirState) return []
      return {
        reason: `group ${name} is ${ours.state} here and ${theirState} in group ${other.group}`,
        advice,
      }
    })
  })
}

/**
 * Reports that a recorded group now has another cluster id. If the recorded group is still among `all`, `other` is unrelated
 * and only has the same name.
 */
function replacedFindings(
  { name, clusterId }: RecordedGroup,
  other: GroupVerdict,
  all: readonly GroupVerdict[],
  cli: string,
): Finding[] {
  if (all.some((one) => one !== other && one.group === name)) return []
  return [
    {
      reason: `this group records group ${name} with the cluster id "${clusterId}", but it now has "${other.clusterId}"`,
      advice: `if ${name} was restored or recovered, run "${cli} cluster join -e" with one member of each group (${runbook('restored-group')})`,
    },
  ]
}

interface NamedCatalog {
  readonly name: string
  readonly catalog: CatalogSummary
}

function topicFindings(own: CatalogSummary, others: readonly NamedCatalog[]): Finding[] {
  const see = runbook('drift-between-groups')
  const repeat = `unless a change is still running, repeat the topic or cluster command that was interrupted (${see})`
  const findings: Finding[] = own.topics
    .filter(({ nextPlacement }) => nextPlacement.length > 0)
    .map(({ name, placement, nextPlacement }) => ({
      reason: `the placement of topic "${name}" is changing from ${placement.join(', ')} to ${nextPlacement.join(', ')}: sends of the keys that move are refused`,
      advice: repeat,
    }))
  for (const { name: other, catalog } of others) {
    const theirs = new Map(catalog.topics.map((topic) => [topic.name, topic]))
    for (const topic of own.topics) {
      const copy = theirs.get(topic.name)
      const subject = `topic "${topic.name}"`
      if (copy === undefined) {
        if (!topic.placement.includes(other)) continue
        findings.push({
          reason: `${subject} is placed on group ${other}, which does not have it`,
          advice: repeat,
        })
      } else if (copy.messageType !== topic.messageType) {
        const advice = `repeat "topic update --type", or delete the topic in the groups where its type is wrong, and create it again (${see})`
        findings.push({ reason: `${subject} has another message type in group ${other}`, advice })
      } else if (placementText(copy) !== placementText(topic)) {
        const reason = `${subject} has ${placementText(topic)} here and ${placementText(copy)} in group ${other}`
        findings.push({ reason, advice: repeat })
      }
    }
  }
  return findings
}

/** Reports each forward that other groups have and this group lacks, once. */
function forwardFindings(own: CatalogSummary, others: readonly NamedCatalog[], cli: string): Finding[] {
  const advice = `run "${cli} cluster sync" to start the forward there, or stop it in all groups (${runbook('drift-between-groups')})`
  const ours = new Map(own.topics.map(({ name, forwards }) => [name, forwards?.topics]))
  const reasons = others.flatMap(({ catalog }) =>
    catalog.topics.flatMap(({ name, forwards }) =>
      (forwards?.topics ?? [])
        .filter((target) => ours.get(name)?.includes(target) === false)
        .map((target) => `topic "${name}" is forwarded to "${target}" in other groups, but not in this one`),
    ),
  )
  return Array.from(new Set(reasons), (reason) => ({ reason, advice }))
}

function placementText({ placement, placementEpoch }: TopicPlacementSummary): string {
  return placement.length === 0
    ? 'no placement'
    : `the placement ${placement.join(', ')} (epoch ${placementEpoch})`
}

/**
 * Reports differences in configuration. They are only warnings, because an operator may give named groups their own consumer
 * groups, users and settings.
 */
function settingFindings(own: CatalogSummary, others: readonly NamedCatalog[], cli: string): Finding[] {
  const advice = (noun: string): string =>
    `unless that is intended, repeat the "${cli} ${noun}" command for all groups (${runbook('drift-between-groups')})`
  const digests = new Map(own.consumerGroups.map(({ name, digest }) => [name, digest]))
  const consumers = others.flatMap(({ name: other, catalog }) =>
    catalog.consumerGroups
      .filter(({ name, digest }) => (digests.get(name) ?? digest) !== digest)
      .map(({ name }) => ({
        reason: `consumer group "${name}" has different settings in group ${other}`,
        advice: advice('group'),
      })),
  )
  const users = others
    .filter(({ catalog }) => catalog.usersDigest !== own.usersDigest)
    .map(({ name }) => ({
      reason: `users or policies differ from those of group ${name}`,
      advice: advice(`user" or "${cli} acl`),
    }))
  const settings = others
    .filter(({ catalog }) => catalog.settingsDigest !== own.settingsDigest)
    .map(({ name }) => ({
      reason: `settings or quotas differ from those of group ${name}`,
      advice: advice(`config" or "${cli} quota`),
    }))
  const topicDigests = new Map(own.topics.map(({ name, settingsDigest }) => [name, settingsDigest]))
  const quotas = others.flatMap(({ name: other, catalog }) =>
    catalog.topics
      .filter(({ name, settingsDigest }) => (topicDigests.get(name) ?? settingsDigest) !== settingsDigest)
      .map(({ name }) => ({
        reason: `topic "${name}" has different quotas in group ${other}`,
        advice: advice('quota'),
      })),
  )
  return [consumers, users, settings, quotas].flatMap(limited)
}

function limited(findings: readonly Finding[]): readonly Finding[] {
  if (findings.length <= NAMED_MAX) return findings
  return [
    ...findings.slice(0, NAMED_MAX),
    { reason: `and ${findings.length - NAMED_MAX} more differences of this kind` },
  ]
}
