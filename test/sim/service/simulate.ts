/** Runs a written scenario in the service simulator. */
import { Trace } from '../shared/trace.ts'
import { Cluster } from './member/cluster.ts'
import { initialFrames } from './member/initial-state.ts'
import { drawServiceSettings, SERVICE_FAULTS, type ServiceSettings } from './settings.ts'
import { statusOf } from './checks/status.ts'

/** Runs a scenario on a healthy group, which must be healthy again afterwards. That includes equal digests. */
export async function simulate(
  scenario: (cluster: Cluster) => Promise<void>,
  settings: Partial<ServiceSettings> = {},
): Promise<void> {
  const cluster = new Cluster(
    { ...drawServiceSettings(1, SERVICE_FAULTS), priorities: new Map(), ...settings },
    new Trace(0),
  )
  const healthy = (): Promise<void> =>
    cluster.until('the group is healthy', 60_000, () => statusOf(cluster).verdict === 'healthy')
  const progress = { isDone: false }
  const run = async (): Promise<void> => {
    await cluster.restore(initialFrames(cluster.settings))
    for (const member of cluster.members) member.start()
    await healthy()
    await scenario(cluster)
    await healthy()
    progress.isDone = true
  }
  cluster.spawn(run())
  while (!progress.isDone) await cluster.scheduler.runTo(cluster.scheduler.now + 100_000)
}
