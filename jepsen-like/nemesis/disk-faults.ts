/** Disk faults: full disks, I/O errors, slow disks, power failures and corruption. */
import type { Member } from '../../harness/member.ts'
import { sleep } from '../../harness/wait.ts'
import type { Prng } from '../../src/base/prng.ts'
import { flipBits, rotSpareCopies } from '../cluster/bit-rot.ts'
import type { ImageDisks } from '../cluster/image-disks.ts'
import { clear, fill } from '../cluster/small-disk.ts'
import {
  type Begun,
  chosen,
  type Fault,
  namesOf,
  nothing,
  NothingDone,
  SILENCE_MS_MAX,
  type Target,
} from './fault.ts'
import type { Scene } from './scene.ts'

const END_OF_FULL_MS = 500
const UNDER_WAY_MS = 100
const SETTLE_BEFORE_COPY_MS = 60
/** The write rate of a slow disk. Each sync needs several writes. */
const SLOW_WRITES_PER_SECOND = 100
const FLIPS = 40
/** The tail of a running member's log is spared, because corruption there looks like a write in progress. */
const YOUNG_BYTES = 256 * 1024
/** The fault waits until at least this much of the log precedes that tail. */
const OLD_BYTES_MIN = 64 * 1024
const OLD_MS_MAX = 15_000
const POLL_MS = 200

export const DISK_FAULTS: readonly Fault[] = [
  { ...disk('disk-full', 'leader', full), pauseMsMax: SILENCE_MS_MAX },
  { ...disk('disk-error-leader', 'leader', failing), pauseMsMax: SILENCE_MS_MAX },
  { ...disk('disk-error-follower', 'follower', failing), pauseMsMax: SILENCE_MS_MAX },
  { ...disk('slow-disk-leader', 'leader', slow), needs: 'control groups', pauseMsMax: SILENCE_MS_MAX },
  { ...disk('slow-disk-follower', 'follower', slow), needs: 'control groups', pauseMsMax: SILENCE_MS_MAX },
  { ...disk('power-cut-leader', 'leader', powerCut), pauseMsMax: SILENCE_MS_MAX },
  disk('power-cut-all', 'all', powerCut),
  {
    ...disk('bit-rot-leader', 'leader', rotting),
    needs: 'own members',
    needsWrites: true,
    pauseMsMax: SILENCE_MS_MAX,
  },
  { ...disk('bit-rot-stopped', 'follower', rottenLog), needs: 'own members', pauseMsMax: SILENCE_MS_MAX },
  { ...disk('bit-rot-copies', 'follower', rottenCopies), needs: 'own members', pauseMsMax: SILENCE_MS_MAX },
]

/** Applies a fault to these members' disks. `about` holds any detail to report after their names. */
type Act = (scene: Scene, members: readonly Member[], prng: Prng) => Promise<Begun>

function disk(name: string, target: Target, act: Act): Fault {
  const begin = async (scene: Scene, prng: Prng): Promise<Begun> => {
    const members = await chosen(target, scene, prng)
    const { about, undo } = await act(scene, members, prng)
    return { about: [namesOf(members), about].filter(Boolean).join(', '), undo }
  }
  return { name, group: 'processes', target, needs: 'disks', begin }
}

/** Fills the disks completely. A member that exits as a result is restarted once space is freed. */
function full(scene: Scene, members: readonly Member[]): Promise<Begun> {
  const folders = members.map(({ id }) => disksOf(scene).folder(id))
  for (const folder of folders) fill(folder, 0)
  const undo = async (): Promise<void> => {
    for (const folder of folders) clear(folder)
    // A member may still be about to exit because of an earlier failed write.
    await sleep(END_OF_FULL_MS)
    for (const member of members) scene.restart(member)
  }
  return Promise.resolve({ about: '', undo })
}

