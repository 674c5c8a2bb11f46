/** The faults of a run with `--sites`. */
import { join } from 'node:path'
import { runCli } from '../../harness/clients/cli.ts'
import type { Member } from '../../harness/member.ts'
import { eventually, sleep } from '../../harness/wait.ts'
import type { Prng } from '../../src/base/prng.ts'
import { callMembers } from '../clients/admin.ts'
import { failOver } from '../../src/ops/sites/fail-over.ts'
import { returnSite } from '../../src/ops/sites/return-site.ts'
import { powerCut } from '../nemesis/disk-faults.ts'
import { type Begun, BrokenPromise, type Fault, namesOf, nothing, SILENCE_MS_MAX } from '../nemesis/fault.ts'
import type { FaultContext } from '../nemesis/fault-context.ts'
import { EVERYTHING } from '../nemesis/schedule.ts'
import { hostOf } from '../scripts.ts'
import { HANG_MS } from '../verdict.ts'
import { LAYOUTS, membersAt } from './layout.ts'
import { localMembers } from './local-members.ts'

type Loss = (context: FaultContext, members: readonly Member[], prng: Prng) => Promise<Begun>

/** About the duration of a switch. */
const CRASH_AFTER_MS_MAX = 100
const OF_A_SITE = { group: EVERYTHING, target: 'none', movesClients: true } as const
const LOSSES: Readonly<Record<string, Loss>> = {
  'power-cut': powerCut,
  isolate: (context, members) => partition(context, 'isolate', members),
  split: (context, members) => partition(context, 'split', members),
}

export const SITE_FAULTS: readonly Fault[] = [
  { ...OF_A_SITE, name: 'site-switch', needs: 'two sites', pauseMsMax: SILENCE_MS_MAX, begin: switchSites },
  { ...OF_A_SITE, name: 'site-switch-crash', needs: 'two sites', begin: crashInSwitch },
  failover('site-failover', powerCut),
  failover('site-failover-split'),
  ...Object.entries(LOSSES).flatMap(([verb, loss]) =>
    ['a', 'b', 'c'].map((site) => lossOf(site, verb, loss)),
  ),
]

async function switchSites(context: FaultContext): Promise<Begun> {
  const to = await standbySite(context)
  await switchTo(context, to)
  return { about: `to site ${to}`, undo: nothing }
}

async function crashInSwitch(context: FaultContext, prng: Prng): Promise<Begun> {
  const [to, leader] = [await standbySite(context), await context.leader()]
  const [call] = await Promise.allSettled([
    callMembers(leader.endpoint, 'SwitchSite', { site: to }),
    sleep(prng.below(CRASH_AFTER_MS_MAX)).then(() => leader.signal('SIGKILL')),
  ])
  await switchTo(context, to)
  const about = `to site ${to}, member ${leader.id} killed ${call.status === 'fulfilled' ? 'after' : 'before'} its answer`
  return { about, undo: () => Promise.resolve(context.restart(leader)) }
}

/** Repeats the command, which refuses a site that has not caught up. */
async function switchTo({ cluster }: FaultContext, to: string): Promise<void> {
  const attempt = (): Promise<string> =>
    runCli(['site', 'switch', '--to', to, '--endpoints', cluster.endpoints.join()]).catch((error: Error) => {
      console.log(`  ${error.message.trim()}`)
      throw error
    })
  await eventually(attempt, HANG_MS)
  const { id } = await cluster.leader()
  if (LAYOUTS[2].sites[id - 1] !== to)
    throw new BrokenPromise(`member ${id} leads after a switch to site ${to}`)
}

/**
 * Partitions the sites, so that the active one alone stores some messages, and fails over. Without a `loss`, the old site
 * keeps serving its clients. The old site must fence itself once the partition heals, and then returns as the standby.
 */
function failover(name: string, loss?: Loss): Fault {
  const begin: Fault['begin'] = async (context, prng, workloads = []) => {
    const { cluster } = context
    const fork = workloads[0]?.fork
    const to = await standbySite(context)
    const survivors = membersAt(cluster, LAYOUTS[2], to)
    const old = cluster.members.filter((member) => !survivors.includes(member))
    const split = await partition(context, 'split', old)
    await fork?.diverge()
    const lost = await loss?.(context, old, prng)
    await failOver(localMembers(context, survivors), { to, acceptDataLoss: true })
    const undo = async (): Promise<void> => {
      await (lost === undefined
        ? eventually(() => expectLeader(context, survivors), HANG_MS)
        : fork?.reuseOffsets())
      await split.undo()
      await lost?.undo()
      for (const member of old) await eventually(() => expectFenced(context, member), HANG_MS)
      await fork?.reuseOffsets()
      const [result] = await returnSite(localMembers(context, cluster.members), {
        output: join(cluster.folder, 'lost'),
      })
      for (const file of result?.files ?? []) fork?.returned(file)
      if (result?.returned.length !== old.length)
        throw new BrokenPromise(`the return is unfinished: ${JSON.stringify(result)}`)
      await context.level()
    }
    return { about: `to site ${to}`, undo }
  }
  return { ...OF_A_SITE, name, needs: 'failover workload', begin }
}

async function expectLeader(context: FaultContext, members: readonly Member[]): Promise<void> {
  if ((await localMembers(context, members).leaderSites()).size === 0)
    throw new Error('the new site has no leader')
}

async function expectFenced(context: FaultContext, member: Member): Promise<void> {
  const role = (await context.stateOf(member))?.role ?? 'silent'
  if (role !== 'refused') throw new Error(`member ${member.id} of the old site is not fenced, but ${role}`)
}

async function standbySite({ cluster }: FaultContext): Promise<string> {
  return LAYOUTS[2].sites[(await cluster.leader()).id - 1] === 'a' ? 'b' : 'a'
}

/** Five voters lose one of their three sites. Afterwards the leadership must return to the preferred site. */
function lossOf(site: string, verb: string, loss: Loss): Fault {
  const begin = async (context: FaultContext, prng: Prng): Promise<Begun> => {
    const members = membersAt(context.cluster, LAYOUTS[3], site)
    const lost = await loss(context, members, prng)
    const undo = async (): Promise<void> => {
      await lost.undo()
      await context.settled()
      await eventually(async () => {
        const { id } = await context.cluster.leader()
        if (LAYOUTS[3].sites[id - 1] !== 'a')
          throw new Error(`member ${id} still leads outside the preferred site`)
      }, HANG_MS)
    }
    return { about: namesOf(members), undo }
  }
  return {
    ...OF_A_SITE,
    name: `${verb}-site-${site}`,
    needs: 'three sites',
    pauseMsMax: SILENCE_MS_MAX,
    begin,
  }
}

async function partition(context: FaultContext, script: string, members: readonly Member[]): Promise<Begun> {
  await context.script(script, ...members.map(hostOf))
  return { about: '', undo: async () => void (await context.script('heal')) }
}
