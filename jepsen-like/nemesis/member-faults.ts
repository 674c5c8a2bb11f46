/** Leadership and membership changes, made with the commands that an operator uses (`dledger-cli member`). */
import { runCli } from '../../harness/clients/cli.ts'
import type { Member } from '../../harness/member.ts'
import { sleep } from '../../harness/wait.ts'
import type { Prng } from '../../src/base/prng.ts'
import { EXIT } from '../../src/ops/exit-codes.ts'
import { rotBothCopies } from '../cluster/bit-rot.ts'
import { HANG_MS } from '../verdict.ts'
import {
  type Begun,
  BrokenPromise,
  chosen,
  type Fault,
  KILL_MS_MAX,
  nothing,
  SILENCE_MS_MAX,
  type Target,
} from './fault.ts'
import { EVERYTHING } from './schedule.ts'
import type { FaultContext } from './fault-context.ts'

const CAUGHT_UP_SECONDS = 30
/** A member that was just started may not answer yet, and a group may be without a leader. */
const TRY_MS = 45_000
const PAUSE_MS = 300

export const MEMBER_FAULTS: readonly Fault[] = [
  {
    name: 'transfer-leader',
    group: 'processes',
    target: 'leader',
    needs: 'own members',
    pauseMsMax: KILL_MS_MAX,
    begin: transfer,
  },
  change('replace-leader', 'leader', replace),
  change('replace-follower', 'follower', replace),
  change('remove-leader', 'leader', remove),
  change('remove-follower', 'follower', remove),
  change('bit-rot-both-copies', 'follower', corruptBothCopies),
]

/** No other fault may overlap, because the group has no spare member during the change. */
function change(
  name: string,
  target: Target,
  act: (context: FaultContext, member: Member, prng: Prng) => Promise<Begun>,
): Fault {
  const begin = async (context: FaultContext, prng: Prng): Promise<Begun> => {
    const [member] = await chosen(target, context, prng)
    if (member === undefined) throw new Error('the group has no members')
    return act(context, member, prng)
  }
  return { name, group: EVERYTHING, target, needs: 'own members', pauseMsMax: SILENCE_MS_MAX, begin }
}

async function transfer(context: FaultContext): Promise<Begun> {
  const before = await context.leader()
  const { leaderId } = await memberCommand<{ leaderId: number }>(context, 'transfer')
  return { about: `from member ${before.id} to ${leaderId}`, undo: nothing }
}

/** The member and its disk are lost, and a new member with another id replaces it. */
async function replace(context: FaultContext, member: Member): Promise<Begun> {
  const { id } = member
  await member.signal('SIGKILL')
  const next = await nextId(context)
  context.succeed(member, next)
  await memberCommand(context, 'replace', String(id), '--new-id', String(next), ...addressesOf(member))
  return { about: `member ${id} by member ${next}`, undo: nothing }
}

/**
 * Corrupts both copies of the member's term and vote, synced log position, or log start. If the member continued, it
 * could vote twice or lose acknowledged entries. So it must refuse to start, and is then replaced.
 */
async function corruptBothCopies(context: FaultContext, member: Member, prng: Prng): Promise<Begun> {
  await context.terminate(member)
  const name = rotBothCopies(member.dataFolder, prng)
  context.restart(member)
  const { process } = member
  await Promise.race([new Promise((resolve) => process?.once('exit', resolve)), sleep(HANG_MS)])
  if (process?.exitCode !== EXIT.config) {
    const isThere = process?.exitCode !== null || (await context.stateOf(member)) !== undefined
    await member.signal('SIGKILL')
    if (isThere) throw new BrokenPromise(`member ${member.id} did not refuse to start with a rotten ${name}`)
    throw new Error(`member ${member.id} neither started nor refused to in time`)
  }
  const { about, undo } = await replace(context, member)
  return { about: `${about}, after ${name} had rotten`, undo }
}

/** Removes the member gracefully. The group has two members until a new one is added. */
async function remove(context: FaultContext, member: Member): Promise<Begun> {
  const { id } = member
  await memberCommand(context, 'remove', String(id))
  await context.terminate(member)
  const undo = async (): Promise<void> => {
    const next = await nextId(context)
    context.succeed(member, next)
    await memberCommand(context, 'add', '--id', String(next), ...addressesOf(member))
  }
  return { about: `member ${id}`, undo }
}

async function nextId(context: FaultContext): Promise<number> {
  return (await memberCommand<{ nextId: number }>(context, 'list')).nextId
}

function addressesOf(member: Member): string[] {
  const { peerAddress, endpoint } = member
  return ['--peer', peerAddress, '--client', endpoint, '--wait', String(CAUGHT_UP_SECONDS)]
}

/** Runs `dledger-cli member` until it succeeds, and returns its JSON output. */
async function memberCommand<Answer>(context: FaultContext, ...words: readonly string[]): Promise<Answer> {
  const endpoints = context.cluster.members
    .filter((member) => !context.ended().includes(member))
    .map(({ endpoint }) => endpoint)
  const args = ['member', ...words, '--json', '--endpoints', endpoints.join(',')]
  const end = performance.now() + TRY_MS
  for (;;) {
    try {
      return JSON.parse(await runCli(args)) as Answer
    } catch (error) {
      if (performance.now() > end) throw error
      await sleep(PAUSE_MS)
    }
  }
}
