/** Storage faults outside the log: corrupt or deleted derived data, slow disks everywhere, a restore from backup. */
import { GroupTimeout } from '../../harness/group.ts'
import type { Member } from '../../harness/member.ts'
import { sleep } from '../../harness/wait.ts'
import type { Prng } from '../../src/base/prng.ts'
import { transferTo } from '../clients/admin.ts'
import { restoreFromBackup } from '../cluster/backup-restore.ts'
import { corruptStore, deleteStore, flushStore, type Store } from '../cluster/derived-damage.ts'
import { type Begun, BrokenPromise, chosen, type Fault, namesOf, nothing, type Target } from './fault.ts'
import type { FaultContext } from './fault-context.ts'
import { EVERYTHING } from './schedule.ts'

const STORES: readonly Store[] = ['tables', 'index']
const FLIPS_PER_FILE = 2
/** Each durable write needs at least one write of the device, so it takes a third of a second or more. */
const SLOW_WRITES_PER_SECOND = 3
const SLOW_PROGRESS_MS_MAX = 40_000
const POLL_MS = 200

export const STORAGE_FAULTS: readonly Fault[] = [
  offline('table-rot-follower', 'follower', corrupt('tables')),
  offline('table-rot-all', 'all', corrupt('tables')),
  fault('table-rot-leader', 'leader', corruptRunning),
  offline('index-rot-follower', 'follower', corrupt('index')),
  offline('index-rot-all', 'all', corrupt('index')),
  offline('tables-deleted-follower', 'follower', deleteStores),
  offline('tables-deleted-all', 'all', deleteStores),
  { ...fault('slow-disk-all', 'all', slowDisks), needs: 'control groups' },
  fault('backup-restore', 'all', backUpAndRestore),
]

type Act = (context: FaultContext, members: readonly Member[], prng: Prng) => Promise<Begun>
/** Damages the data directory of a stopped member and returns a description. */
type Damage = (dataFolder: string, prng: Prng) => Promise<string>

/** These faults need the whole group in a known state, so no other fault overlaps with them. */
function fault(name: string, target: Target, act: Act): Fault {
  const begin = async (context: FaultContext, prng: Prng): Promise<Begun> => {
    const members = await chosen(target, context, prng)
    const { about, undo } = await act(context, members, prng)
    return { about: `${namesOf(members)}, ${about}`, undo }
  }
  return { name, group: EVERYTHING, target, needs: 'own members', begin }
}

/** The members stop, are damaged and start again. A single one is then asked to lead, so that its data is used. */
function offline(name: string, target: Target, damage: Damage): Fault {
  return fault(name, target, async (context, members, prng) => {
    await Promise.all(members.map((member) => context.terminate(member)))
    const done = new Set<string>()
    for (const { dataFolder } of members) done.add(await damage(dataFolder, prng))
    const undo = async (): Promise<void> => {
      for (const member of members) context.restart(member)
      const [only, ...others] = members
      if (only !== undefined && others.length === 0) await offerLeadership(context, only)
    }
    return { about: [...done].join(', '), undo }
  })
}

async function offerLeadership(context: FaultContext, member: Member): Promise<void> {
  try {
    await context.settled()
    await transferTo((await context.leader()).endpoint, member.id)
  } catch {
    // A member that is still repairing itself may refuse. The nemesis reports a group that does not settle.
  }
}

function corrupt(store: Store): Damage {
  return async (dataFolder, prng) => {
    await flushStore(dataFolder, store)
    return `${corruptStore(dataFolder, store, prng, FLIPS_PER_FILE)} bits flipped in ${store}/`
  }
}

function deleteStores(dataFolder: string): Promise<string> {
  for (const store of STORES) deleteStore(dataFolder, store)
  return Promise.resolve('tables/ and index/ deleted')
}

/** The member finds the damage when it next reads these files, which may be only at its next start. */
function corruptRunning(_context: FaultContext, members: readonly Member[], prng: Prng): Promise<Begun> {
  const flips = members.flatMap(({ dataFolder }) =>
    STORES.map((store) => corruptStore(dataFolder, store, prng, FLIPS_PER_FILE)),
  )
  const about = `${flips.reduce((sum, count) => sum + count, 0)} bits flipped in tables/ and index/`
  return Promise.resolve({ about, undo: nothing })
}

/** All disks become slow and the leader is killed. The others must elect a leader and commit while their disks are slow. */
async function slowDisks(context: FaultContext, members: readonly Member[]): Promise<Begun> {
  const leader = await context.leader()
  const restores = members.map(({ id, pid }) =>
    context.throttle.slow(pid, context.disks?.deviceOf(id) ?? '', SLOW_WRITES_PER_SECOND),
  )
  const undo = (): Promise<void> => {
    for (const restore of restores) restore()
    context.restart(leader)
    return Promise.resolve()
  }
  const { term = 0 } = (await context.stateOf(leader)) ?? {}
  const startMs = performance.now()
  await leader.signal('SIGKILL')
  if (!(await commitsAfter(context, term))) {
    await undo()
    throw new GroupTimeout(`no leader committed anything within ${SLOW_PROGRESS_MS_MAX} ms on slow disks`)
  }
  const ms = Math.round(performance.now() - startMs)
  return { about: `member ${leader.id} killed, a new leader committed after ${ms} ms`, undo }
}

/** Whether a leader of a later term commits beyond the end of the log that it was first seen with. */
async function commitsAfter(context: FaultContext, term: number): Promise<boolean> {
  const end = performance.now() + SLOW_PROGRESS_MS_MAX
  let goal = Number.POSITIVE_INFINITY
  while (performance.now() < end) {
    const leader = (await context.states()).find((state) => state?.role === 'leader' && state.term > term)
    if (leader !== undefined && leader.commitIndex > goal) return true
    if (leader !== undefined) goal = Math.min(goal, leader.lastIndex)
    await sleep(POLL_MS)
  }
  return false
}

async function backUpAndRestore(
  context: FaultContext,
  members: readonly Member[],
  prng: Prng,
): Promise<Begun> {
  const undo = (): Promise<void> => {
    for (const member of members) context.restart(member)
    return Promise.resolve()
  }
  try {
    return { about: await restoreFromBackup(context.cluster, `restored-${prng.below(2 ** 30)}`), undo }
  } catch (error) {
    if (error instanceof BrokenPromise) await undo()
    throw error
  }
}
