/** The topics and consumer groups that `migrate` creates. It never changes one that exists, which `import` can. */
import { holdsOldMessages } from '../../broker/machine/catalog/topics.ts'
import { type Catalog, type ImportStep, planImport } from '../classic/import-plan.ts'
import { type OldCluster, type OldTopic, queueCountOf } from './old-cluster.ts'

const READ_WRITE = 6

/**
 * A topic gets as many queues as all old brokers have together, so that each old queue has its own, and queue selectors
 * keep their keys together. It is created open, because operators close the old topic to stop its producers.
 */
export function planCatalog(old: OldCluster, topics: readonly string[], catalog: Catalog): ImportStep[] {
  const copiesOf = (name: string): OldTopic[] =>
    old.brokers.flatMap((broker) => broker.topics.get(name) ?? [])
  const configs = topics
    .filter((name) => !holdsOldMessages(name))
    .map((name) => {
      const count = copiesOf(name).reduce((sum, one) => sum + queueCountOf(one), 0)
      return [
        name,
        { ...copiesOf(name)[0], readQueueNums: count, writeQueueNums: count, perm: READ_WRITE },
      ] as const
    })
  const groups = new Map(old.brokers.toReversed().flatMap((broker) => [...broker.groups]))
  const file = {
    source: 'the old cluster',
    hasTotals: true,
    topics: new Map(configs),
    groups,
    readers: [],
    accounts: [],
    otherSections: [],
  }
  return planImport([file], { ...catalog, topics: [], groups: [] }).map((step): ImportStep => {
    if (step.action !== 'create') return step
    const isRestricted = ({ perm, readQueueNums, writeQueueNums }: OldTopic): boolean =>
      (perm & READ_WRITE) !== READ_WRITE || readQueueNums !== writeQueueNums
    const existing = step.kind === 'topic' ? catalog.topics : catalog.groups
    if (existing.some(({ name }) => name === step.name)) {
      // An interrupted run may have reached only some broker groups.
      const calls = catalog.brokerGroups.length > 1 ? step.calls.slice(0, 1) : []
      return { ...step, action: 'unchanged', detail: 'it exists', notes: [], calls }
    }
    const isNoted = step.kind === 'topic' && copiesOf(step.name).some(isRestricted)
    return isNoted
      ? { ...step, notes: [...step.notes, 'its restrictions: all queues are open for reading and writing'] }
      : step
  })
}
