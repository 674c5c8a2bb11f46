/** The topics and consumer groups that `migrate` creates. It never changes one that exists, which `import` can. */
import { deliveryLimitsOf } from '../../admin/rocketmq/group-config.ts'
import { parseTopicConfig } from '../../admin/rocketmq/topic-config.ts'
import { holdsOldMessages } from '../../broker/api/catalog.ts'
import { type Catalog, type ImportStep, planImport } from '../import/import-plan.ts'
import type { Metadata } from '../import/metadata-file.ts'
import type { Obstacle } from './obstacles.ts'
import { type OldCluster, type OldTopic, queueCountOf } from './old-cluster.ts'

const READ_WRITE = 6

/**
 * A topic gets as many queues as all old brokers have together, so that each old queue has its own, and queue selectors
 * keep their keys together. It is created open, because operators close the old topic to stop its producers.
 */
export function planCatalog(old: OldCluster, topics: readonly string[], catalog: Catalog): ImportStep[] {
  return planImport([metadataOf(old, topics)], { ...catalog, topics: [], groups: [] }).map(
    (step): ImportStep => {
      if (step.action !== 'create') return step
      const isRestricted = ({ perm, readQueueNums, writeQueueNums }: OldTopic): boolean =>
        (perm & READ_WRITE) !== READ_WRITE || readQueueNums !== writeQueueNums
      const existing = step.kind === 'topic' ? catalog.topics : catalog.groups
      if (existing.some(({ name }) => name === step.name)) {
        // An interrupted run may have reached only some broker groups.
        const kept = deliveryLimitsOf(catalog.groups.find(({ name }) => name === step.name) ?? {})
        const calls = (catalog.brokerGroups.length > 1 ? step.calls.slice(0, 1) : []).map((call) =>
          call.name === 'CreateGroup' ? { ...call, request: { ...call.request, ...kept } } : call,
        )
        return { ...step, action: 'unchanged', detail: 'it exists', notes: [], calls }
      }
      const isNoted = step.kind === 'topic' && copiesOf(old, step.name).some(isRestricted)
      return isNoted
        ? { ...step, notes: [...step.notes, 'its restrictions: all queues are open for reading and writing'] }
        : step
    },
  )
}

/** The settings of topics and groups that have no equivalent, and the groups that exist with other settings. */
export function catalogObstacles(old: OldCluster, catalog: Catalog): Obstacle[] {
  const file = metadataOf(old, [...old.topics])
  // Operators pause a group on either side during the cut-over.
  const groups = catalog.groups.map((group) => ({ ...group, paused: false }))
  const configs = [...old.groups].map(
    (name) => [name, Object.assign({}, file.groups.get(name), { consumeEnable: true })] as const,
  )
  const steps = planImport([{ ...file, groups: new Map(configs) }], { ...catalog, topics: [], groups })
  return steps.flatMap(({ kind, name, action, detail, notes }) => {
    const isTopic = kind === 'topic' && action === 'create'
    const texts = [...(isTopic ? parseTopicConfig(file.topics.get(name)).unsupported : notes)]
    if (action === 'update')
      texts.push(
        `it exists with other settings than in the old cluster (${detail}): use "group update" or "import"`,
      )
    return texts.map((text): Obstacle => ({ kind: 'settings', text: `${kind} "${name}": ${text}` }))
  })
}

function metadataOf(old: OldCluster, topics: readonly string[]): Metadata {
  const configs = topics
    .filter((name) => !holdsOldMessages(name))
    .map((name) => {
      const count = copiesOf(old, name).reduce((sum, one) => sum + queueCountOf(one), 0)
      return [
        name,
        { ...copiesOf(old, name)[0], readQueueNums: count, writeQueueNums: count, perm: READ_WRITE },
      ] as const
    })
  const groups = new Map(old.brokers.toReversed().flatMap((broker) => [...broker.groups]))
  return {
    source: 'the old cluster',
    hasTotals: true,
    topics: new Map(configs),
    groups,
    readers: [],
    accounts: [],
    otherSections: [],
  }
}

function copiesOf({ brokers }: OldCluster, name: string): OldTopic[] {
  return brokers.flatMap((broker) => broker.topics.get(name) ?? [])
}
