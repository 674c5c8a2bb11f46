/** The CPU time of a send with the load spread over 1, 2 and 4 joined groups on one machine. */
import { join } from 'node:path'
import { groupName, JoinedGroups } from '../harness/joined-groups.ts'
import { withOptions } from './options.ts'
import { median, printFigures, printTable, short, sum } from './report.ts'
import { interleave, ratiosOf, spreadOf } from './rounds.ts'
import { runLoad } from './run-load.ts'

const MEMBERS = 3
const COUNTS = [1, 2, 4]
/** For each group, so that its entries are as large with any number of groups. */
const CONNECTIONS = 3
const INFLIGHT = 85

/**
 * `its leader`: each send enters at the leader that stores it, as those of classic clients do. `any member`: one topic
 * spans the groups and the connections spread over all their members, as those of gRPC clients do.
 */
const ENTRIES = ['its leader', 'any member'] as const

interface Subject {
  readonly entry: (typeof ENTRIES)[number]
  readonly count: number
}

interface Run {
  readonly rate: number
  /** CPU microseconds per message of all members of the groups under load, and of their leaders. */
  readonly allMicros: number
  readonly leadersMicros: number
  readonly failed: number
}

await withOptions({ seconds: 3, rounds: 5 }, async ({ folder, rounds, seconds, warm }) => {
  const cluster = await JoinedGroups.start({
    groups: Math.max(...COUNTS),
    group: (index) => ({ count: MEMBERS, folder: join(folder, groupName(index)) }),
  })
  const names = cluster.groups.map((_, index) => groupName(index))
  const create = (name: string, brokerGroups: readonly string[]): Promise<unknown> =>
    cluster.member(0).admin.call('CreateTopic', { name, brokerGroups })
  for (const name of names) await create(name, [name])
  for (const count of COUNTS) await create(`over-${count}`, names.slice(0, count))

  const measure = async ({ entry, count }: Subject): Promise<Run> => {
    const groups = cluster.groups.slice(0, count)
    const leaders = await Promise.all(groups.map((group) => group.healthy()))
    const members = groups.flatMap((group) => group.members)
    const plans =
      entry === 'its leader'
        ? leaders.map(({ endpoint }, at) => ({ addresses: [endpoint], topic: groupName(at) }))
        : groups.map(({ endpoints }) => ({ addresses: endpoints, topic: `over-${count}` }))
    const pids = groups.flatMap((group) => group.pids)
    const common = { connections: CONNECTIONS, inflight: INFLIGHT, seconds, warmSeconds: warm }
    // Each group has its own generator, which is charged with the members of that group.
    const loads = await Promise.all(
      plans.map((plan, at) => runLoad({ ...plan, ...common }, pids.slice(MEMBERS * at, MEMBERS * (at + 1)))),
    )
    const rate = sum(loads.map(({ load }) => load.messagesPerSecond))
    const micros = loads.flatMap(({ load, cpuMicrosPerMessage }) =>
      cpuMicrosPerMessage.map((each) => (each * load.messagesPerSecond) / rate),
    )
    const leads = (at: number): boolean => leaders.some(({ endpoint }) => endpoint === members[at]?.endpoint)
    return {
      rate,
      allMicros: sum(micros),
      leadersMicros: sum(micros.filter((_, at) => leads(at))),
      failed: sum(loads.map(({ load }) => load.failed)),
    }
  }
  const subjects = ENTRIES.flatMap((entry) => COUNTS.map((count) => ({ entry, count })))
  const runs = await interleave(subjects, rounds, measure)
  await cluster.close()

  const valuesOf = (n: number, key: keyof Run): number[] => (runs[n] ?? []).map((run) => run[key])
  printTable(
    [
      '1 KiB sends through',
      'groups',
      'messages/s',
      'CPU µs per message',
      'of it on leaders',
      'relative to one group',
    ],
    subjects.map(({ entry, count }, n) => [
      entry,
      String(count),
      ...(['rate', 'allMicros', 'leadersMicros'] as const).map((key) => short(median(valuesOf(n, key)))),
      spreadOf(ratiosOf(valuesOf(n, 'allMicros'), valuesOf(n - (n % COUNTS.length), 'allMicros'))),
    ]),
  )
  printFigures({ 'failed sends': sum(runs.flat().map(({ failed }) => failed)) })
})
