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
import type { Scene } from './scene.ts'

const SETTLE_MS_MAX = 20_000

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
  act: (scene: Scene, member: Member) => Promise<Undo>,
): Fault {
  const begin = async (scene: Scene, prng: Prng): Promise<Begun> => {
    const members = await chosen(target, scene, prng)
    const undos = await Promise.all(members.map((member) => act(scene, member)))
    const undo = async (): Promise<void> => {
      for (const one of undos) await one()
    }
    return { about: namesOf(members), undo }
  }
  return { name: `${verb}-${target}`, group: 'processes', target, needs: 'own members', begin }
}

async function kill(scene: Scene, member: Member): Promise<Undo> {
  await member.signal('SIGKILL')
  return () => Promise.resolve(scene.restart(member))
}

async function terminate(scene: Scene, member: Member): Promise<Undo> {
  await scene.terminate(member)
  return () => Promise.resolve(scene.restart(member))
}

function pause(_scene: Scene, member: Member): Promise<Undo> {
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
  const begin = (scene: Scene, prng: Prng): Promise<Begun> => {
    if (scene.cluster.members.every(({ program }) => program === scene.programs.newer)) {
      throw new NothingDone('every member runs the newer build already')
    }
    return upgrade.begin(scene, prng)
  }
  return { ...upgrade, comesFirst: true, begin }
}

/** Restarts the members gracefully, one at a time, waiting after each until all follow one leader. */
function rolling(
  name: string,
  needs: Fault['needs'],
  between: (scene: Scene, member: Member) => void,
): Fault {
  const begin = async (scene: Scene): Promise<Begun> => {
    for (const member of scene.cluster.members) {
      await scene.terminate(member)
      between(scene, member)
      scene.restart(member)
      await scene.settled(SETTLE_MS_MAX)
    }
    return { about: 'one after the other', undo: nothing }
  }
  return { name, group: 'processes', target: 'all', needs, pauseMsMax: KILL_MS_MAX, begin }
}
