/** Reduces the groups' catalog summaries to the entries that `clusterFindings` can report, so that judging is cheap. Pure. */
import type { CatalogSummary, TopicPlacementSummary } from '../../rpc/generated/admin-types.ts'

export type CatalogLists = Pick<CatalogSummary, 'topics' | 'consumerGroups'>

export interface GroupCatalog extends CatalogLists {
  readonly group: string
}

/** The catalogs in the same order, without the names about which they all agree. */
export function driftOnly(catalogs: readonly GroupCatalog[]): CatalogLists[] {
  const [topicNames, groupNames] = [new Set<string>(), new Set<string>()]
  for (const other of catalogs) {
    const topics = new Map(other.topics.map((topic) => [topic.name, topic]))
    const digests = new Map(other.consumerGroups.map(({ name, digest }) => [name, digest]))
    for (const own of catalogs) {
      for (const topic of own.topics) {
        const copy = topics.get(topic.name)
        const differs = copy === undefined ? topic.placement.includes(other.group) : !isSame(topic, copy)
        if (differs || topic.nextPlacement.length > 0) topicNames.add(topic.name)
      }
      for (const { name, digest } of own.consumerGroups) {
        if ((digests.get(name) ?? digest) !== digest) groupNames.add(name)
      }
    }
  }
  return catalogs.map(({ topics, consumerGroups }) => ({
    topics: topics.filter(({ name }) => topicNames.has(name)),
    consumerGroups: consumerGroups.filter(({ name }) => groupNames.has(name)),
  }))
}

function isSame(a: TopicPlacementSummary, b: TopicPlacementSummary): boolean {
  return (
    a.messageType === b.messageType &&
    a.forwards?.topics.join() === b.forwards?.topics.join() &&
    a.settingsDigest === b.settingsDigest &&
    a.placementEpoch === b.placementEpoch &&
    a.placement.length === b.placement.length &&
    a.placement.every((group, at) => group === b.placement[at])
  )
}
