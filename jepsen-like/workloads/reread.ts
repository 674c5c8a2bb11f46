/**
 * Reads a topic again from its start, with a new consumer group. Consumers have taken most messages before the final
 * restore, so only this shows that the restored group still has them.
 */
import { createGroup } from '../clients/admin.ts'
import { History } from '../history.ts'
import type { Judgement } from '../verdict.ts'
import { Consumers } from './consumers.ts'
import { Workers } from './workers.ts'
import { describeCases } from './judges.ts'
import type { WorkloadSetting } from './workload.ts'

const RECEIVERS = 4
const BATCH = 32

export async function reread(
  setting: WorkloadSetting,
  {
    judge,
    topic,
    keys,
  }: { readonly judge: string; readonly topic: string; readonly keys: readonly string[] },
): Promise<Judgement> {
  const group = `${topic}-auditors`
  await createGroup(setting.addresses[0] ?? '', group, { from: 'earliest' })
  // The workload's checker would take these deliveries for duplicates.
  const workers = new Workers({ ...setting, history: new History(() => performance.now()) })
  const consumers = new Consumers(workers, { topic, group, count: RECEIVERS, batch: BATCH })
  for (const key of keys) consumers.expect(key)
  const drained = await workers.drain(() => consumers.missing)
  await workers.end()
  if (!drained) return { judge, verdict: 'unknown', details: ['the topic was not read to its end in time'] }
  const lost = describeCases('acknowledged messages lost by the restore', consumers.missingKeys)
  if (lost.length > 0) return { judge, verdict: false, details: lost }
  return { judge, verdict: true, details: [`all ${keys.length} acknowledged messages were read again`] }
}
