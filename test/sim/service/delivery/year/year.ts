/** The profile in which one broker group keeps messages through a simulated year. */
import type { Prng } from '../../../../../src/base/prng.ts'
import { DAY_MS } from '../../../../../src/base/units.ts'
import { NEWEST_LEVEL } from '../../../../../src/broker/machine/levels.ts'
import { auditMember } from '../../checks/audit.ts'
import { EPISODES } from '../plan.ts'
import type { Scene } from '../scene.ts'
import { STORIES } from './episodes.ts'
import { Weeks } from './weeks.ts'

const YEAR_MS = 365 * DAY_MS
/** The weeks in which kept messages gather at the format level of the last release. */
const WEEKS_BEFORE_UPGRADE = 6

export async function runYear(scene: Scene, prng: Prng): Promise<void> {
  const { cluster } = scene
  const endMs = scene.wallMs + YEAR_MS
  // The log is always near its size limit.
  scene.calendar.crowd(cluster.group)
  const weeks = await Weeks.open(scene, prng.split())
  if (cluster.levelMax < NEWEST_LEVEL) {
    for (let count = 0; count < WEEKS_BEFORE_UPGRADE; count++) await weeks.pass()
    await weeks.group.raiseLevel(NEWEST_LEVEL)
    cluster.tally.add('fault: upgrade')
  }
  const episodes = EPISODES.map((name) => ({ name, place: prng.uint32(), own: prng.split() }))
  for (const { name, own } of episodes.toSorted((one, other) => one.place - other.place)) {
    for (let count = 0; count < 3; count++) await weeks.pass()
    if (!scene.has(name)) continue
    cluster.note(`episode: ${name}`)
    cluster.tally.add(`fault: ${name}`)
    await STORIES[name](weeks, own)
  }
  while (scene.wallMs < endMs) await weeks.pass()
  weeks.disk.checkLevel()
  await weeks.drainAll()
  for (const member of cluster.members) await auditMember(cluster, member, Infinity)
}
