/** Disk faults: full disks, I/O errors, slow disks, power failures and corruption. */
import type { Member } from '../../harness/member.ts'
import { sleep } from '../../harness/wait.ts'
import type { Prng } from '../../src/base/prng.ts'
import { flipBits, rotSpareCopies } from '../cluster/bit-rot.ts'
import type { ImageDisks } from '../cluster/image-disks.ts'
import { clear, fill } from '../cluster/small-disk.ts'
import { HANG_MS } from '../verdict.ts'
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
import type { FaultContext } from './fault-context.ts'

const END_OF_FULL_MS = 500
const IN_PROGRESS_MS = 100
const SETTLE_BEFORE_COPY_MS = 60
/** The write rate of a slow disk. Each sync needs several writes. */
const SLOW_WRITES_PER_SECOND = 100
const FLIPS = 40
/** The tail of a running member's log is spared, because corruption there looks like a write in progress. */
const YOUNG_BYTES = 256 * 1024
/** The fault waits until at least this much of the log precedes that tail. */
const OLD_BYTES_MIN = 64 * 1024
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
    ...disk('bit-rot-leader', 'leader', corruptRunning),
    needs: 'own members',
    needsWrites: true,
    pauseMsMax: SILENCE_MS_MAX,
  },
  {
    ...disk('bit-rot-stopped', 'follower', corruptStoppedLog),
    needs: 'own members',
    pauseMsMax: SILENCE_MS_MAX,
  },
  {
    ...disk('bit-rot-copies', 'follower', corruptMetadataCopies),
    needs: 'own members',
    pauseMsMax: SILENCE_MS_MAX,
  },
]

/** Applies a fault to these members' disks. `about` holds any detail to report after their names. */
type Act = (context: FaultContext, members: readonly Member[], prng: Prng) => Promise<Begun>

function disk(name: string, target: Target, act: Act): Fault {
  const begin = async (context: FaultContext, prng: Prng): Promise<Begun> => {
    const members = await chosen(target, context, prng)
    const { about, undo } = await act(context, members, prng)
    return { about: [namesOf(members), about].filter(Boolean).join(', '), undo }
  }
  return { name, group: 'processes', target, needs: 'disks', begin }
}

/** Fills the disks completely. A member that exits as a result is restarted once space is freed. */
function full(context: FaultContext, members: readonly Member[]): Promise<Begun> {
  const folders = members.map(({ id }) => disksOf(context).folder(id))
  for (const folder of folders) fill(folder, 0)
  const undo = async (): Promise<void> => {
    for (const folder of folders) clear(folder)
    // A member may still be about to exit because of an earlier failed write.
    await sleep(END_OF_FULL_MS)
    for (const member of members) context.restart(member)
  }
  return Promise.resolve({ about: '', undo })
}

/** Every read, write and sync fails from now on, and unsynced data is lost. The member must stop. */
function failing(context: FaultContext, members: readonly Member[]): Promise<Begun> {
  const disks = disksOf(context)
  for (const { id } of members) disks.fail(id)
  const undo = async (): Promise<void> => {
    for (const member of members) {
      await member.signal('SIGKILL')
      disks.repair(member.id)
      context.restart(member)
    }
  }
  return Promise.resolve({ about: '', undo })
}

function slow(context: FaultContext, members: readonly Member[]): Promise<Begun> {
  const undos = members.map(({ id, pid }) =>
    context.throttle.slow(pid, disksOf(context).deviceOf(id), SLOW_WRITES_PER_SECOND),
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
export async function powerCut(
  context: FaultContext,
  members: readonly Member[],
  prng: Prng,
): Promise<Begun> {
  const disks = disksOf(context)
  const ends = context.throttle.isPossible
    ? members.map(({ id, pid }) => context.throttle.slow(pid, disks.deviceOf(id), 1))
    : []
  await sleep(IN_PROGRESS_MS)
  for (const member of members) member.process?.kill('SIGSTOP')
  // Gives the kernel time to finish its writes, except those that the throttle holds back.
  await sleep(SETTLE_BEFORE_COPY_MS)
  for (const { id } of members) disks.freeze(id)
  for (const end of ends) end()
  await Promise.all(members.map((member) => member.signal('SIGKILL')))
  const sectors = members.reduce((sum, { id }) => sum + disks.thaw(id, prng), 0)
  return { about: `${sectors} torn sectors`, undo: () => restartAll(context, members) }
}

/** Flips bits in a running member's log. The member must detect them itself, or on the next read. */
async function corruptRunning(context: FaultContext, members: readonly Member[], prng: Prng): Promise<Begun> {
  let flips = 0
  for (const member of members) {
    const oldEnd = await oldEndOf(context, member)
    flips += flipBits(member.dataFolder, prng, FLIPS, oldEnd)
  }
  return { about: describeFlips(flips), undo: nothing }
}

/** The end of the part of a member's log that is no longer being written. Waits until there is such a part. */
async function oldEndOf(context: FaultContext, member: Member): Promise<number> {
  const end = performance.now() + HANG_MS
  while (performance.now() < end) {
    const { logBytes = 0 } = (await context.stateOf(member)) ?? {}
    if (logBytes >= YOUNG_BYTES + OLD_BYTES_MIN) return logBytes - YOUNG_BYTES
    await sleep(POLL_MS)
  }
  throw new NothingDone(`the log of member ${member.id} is too short to rot`)
}

/** Flips bits in a stopped member's log. The member must repair it from its peers before it participates again. */
async function corruptStoppedLog(
  context: FaultContext,
  members: readonly Member[],
  prng: Prng,
): Promise<Begun> {
  let flips = 0
  for (const member of members) {
    await context.terminate(member)
    flips += flipBits(member.dataFolder, prng, FLIPS)
  }
  return { about: describeFlips(flips), undo: () => restartAll(context, members) }
}

/** Corrupts one copy of each metadata file of a stopped member. It must start from the other copy, or without one. */
async function corruptMetadataCopies(
  context: FaultContext,
  members: readonly Member[],
  prng: Prng,
): Promise<Begun> {
  const names: string[] = []
  for (const member of members) {
    await context.terminate(member)
    names.push(...rotSpareCopies(member.dataFolder, prng))
  }
  return { about: `a bit flipped in ${names.join(', ')}`, undo: () => restartAll(context, members) }
}

function describeFlips(flips: number): string {
  return `${flips} bits flipped`
}

function restartAll(context: FaultContext, members: readonly Member[]): Promise<void> {
  for (const member of members) context.restart(member)
  return Promise.resolve()
}

export function disksOf(context: FaultContext): ImageDisks {
  if (context.disks === undefined) throw new Error('the run has no disks of its own')
  return context.disks
}
