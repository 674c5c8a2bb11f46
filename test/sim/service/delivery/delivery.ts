/** A seed of the delivery ring: the workload of a profile, and then the question of what is still outstanding. */
import { Prng } from '../../../../src/base/prng.ts'
import type { Cluster } from '../member/cluster.ts'
import { finish } from './finish.ts'
import type { DeliveryPlan } from './plan.ts'
import { runKeeping, runSubscriptions } from './profiles.ts'
import { Scene } from './scene.ts'
import { runYear } from './year/year.ts'

const WORKLOADS = { keeping: runKeeping, subscriptions: runSubscriptions, year: runYear }

export async function runDelivery(cluster: Cluster, plan: DeliveryPlan): Promise<void> {
  const prng = new Prng(cluster.settings.seed + 17)
  const scene = new Scene(cluster, prng.split())
  await scene.found(plan.levels)
  await (plan.script ?? WORKLOADS[plan.profile])(scene, prng)
  await finish(scene)
}