/** Every read, write and sync fails from now on, and unsynced data is lost. The member must stop. */
function failing(scene: Scene, members: readonly Member[]): Promise<Begun> {
  const disks = disksOf(scene)
  for (const { id } of members) disks.fail(id)
  const undo = async (): Promise<void> => {
    for (const member of members) {
      await member.signal('SIGKILL')
      disks.mend(member.id)
      scene.restart(member)
    }
  }
  return Promise.resolve({ about: '', undo })
}

function slow(scene: Scene, members: readonly Member[]): Promise<Begun> {
  const undos = members.map(({ id, pid }) =>
    scene.throttle.slow(pid, disksOf(scene).deviceOf(id), SLOW_WRITES_PER_SECOND),
  )
  const undo = (): Promise<void> => {
    for (const one of undos) one()
    return Promise.resolve()
  }
  return Promise.resolve({ about: '', undo })
}

/**
 * Suspends the members, snapshots their disks, kills them, and restarts them on the snapshots. The disks are throttled
 * just before, so that writes are in progress and only some of their sectors survive.
 */
async function powerCut(scene: Scene, members: readonly Member[], prng: Prng): Promise<Begun> {
  const disks = disksOf(scene)
  const ends = scene.throttle.isPossible
    ? members.map(({ id, pid }) => scene.throttle.slow(pid, disks.deviceOf(id), 1))
    : []
  await sleep(UNDER_WAY_MS)
  for (const member of members) member.process?.kill('SIGSTOP')
  // Gives the kernel time to finish its writes, except those that the throttle holds back.
  await sleep(SETTLE_BEFORE_COPY_MS)
  for (const { id } of members) disks.freeze(id)
  for (const end of ends) end()
  await Promise.all(members.map((member) => member.signal('SIGKILL')))
  const sectors = members.reduce((sum, { id }) => sum + disks.thaw(id, prng), 0)
  return { about: `${sectors} torn sectors`, undo: () => restartAll(scene, members) }
}

/** Flips bits in a running member's log. The member must detect them itself, or on the next read. */
async function rotting(scene: Scene, members: readonly Member[], prng: Prng): Promise<Begun> {
  let flips = 0
  for (const member of members) {
    const oldEnd = await oldEndOf(scene, member)
    flips += flipBits(member.dataFolder, prng, FLIPS, oldEnd)
  }
  return { about: told(flips), undo: nothing }
}

/** The end of the part of a member's log that is no longer being written. Waits until there is such a part. */
async function oldEndOf(scene: Scene, member: Member): Promise<number> {
  const end = performance.now() + OLD_MS_MAX
  while (performance.now() < end) {
    const { logBytes = 0 } = (await scene.stateOf(member)) ?? {}
    if (logBytes >= YOUNG_BYTES + OLD_BYTES_MIN) return logBytes - YOUNG_BYTES
    await sleep(POLL_MS)
  }
  throw new NothingDone(`the log of member ${member.id} is too short to rot`)
}

/** Flips bits in a stopped member's log. The member must repair it from its peers before it participates again. */
async function rottenLog(scene: Scene, members: readonly Member[], prng: Prng): Promise<Begun> {
  let flips = 0
  for (const member of members) {
    await scene.terminate(member)
    flips += flipBits(member.dataFolder, prng, FLIPS)
  }
  return { about: told(flips), undo: () => restartAll(scene, members) }
}

/** Corrupts one copy of each metadata file of a stopped member. It must start from the other copy, or without one. */
async function rottenCopies(scene: Scene, members: readonly Member[], prng: Prng): Promise<Begun> {
  const names: string[] = []
  for (const member of members) {
    await scene.terminate(member)
    names.push(...rotSpareCopies(member.dataFolder, prng))
  }
  return { about: `a bit flipped in ${names.join(', ')}`, undo: () => restartAll(scene, members) }
}

function told(flips: number): string {
  return `${flips} bits flipped`
}

function restartAll(scene: Scene, members: readonly Member[]): Promise<void> {
  for (const member of members) scene.restart(member)
  return Promise.resolve()
}

function disksOf(scene: Scene): ImageDisks {
  if (scene.disks === undefined) throw new Error('the run has no disks of its own')
  return scene.disks
}
