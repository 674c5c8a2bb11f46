/** Process faults: kills, graceful restarts, pauses and upgrades. */
import type { Member } from '../../harness/member.ts'
import type { Prng } from '../../src/base/prng.ts'
import {
  type Begun,
  chosen,
  type Fault,
  KILL_MS_MAX,
  namesOf,
  nothing,
  NothingDone,
  SILENCE_MS_MAX,
} from './fault.ts'
import type { Target, Undo } from './fault.ts'
import type { FaultContext } from './fault-context.ts'

export const PROCESS_FAULTS: readonly Fault[] = [
  { ...processes('kill', 'leader', kill), pauseMsMax: KILL_MS_MAX },
  { ...processes('kill', 'follower', kill), pauseMsMax: KILL_MS_MAX },
  processes('kill', 'majority', kill),
  processes('kill', 'all', kill),
  { ...processes('restart', 'leader', terminate), pauseMsMax: KILL_MS_MAX },
  { ...processes('pause', 'leader', pause), pauseMsMax: SILENCE_MS_MAX },
  { ...processes('pause', 'follower', pause), pauseMsMax: SILENCE_MS_MAX },
  processes('pause', 'majority', pause),
  rolling('rolling-restart', 'own members', () => undefined),
  upgrading(),
]

/** Applies `act` to each chosen member. The functions that it returns end the fault. */
function processes(
  verb: string,
  target: Target,
  act: (context: FaultContext, member: Member) => Promise<Undo>,
): Fault {
  const begin = async (context: FaultContext, prng: Prng): Promise<Begun> => {
    const members = await chosen(target, context, prng)
    const undos = await Promise.all(members.map((member) => act(context, member)))
    const undo = async (): Promise<void> => {
      for (const one of undos) await one()
    }
    return { about: namesOf(members), undo }
  }
  return { name: `${verb}-${target}`, group: 'processes', target, needs: 'own members', begin }
}

async function kill(context: FaultContext, member: Member): Promise<Undo> {
  await member.signal('SIGKILL')
  return () => Promise.resolve(context.restart(member))
}

async function terminate(context: FaultContext, member: Member): Promise<Undo> {
  await context.terminate(member)
  return () => Promise.resolve(context.restart(member))
}

function pause(_context: FaultContext, member: Member): Promise<Undo> {
  member.process?.kill('SIGSTOP')
  return Promise.resolve(() => {
    member.process?.kill('SIGCONT')
    return Promise.resolve()
  })
}

/** Upgrades from the older build to the newer one, which all other faults test. */
function upgrading(): Fault {
  const upgrade = rolling('rolling-upgrade', 'older build', ({ programs }, member) => {
    member.program = programs.newer
  })
  const begin = (context: FaultContext, prng: Prng): Promise<Begun> => {
    if (context.cluster.members.every(({ program }) => program === context.programs.newer)) {
      throw new NothingDone('every member runs the newer build already')
    }
    return upgrade.begin(context, prng)
  }
  return { ...upgrade, comesFirst: true, begin }
}

/** Restarts the members gracefully, one at a time, waiting after each until all follow one leader. */
function rolling(
  name: string,
  needs: Fault['needs'],
  between: (context: FaultContext, member: Member) => void,
): Fault {
  const begin = async (context: FaultContext): Promise<Begun> => {
    for (const member of context.cluster.members) {
      await context.terminate(member)
      between(context, member)
      context.restart(member)
      await context.settled()
    }
    return { about: 'one after the other', undo: nothing }
  }
  return { name, group: 'processes', target: 'all', needs, pauseMsMax: KILL_MS_MAX, begin }
}
