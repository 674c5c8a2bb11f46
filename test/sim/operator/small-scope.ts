/**
 * The proof of the table at small scope. It enumerates one group at two sites of three hosts: after each of a few histories,
 * every combination of host states, up to the order of the hosts within a site. The real commands run in each of these worlds.
 */
import type { Option } from '../../../src/health/advice/next-step.ts'
import { TABLE } from '../../../src/health/advice/table.ts'
import { stepsOf } from './operator.ts'
import type { Search } from './search.ts'
import type { Failure, Sequence } from './sequence.ts'
import { Violation } from './world.ts'

const START = 'two healthy sites'
const SITES = ['abc', 'def']
const DEPLOY = 'deploy conf'
const AT_WEST = ['power off a,b,c', 'failover conf --to west']

/** The steps before the hosts get their states. */
export const HISTORIES: Readonly<Record<string, readonly string[]>> = {
  healthy: [],
  'failed over': [...AT_WEST, 'power on a,b,c'],
  'failing over': [
    'power off a,b,c',
    'failover conf --to west; killed before e: follow g0',
    'power on a,b,c',
  ],
  restoring: ['restore conf --from /backups --site west; killed before e: restore g0'],
  restored: ['power off a,b,c', 'restore conf --from /backups --without-site east', 'bring back a,b,c'],
}

/** By state, the event that puts hosts into it. A host that is not named keeps its member as the history has left it. */
const STATES: readonly ((hosts: string) => string)[] = [
  () => '',
  (hosts) => `on ${hosts} run systemctl stop dledger-broker`,
  (hosts) => `replace the disk of ${hosts}`,
  (hosts) => `power off ${hosts}`,
]

/** Yields the failures among every `stride`th world after `history`. */
export async function* enumerateScope(
  search: Search,
  history: string,
  stride: number,
): AsyncGenerator<Failure> {
  const base = await search.at(START)
  const failure = await base.attempt(HISTORIES[history] ?? [])
  if (failure !== undefined) {
    yield failure
    return
  }
  const [east = [], west = []] = SITES.map((hosts) => eventsOn(hosts.split(''), 0))
  const worlds = east.flatMap((one) => west.map((other) => [...one, ...other]))
  for (const events of worlds.filter((_, at) => at % stride === 0)) {
    const sequence = base.fork()
    search.count++
    const found =
      (await sequence.attempt([[...events, DEPLOY].join('; ')])) ?? (await sequence.check(checkDescent))
    if (found !== undefined) yield found
  }
}

/** One list of events for each multiset of states from `first` on. */
function eventsOn([host, ...others]: readonly string[], first: number): string[][] {
  if (host === undefined) return [[]]
  return STATES.slice(first).flatMap((event, at) =>
    eventsOn(others, first + at).map((rest) => (event(host) === '' ? rest : [event(host), ...rest])),
  )
}

/**
 * The rank of a world is the number of rows from that of a plain deploy to the end of the table. Each option is tried. The
 * commands that it names must be admitted, and the first option that changes the rank must lower it.
 */
async function checkDescent(sequence: Sequence): Promise<void> {
  for (let rank = rankOf(sequence); rank > 0;) {
    const { command, advice } = sequence.outcome ?? {}
    if (command === undefined || advice === undefined) throw new Violation('a command fails without advice')
    let next: Sequence | undefined
    for (const option of advice.options) {
      const fork = sequence.fork()
      await follow(fork, option, next === undefined).catch((error: unknown) => {
        sequence.continueWith(fork)
        throw error
      })
      if (next === undefined && rankOf(fork) !== rank) next = fork
    }
    if (next === undefined) throw new Violation(`no option of ${advice.code} leads on`)
    sequence.continueWith(next)
    if (rankOf(next) > rank)
      throw new Violation(`the advice of ${advice.code} leads up to ${next.outcome?.advice?.code}`)
    rank = rankOf(next)
  }
}

/** Carries out `option`, and ends with a plain deploy. A condition is taken to hold only if no earlier option has led on. */
async function follow(sequence: Sequence, option: Option, isNeeded: boolean): Promise<void> {
  const { command, advice } = sequence.outcome ?? {}
  if (command === undefined || (!isNeeded && option.condition !== undefined)) return
  for (const step of stepsOf(option, command)) {
    await sequence.take(step)
    const { status, advice: refusal, command: last } = sequence.outcome ?? {}
    if (status !== 'failed') continue
    if (last?.verb !== 'deploy' && option.steps.some(({ type }) => type === 'run'))
      throw new Violation(`${advice?.code} advises a command that ends with ${refusal?.code}`)
    break
  }
  if (sequence.outcome?.command.line !== DEPLOY) await sequence.take(DEPLOY)
}

function rankOf({ outcome }: Sequence): number {
  if (outcome?.status === 'done') return 0
  return TABLE.length - TABLE.findIndex(({ code }) => code === outcome?.advice?.code)
}
