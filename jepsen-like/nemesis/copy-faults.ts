/** Clones of a running member, and reverts to a snapshot of one. */
import { revert, startClone, takeSnapshot } from '../../harness/machine-copies.ts'
import type { Member } from '../../harness/member.ts'
import { sleep } from '../../harness/wait.ts'
import { TESTIFY_EVERY_MS } from '../../src/dledger/rollback/rollback-guard.ts'
import { HANG_MS } from '../verdict.ts'
import {
  BrokenPromise,
  chosen,
  type Fault,
  namesOf,
  nothing,
  NothingDone,
  SILENCE_MS_MAX,
  type Target,
  type Undo,
} from './fault.ts'
import type { FaultContext } from './fault-context.ts'
import { EVERYTHING } from './schedule.ts'

const POLL_MS = 100

export const COPY_FAULTS: readonly Fault[] = [
  fault('clone', 'leader', clone),
  fault('clone', 'follower', clone),
  fault('rollback', 'leader', rollBack),
  fault('rollback', 'follower', rollBack),
]

function fault(
  kind: string,
  target: Target,
  act: (context: FaultContext, member: Member) => Promise<Undo>,
): Fault {
  return {
    name: `${kind}-${target}`,
    group: EVERYTHING,
    target,
    needs: 'own members',
    pauseMsMax: SILENCE_MS_MAX,
    begin: async (context, prng) => {
      const [member] = await chosen(target, context, prng)
      if (member === undefined) throw new Error('the group has no members')
      if (context.cluster.members.some(({ program }) => program !== context.programs.newer))
        throw new NothingDone('members of the last release survive neither clones nor rollbacks')
      return { about: namesOf([member]), undo: await act(context, member) }
    },
  }
}

async function clone(context: FaultContext, member: Member): Promise<Undo> {
  const remove = await startClone(member)
  try {
    await until(`a peer names the clone of member ${member.id}`, async () =>
      (await context.states()).some((state) =>
        state?.peers.some(
          ({ id, refusalCode }) => id === member.id && refusalCode?.code === 'duplicate-member',
        ),
      ),
    )
  } catch (error) {
    await remove()
    throw error
  }
  return remove
}

async function rollBack(context: FaultContext, member: Member): Promise<Undo> {
  const snapshot = await takeSnapshot(member)
  let savedIndex: number | undefined
  await until(`member ${member.id} applies entries after its snapshot`, async () => {
    const state = await context.stateOf(member)
    savedIndex ??= state?.lastIndex
    return (state?.appliedIndex ?? 0) > (savedIndex ?? 0)
  })
  await sleep(3 * TESTIFY_EVERY_MS)
  await revert(member, snapshot)
  const logStart = member.log().length
  context.restart(member)
  await context.level()
  await until(
    `the doubt of member ${member.id} ends`,
    async () => (await context.stateOf(member))?.logCondition?.inDoubt === false,
  )
  // A snapshot with a torn tail is in doubt before any peer testifies.
  if (!/rollback detected|doubt about the log ended/.test(member.log().slice(logStart)))
    throw new BrokenPromise(`member ${member.id} did not notice its rollback`)
  return nothing
}

async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  const end = performance.now() + HANG_MS
  while (!(await holds())) {
    if (performance.now() > end) throw new Error(`timed out waiting until ${what}`)
    await sleep(POLL_MS)
  }
}
