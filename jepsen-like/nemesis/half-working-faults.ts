/** Links that pass some packets and drop others, and a network that is slow everywhere. Each runs alone, so that its bounds apply. */
import { sleep } from '../../harness/wait.ts'
import { HALF_WORKING, type HalfWorking, LARGE_BODY_BYTES } from '../../src/ops/drill/half-working.ts'
import { checkResumption, longestSendMs, RESUME_MS_MAX } from '../checkers/resumption.ts'
import { startTimedSenders } from '../clients/timed-senders.ts'
import { hostOf } from '../scripts.ts'
import { chosen, type Fault, MissedBound, namesOf, NothingDone } from './fault.ts'
import type { FaultContext } from './fault-context.ts'
import { EVERYTHING } from './schedule.ts'

/** Well above the bound, so that the heal cannot rescue a send, and a leadership that returns too early shows. */
const HOLD_MS = 12_000
/** One election, and two more for split votes. */
const NEW_TERMS_MAX = 3

interface Plan extends Pick<Fault, 'name' | 'target' | 'needs'> {
  readonly scriptAt: HalfWorking['scriptAt']
  readonly newTermsMax: number
}

export const HALF_WORKING_FAULTS: readonly Fault[] = [
  ...HALF_WORKING.map(({ name, place, scriptAt }) =>
    underLargeSends({
      name,
      target: place === 'follower' ? 'follower' : 'leader',
      needs: 'packet filter',
      scriptAt,
      newTermsMax: place === 'leader' ? NEW_TERMS_MAX : 0,
    }),
  ),
  underLargeSends({
    name: 'slow-all',
    target: 'all',
    needs: 'slow ways',
    scriptAt: (hosts) => ['slow', hosts, '100'],
    newTermsMax: 0,
  }),
]

function underLargeSends({ scriptAt, newTermsMax, ...facts }: Plan): Fault {
  const begin: Fault['begin'] = async (context, prng, workloads = []) => {
    const stopSenders = await startTimedSenders(context.cluster.endpoints)
    for (const workload of workloads) workload.padBodies?.(LARGE_BODY_BYTES)
    const heal = async (): Promise<void> => {
      for (const workload of workloads) workload.padBodies?.(0)
      await Promise.all([stopSenders(), context.script('heal')])
    }
    const members = await chosen(facts.target, context, prng)
    const script = scriptAt(members.map(hostOf).join())
    const term = await termOf(context)
    await context.script(...script).catch(async (error: unknown) => {
      await heal()
      throw error
    })
    const held = sleep(HOLD_MS)
    const check = async (): Promise<void> => {
      await held
      const senders = await stopSenders()
      const newTerms = (await termOf(context)) - term
      console.log(
        `         longest send of each client: ${senders.map(longestSendMs).join(', ')} ms; new terms: ${newTerms}`,
      )
      const missed = checkResumption(senders)
      if (newTerms > newTermsMax) missed.push(`the term rose by ${newTerms}, but may rise by ${newTermsMax}`)
      if (missed.length > 0) throw new MissedBound(missed.join('; '))
      if (facts.needs === 'packet filter' && Number(await context.script('status', '--dropped')) === 0)
        throw new NothingDone('no packet was dropped')
    }
    const undo = async (): Promise<void> => {
      try {
        await check()
      } finally {
        await heal()
      }
    }
    return { about: `${namesOf(members)}, ${script.join(' ')}`, undo }
  }
  return { ...facts, group: EVERYTHING, pauseMsMax: RESUME_MS_MAX, begin }
}

async function termOf(context: FaultContext): Promise<number> {
  return Math.max(...(await context.states()).map((state) => state?.term ?? 0))
}
