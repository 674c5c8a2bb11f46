/** Compares the joined broker groups with each other: missing groups, broken links between groups, and drift. Pure. */
import { isTypeChangeInCluster } from '../../../base/cluster/type-change.ts'
import type {
  CatalogSummary,
  MemberStatus,
  RecordedGroup,
  TopicPlacementSummary,
} from '../../../rpc/generated/admin-types.ts'
import type { Finding } from '../../findings/finding.ts'
import { hasProblem } from '../member/member-problems.ts'
import { activeMembers, type GroupVerdict } from '../status-facts.ts'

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
  return hasProblem(newestState(group), 'rejoin-pending')
}

/** The groups that answer and have `group` in their directory, which may include itself. */
export function recordersOf(group: GroupVerdict, all: readonly GroupVerdict[]): GroupVerdict[] {
  const isIt = (clusterId: string): boolean => group.clusterId === '' || group.clusterId === clusterId
  return all.filter((other) =>
    newestState(other)?.brokerGroups.some(({ name, clusterId }) => name === group.group && isIt(clusterId)),
  )
}

/** The findings about `group`; none if it has not joined and nobody records it. */
export function clusterFindings(group: GroupVerdict, all: readonly GroupVerdict[]): ClusterFindings {
  const others = recordersOf(group, all).filter((other) => other !== group)
  const state = newestState(group)
  if (state === undefined) return { faults: others.length === 0 ? [] : downFindings(group), warnings: [] }
  const catalogs = others.flatMap((other) => {
    const catalog = newestState(other)?.catalog
    return catalog == null || awaitsRejoin(other) ? [] : [{ name: other.group, catalog }]
  })
  const { catalog } = state
  const isDraining = state.brokerGroups.some(
    ({ name, state }) => name === group.group && state === 'draining',
  )
  const draining: Finding = { code: 'group-draining', group: group.group }
  return {
    faults: [
      ...linkFindings(group, all),
      ...limited(directoryFindings(group, state, all)),
      ...(catalog == null ? [] : limited(topicFindings(catalog, catalogs))),
      ...(catalog == null ? [] : limited(forwardFindings(catalog, catalogs))),
    ],
    warnings: [
      ...(isDraining ? [draining] : []),
      ...(catalog == null ? [] : limited(formerTopicFindings(group.group, catalog, catalogs))),
      ...(catalog == null ? [] : limited(closedTopicFindings(catalog, catalogs))),
      ...(catalog == null ? [] : settingFindings(catalog, catalogs)),
    ],
  }
}

function downFindings({ group, members }: GroupVerdict): Finding[] {
  if (members.some(({ denied }) => denied !== undefined)) return []
  return [{ code: 'group-down', group }]
}

/** Reports the members that cannot reach another group. A group without a leader is skipped, because its own verdict explains that. */
function linkFindings(verdict: GroupVerdict, all: readonly GroupVerdict[]): Finding[] {
  const { group } = verdict
  return all.flatMap((other): Finding[] => {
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
    return [{ code: 'group-link-down', group, memberIds: ids, otherGroup: other.group }]
  })
}

