/** The faults of a run with `--sites`. */
import { runCli } from '../../harness/clients/cli.ts'
import type { Member } from '../../harness/member.ts'
import { eventually, sleep } from '../../harness/wait.ts'
import type { Prng } from '../../src/base/prng.ts'
import { callMembers } from '../clients/admin.ts'
import { powerCut } from '../nemesis/disk-faults.ts'
import { type Begun, BrokenPromise, type Fault, namesOf, nothing, SILENCE_MS_MAX } from '../nemesis/fault.ts'
import type { FaultContext } from '../nemesis/fault-context.ts'
import { EVERYTHING } from '../nemesis/schedule.ts'
import { hostOf } from '../scripts.ts'
import { HANG_MS } from '../verdict.ts'
import { LAYOUTS, membersAt } from './layout.ts'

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
  ...Object.entries(LOSSES).flatMap(([verb, loss]) => ['a', 'b', 'c'].map((site) => lossOf(site, verb, loss))),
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
  if (LAYOUTS[2].sites[id - 1] !== to) throw new BrokenPromise(`member ${id} leads after a switch to site ${to}`)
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
        if (LAYOUTS[3].sites[id - 1] !== 'a') throw new Error(`member ${id} still leads outside the preferred site`)
      }, HANG_MS)
    }
    return { about: namesOf(members), undo }
  }
  return { ...OF_A_SITE, name: `${verb}-site-${site}`, needs: 'three sites', pauseMsMax: SILENCE_MS_MAX, begin }
}

async function partition(context: FaultContext, script: string, members: readonly Member[]): Promise<Begun> {
  await context.script(script, ...members.map(hostOf))
  return { about: '', undo: async () => void (await context.script('heal')) }
}
