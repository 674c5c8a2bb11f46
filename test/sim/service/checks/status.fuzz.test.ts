/** Conditions that seeds rarely or never produce must also affect the `status` verdict. */
import { expect, test } from 'vitest'
import { queueOffset } from '../../../../src/base/brand.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { Trace } from '../../shared/trace.ts'
import { Cluster } from '../member/cluster.ts'
import { initialFrames } from '../member/initial-state.ts'
import type { Service } from '../member/member.ts'
import { drawServiceSettings, SERVICE_FAULTS } from '../settings.ts'
import { statusOf } from './status.ts'

type Cause = (service: Service, cluster: Cluster) => Promise<void> | void

const CAUSES: [reason: string, cause: Cause][] = [
  ['unreadable messages found', ({ broker }) => broker.unreadable.add(1, queueOffset(0))],
  [
    'the state of this member does not load',
    ({ broker }) =>
      void Object.defineProperty(broker.log.retained.checkpoint, 'loadFailure', { value: 'a wrong digest' }),
  ],
  [
    'background job "retention" failed',
    async ({ broker }, cluster) => {
      const { health } = broker.retention
      await cluster.during('a failing job', async () => {
        while (!cluster.watchdog.keepsFailing(health)) {
          await cluster.sleep(1000)
          health.failed(new BrokerError('STORAGE_FAILED', 'a read failed'))
        }
      })
    },
  ],
]

test.each(CAUSES)('a follower degrades a healthy group with: %s', async (reason, cause) => {
  const cluster = new Cluster(drawServiceSettings(1, SERVICE_FAULTS), new Trace(0))
  const progress = { isDone: false }
  const run = async (): Promise<void> => {
    await cluster.restore(initialFrames(cluster.settings))
    for (const member of cluster.members) member.start()
    await cluster.until('the group is healthy', 60_000, () => statusOf(cluster).verdict === 'healthy')
    const service = cluster.members.find((member) => !member.server.leading)?.service
    if (service) await cause(service, cluster)
    progress.isDone = true
  }
  cluster.spawn(run())
  while (!progress.isDone) await cluster.scheduler.runTo(cluster.scheduler.now + 100_000)
  expect(statusOf(cluster)).toMatchObject({ verdict: 'degraded', reasons: [expect.stringContaining(reason)] })
})