function directoryFindings(
  group: GroupVerdict,
  state: MemberStatus,
  all: readonly GroupVerdict[],
): Finding[] {
  const own = new Map(state.brokerGroups.map((one) => [one.name, one]))
  const recorders = recordersOf(group, all)
  return all.flatMap((other): Finding[] => {
    const theirs = newestState(other)?.brokerGroups
    if (other === group || theirs === undefined) return []
    const record = own.get(other.group)
    if (!recorders.includes(other) || awaitsRejoin(other)) {
      if (record === undefined) return []
      if (record.clusterId !== other.clusterId) return replacedFindings(record, other, all)
      if (awaitsRejoin(other)) return []
      return [{ code: 'record-one-sided', otherGroup: other.group }]
    }
    return theirs.flatMap(({ name, clusterId: otherClusterId, state: otherState }): Finding[] => {
      const ours = own.get(name)
      const about = { otherGroup: other.group, recordedGroup: name }
      if (ours === undefined) return [{ code: 'record-missing', ...about }]
      if (ours.clusterId !== otherClusterId)
        return [{ code: 'record-id-differs', ...about, clusterId: ours.clusterId, otherClusterId }]
      if (ours.state === otherState) return []
      return [{ code: 'record-state-differs', ...about, state: ours.state, otherState }]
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
): Finding[] {
  if (all.some((one) => one !== other && one.group === name)) return []
  return [{ code: 'group-replaced', otherGroup: name, clusterId, otherClusterId: other.clusterId }]
}

interface NamedCatalog {
  readonly name: string
  readonly catalog: CatalogSummary
}

function topicFindings(own: CatalogSummary, others: readonly NamedCatalog[]): Finding[] {
  const findings: Finding[] = own.topics
    .filter(({ nextPlacement }) => nextPlacement.length > 0)
    .map(({ name, placement, nextPlacement }) => ({
      code: 'placement-changing',
      topic: name,
      placement,
      nextPlacement,
    }))
  for (const { name: other, catalog } of others) {
    const theirs = new Map(catalog.topics.map((topic) => [topic.name, topic]))
    for (const topic of own.topics) {
      const copy = theirs.get(topic.name)
      const about = { topic: topic.name, otherGroup: other }
      if (copy === undefined) {
        if (!topic.placement.includes(other)) continue
        findings.push({ code: 'topic-missing', ...about })
      } else if (copy.messageType !== topic.messageType) {
        if (isFormer(topic, copy) || isFormer(copy, topic) || areClosed(topic, copy)) continue
        findings.push({ code: 'topic-type-differs', ...about })
      } else if (!isSamePlacement(copy, topic)) {
        findings.push({
          code: 'placement-differs',
          ...about,
          placement: topic.placement,
          epoch: topic.placementEpoch,
          otherPlacement: copy.placement,
          otherEpoch: copy.placementEpoch,
        })
      }
    }
  }
  return findings
}

function formerTopicFindings(group: string, own: CatalogSummary, others: readonly NamedCatalog[]): Finding[] {
  const closed = new Map(
    own.topics.filter(({ isReadOnly }) => isReadOnly).map((topic) => [topic.name, topic]),
  )
  const names = others
    .flatMap(({ catalog }) => catalog.topics)
    .filter((copy) => isFormer(closed.get(copy.name), copy))
    .map(({ name }) => name)
  return Array.from(new Set(names), (topic) => ({ code: 'former-topic-kept', topic, group }))
}

/** Copies that take no sends may differ in type. A rejoin leaves such copies if the topic that prevails is read-only too. */
function closedTopicFindings(own: CatalogSummary, others: readonly NamedCatalog[]): Finding[] {
  const ours = new Map(own.topics.map((topic) => [topic.name, topic]))
  return others.flatMap(({ name: otherGroup, catalog }) =>
    catalog.topics.flatMap((copy): Finding[] => {
      const topic = ours.get(copy.name)
      const differs = topic !== undefined && topic.messageType !== copy.messageType && areClosed(topic, copy)
      return differs ? [{ code: 'topic-type-differs', topic: copy.name, otherGroup }] : []
    }),
  )
}

function areClosed(one: TopicPlacementSummary, other: TopicPlacementSummary): boolean {
  return one.isReadOnly === true && other.isReadOnly === true
}

/** Whether a rejoin has closed `topic`, because `successor` was created under its name with another type. */
function isFormer(topic: TopicPlacementSummary | undefined, successor: TopicPlacementSummary): boolean {
  if (topic?.isReadOnly !== true || successor.isReadOnly === true) return false
  return !isTypeChangeInCluster(topic.messageType, successor.messageType)
}

/** Reports each forward that other groups have and this group lacks, once. */
function forwardFindings(own: CatalogSummary, others: readonly NamedCatalog[]): Finding[] {
  const ours = new Map(own.topics.map(({ name, forwards }) => [name, forwards?.topics]))
  const missing = others.flatMap(({ catalog }) =>
    catalog.topics.flatMap(({ name: topic, forwards }) =>
      (forwards?.topics ?? [])
        .filter((target) => ours.get(topic)?.includes(target) === false)
        .map((target): [string, Finding] => [
          `${topic} ${target}`,
          { code: 'forward-missing', topic, target },
        ]),
    ),
  )
  return [...new Map(missing).values()]
}

/** The epoch of a topic without a placement does not matter. */
function isSamePlacement(one: TopicPlacementSummary, other: TopicPlacementSummary): boolean {
  if (one.placement.join() !== other.placement.join()) return false
  return one.placement.length === 0 || one.placementEpoch === other.placementEpoch
}

/**
 * Reports differences in configuration. They are only warnings, because an operator may give named groups their own consumer
 * groups, users and settings.
 */
function settingFindings(own: CatalogSummary, others: readonly NamedCatalog[]): Finding[] {
  const digests = new Map(own.consumerGroups.map(({ name, digest }) => [name, digest]))
  const consumers = others.flatMap(({ name: other, catalog }) =>
    catalog.consumerGroups
      .filter(({ name, digest }) => (digests.get(name) ?? digest) !== digest)
      .map(
        ({ name }): Finding => ({ code: 'consumer-group-differs', consumerGroup: name, otherGroup: other }),
      ),
  )
  const users = others
    .filter(({ catalog }) => catalog.usersDigest !== own.usersDigest)
    .map(({ name }): Finding => ({ code: 'users-differ', otherGroup: name }))
  const settings = others
    .filter(({ catalog }) => catalog.settingsDigest !== own.settingsDigest)
    .map(({ name }): Finding => ({ code: 'settings-differ', otherGroup: name }))
  const topicDigests = new Map(own.topics.map(({ name, settingsDigest }) => [name, settingsDigest]))
  const quotas = others.flatMap(({ name: other, catalog }) =>
    catalog.topics
      .filter(({ name, settingsDigest }) => (topicDigests.get(name) ?? settingsDigest) !== settingsDigest)
      .map(({ name }): Finding => ({ code: 'topic-quotas-differ', topic: name, otherGroup: other })),
  )
  return [consumers, users, settings, quotas].flatMap(limited)
}

function limited(findings: readonly Finding[]): readonly Finding[] {
  if (findings.length <= NAMED_MAX) return findings
  return [...findings.slice(0, NAMED_MAX), { code: 'more-differences', count: findings.length - NAMED_MAX }]
}
