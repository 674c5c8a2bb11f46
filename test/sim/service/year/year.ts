/** A seed in which one broker group keeps messages through a simulated year. */
import { Prng } from '../../../../src/base/prng.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { auditMember } from '../checks/audit.ts'
import type { Cluster } from '../member/cluster.ts'
import { checkHealthy } from '../sites/invariants.ts'
import { Workstation } from '../sites/workstation.ts'
import { STORIES } from './episodes.ts'
import { Group } from './group.ts'
import { DAY_MS, EPISODES, type YearPlan } from './plan.ts'
import { Weeks } from './weeks.ts'

const YEAR_MS = 365 * DAY_MS
/** The weeks in which kept messages gather at the format level of the last release. */
const WEEKS_BEFORE_UPGRADE = 6

export async function runYear(cluster: Cluster, { level }: YearPlan): Promise<void> {
  const prng = new Prng(cluster.settings.seed + 13)
  const group = new Group(cluster, prng.split())
  await group.found(level)
  const endMs = group.wallMs + YEAR_MS
  const weeks = await Weeks.open(group, prng.split())
  await weeks.startKeeping()
  if (level < NEWEST_LEVEL) await upgrade(weeks)
  const episodes = EPISODES.map((name) => ({ name, place: prng.uint32(), own: prng.split() }))
  for (const { name, own } of episodes.toSorted((one, other) => one.place - other.place)) {
    for (let count = 0; count < 3; count++) await weeks.pass()
    if (!group.has(name)) continue
    cluster.note(`episode: ${name}`)
    cluster.tally.add(`fault: ${name}`)
    await STORIES[name](weeks, own)
  }
  while (group.wallMs < endMs) await weeks.pass()
  weeks.disk.checkLevel()
  await weeks.drainAll()
  await checkHealthy(group.world, new Workstation(group.world))
  for (const member of cluster.members) await auditMember(cluster, member, Infinity)
}

/** Brings the group to the newest level, with messages in every state. */
async function upgrade(weeks: Weeks): Promise<void> {
  for (let count = 0; count < WEEKS_BEFORE_UPGRADE; count++) await weeks.pass()
  await weeks.group.raiseLevel(NEWEST_LEVEL)
  weeks.group.cluster.tally.add('fault: upgrade')
}
