/**
 * Faults that test vote durability and stale leaders.
 *
 * `voters-die` transfers leadership while messages between members are delayed. The two other members are killed right
 * after voting for the new leader, which is suspended once it leads, before any of its messages arrive. The voters
 * then restart and hold an election without it. If they lost their votes, they reuse the term, and there are two
 * leaders in one term when the suspended one resumes. If they kept them, they are a term ahead, and it steps down.
 *
 * `leader-oversleeps` suspends the leader while the others elect a new one, and resumes it inside a partition. Its
 * responses are stale unless it confirms its leadership with a majority.
 */
import type { Member } from '../../harness/member.ts'
import { sleep } from '../../harness/wait.ts'
import { transferTo } from '../clients/admin.ts'
import { hostOf } from '../scripts.ts'
import { HANG_MS } from '../verdict.ts'
import { type Begun, type Fault, namesOf, NothingDone, SILENCE_MS_MAX } from './fault.ts'
import { EVERYTHING } from './schedule.ts'
import type { FaultContext } from './fault-context.ts'

/** The new leader's first message arrives twice this long after the vote for it was observed. */
const DELAY_MS = 60
const POLL_MS = 5
const VOTE_MS_MAX = 5_000
/** A member reports the new term before it sends its vote, which first needs a disk write. */
const SENT_MS = 20
const LEADS_MS_MAX = 2_000
const ATTEMPTS_MAX = 5
/** How long clients write to the new leader before the old one resumes. */
const WRITES_MS = 1_000
/** An isolated leader steps down after an election timeout, which is at least this long. */
const ALONE_MS = 450

const FACTS = { group: EVERYTHING, needs: 'disks' } as const

export const VOTE_FAULTS: readonly Fault[] = [
  { ...FACTS, name: 'voters-die', target: 'majority', begin: votersDie },
  {
    ...FACTS,
    name: 'leader-oversleeps',
    target: 'leader',
    pauseMsMax: SILENCE_MS_MAX,
    begin: pauseIsolatedLeader,
  },
]

/** The kill must fall between the vote and the first message of the new leader, which a busy machine can miss. */
async function votersDie(context: FaultContext): Promise<Begun> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await killVoters(context)
    } catch (error) {
      if (!(error instanceof NothingDone) || attempt === ATTEMPTS_MAX) throw error
      await context.settled()
    }
  }
}

async function killVoters(context: FaultContext): Promise<Begun> {
  const leader = await context.leader()
  const [successor, other] = context.cluster.members.filter((member) => member !== leader)
  if (successor === undefined || other === undefined) throw new Error('a vote needs three members')
  const voters = [leader, other]
  const before = (await context.stateOf(leader))?.term ?? 0
  await context.script('slow', 'members', String(DELAY_MS), '0')
  // The outcome of the call is unknown, because the member that serves it is killed.
  const asked = transferTo(leader.endpoint, successor.id).catch(() => undefined)
  const hasVoted = await seen(VOTE_MS_MAX, async () => {
    const states = await Promise.all(voters.map((voter) => context.stateOf(voter)))
    return states.some((state) => (state?.term ?? 0) > before)
  })
  if (!hasVoted) {
    await context.script('heal')
    throw new NothingDone(`nobody voted for member ${successor.id}`)
  }
  await sleep(SENT_MS)
  await Promise.all(voters.map((voter) => voter.signal('SIGKILL')))
  const leads = await seen(LEADS_MS_MAX, async () => (await context.stateOf(successor))?.role === 'leader')
  successor.process?.kill('SIGSTOP')
  await asked
  await context.script('heal')
  for (const voter of voters) context.restart(voter)
  const isElected = await elected(context, voters)
  const undo = (): Promise<void> => Promise.resolve(void successor.process?.kill('SIGCONT'))
  if (!leads || !isElected) {
    await undo()
    if (!leads) throw new NothingDone(`member ${successor.id} did not lead before its voters died`)
    throw new Error(`neither of ${namesOf(voters)} led in time`)
  }
  return { about: `${namesOf(voters)} after their vote for member ${successor.id}`, undo }
}

async function pauseIsolatedLeader(context: FaultContext): Promise<Begun> {
  const leader = await context.leader()
  const others = context.cluster.members.filter((member) => member !== leader)
  leader.process?.kill('SIGSTOP')
  try {
    await context.script('split', hostOf(leader))
    if (!(await elected(context, others))) throw new Error(`neither of ${namesOf(others)} led in time`)
    await sleep(WRITES_MS)
  } finally {
    leader.process?.kill('SIGCONT')
    await sleep(ALONE_MS)
    await context.script('heal')
  }
  return { about: namesOf([leader]), undo: () => Promise.resolve() }
}

/** Waits until one of these members leads and commits new entries. Returns false on timeout. */
function elected(context: FaultContext, members: readonly Member[]): Promise<boolean> {
  const from = new Map<number, number>()
  return seen(HANG_MS, async () => {
    for (const member of members) {
      const state = await context.stateOf(member)
      if (state?.role !== 'leader') continue
      const first = from.get(member.id) ?? state.commitIndex
      from.set(member.id, first)
      if (state.commitIndex > first) return true
    }
    return false
  })
}

/** Polls until the condition holds. Returns false on timeout. */
async function seen(msMax: number, holds: () => Promise<boolean>): Promise<boolean> {
  const end = performance.now() + msMax
  while (performance.now() < end) {
    if (await holds()) return true
    await sleep(POLL_MS)
  }
  return false
}
