/** Checks the cluster before a `bench` run, and creates its temporary topic and consumer group. */
import { BrokerError } from '../../base/errors.ts'
import { unless } from '../../base/tasks/unless.ts'
import type { AdminClient } from '../clients/admin-client.ts'
import { UsageError } from '../exit-codes.ts'
import { bytesText } from '../format.ts'
import { type BenchPlan, storedBytesOf } from './bench-plan.ts'

/** The most that the run adds to the log. */
export function bytesMaxOf({
  mode,
  callsMax,
  batch,
  rate,
  warmupMs,
  durationMs,
  sizeBytes,
}: BenchPlan): number {
  const paced = rate > 0 && mode !== 'consume' ? (rate * (warmupMs + durationMs)) / 1000 + batch : Infinity
  return Math.min(callsMax * batch, paced) * storedBytesOf(sizeBytes)
}

/** Throws `UsageError` if the run could fill half of the free space. Without the permission to ask, it checks nothing. */
export async function checkDiskSpace(admin: AdminClient, plan: BenchPlan): Promise<void> {
  const member = await unless(['FORBIDDEN'], admin.call('DescribeMember', {}))
  if (member !== undefined && member.diskTotalBytes > 0 && bytesMaxOf(plan) > member.diskFreeBytes / 2) {
    throw new UsageError(
      `the run could write ${bytesText(bytesMaxOf(plan))}, more than half of the ${bytesText(member.diskFreeBytes)} that member ${member.id} has free: lower --max-bytes`,
    )
  }
}

/** Throws `BrokerError`. The name is unique, so an existing resource comes from an attempt at another member. */
export async function createResources(
  admin: AdminClient,
  { mode, topic, group, queues }: BenchPlan,
): Promise<void> {
  await unless(['TOPIC_EXISTS'], admin.call('CreateTopic', { name: topic, queueCount: queues }))
  if (mode === 'produce') return
  await unless(['GROUP_EXISTS'], admin.call('CreateGroup', { name: group, start: 'earliest' }))
}

/** Returns whether they are gone. The topic goes first, so that a late receive cannot create the group again. */
export async function deleteResources(
  admin: AdminClient,
  { mode, topic, group }: BenchPlan,
): Promise<boolean> {
  try {
    await unless(['TOPIC_NOT_FOUND'], admin.call('DeleteTopic', { name: topic }))
    if (mode !== 'produce') await unless(['GROUP_NOT_FOUND'], admin.call('DeleteGroup', { name: group }))
    return true
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return false
  }
}
