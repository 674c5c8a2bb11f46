/**
 * Imports a broker's `consumerOffset.json`. Its numbers count the messages of the old queues, so they would skip new ones
 * and are never stored. What carries over is that the group reads the topic: it starts at the oldest message.
 */
import { isBuiltInGroup } from '../../base/text/system-names.ts'
import { holdsOldMessages } from '../../broker/api/catalog.ts'
import type { AdminClient } from '../clients/admin-client.ts'
import type { Catalog, ImportStep } from './import-plan.ts'
import type { Metadata } from './metadata-file.ts'

const BACKLOG = 'the offsets and the backlog of the old queues, which "migrate" copies'

/** One step for each `topic@group`. `planned` are the steps for topics and groups, which run first. */
export async function planOffsets(
  client: Pick<AdminClient, 'call'>,
  files: readonly Metadata[],
  catalog: Catalog,
  planned: readonly ImportStep[],
): Promise<ImportStep[]> {
  const exists = (kind: 'topic' | 'group', name: string): boolean =>
    catalog[`${kind}s`].some((one) => one.name === name) ||
    planned.some((step) => step.kind === kind && step.name === name && step.action === 'create')
  const steps: ImportStep[] = []
  for (const name of [...new Set(files.flatMap(({ readers }) => readers))].sort()) {
    const [topic = '', group = ''] = name.split('@')
    const step = (action: ImportStep['action'], detail: string): ImportStep => ({
      kind: 'offsets',
      name,
      action,
      detail,
      notes: [],
      calls: [],
    })
    if (isBuiltInGroup(group) || holdsOldMessages(topic))
      steps.push(step('skip', 'of a system group, of retries or of dead letters'))
    else if (!exists('topic', topic)) steps.push(step('skip', `the topic ${topic} is not imported`))
    else if (!exists('group', group)) steps.push(step('skip', `the group ${group} is not imported`))
    else if (await hasPosition(client, catalog, group, topic))
      steps.push(step('unchanged', 'the group keeps its position in the new topic'))
    else {
      const calls = [{ name: 'ResetOffsets', request: { group, topic, to: 'earliest' } }] as const
      steps.push({
        ...step('create', 'the group starts at the oldest message of the new topic'),
        notes: [BACKLOG],
        calls,
      })
    }
  }
  return steps
}

async function hasPosition(
  client: Pick<AdminClient, 'call'>,
  { groups }: Catalog,
  name: string,
  topic: string,
): Promise<boolean> {
  if (!groups.some((group) => group.name === name)) return false
  return (await client.call('DescribeGroup', { name })).queues.some((queue) => queue.topic === topic)
}
