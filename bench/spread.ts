/** The leader's CPU time and bytes sent per delivery, with one consumer group on each member, optionally beside an earlier build. */
import { join } from 'node:path'
import type { Group } from '../harness/group.ts'
import { projectFolder } from '../harness/processes.ts'
import { baselineOf, startBuild } from './builds.ts'
import { type Figures, writeFigures } from './figures.ts'
import { tcpBytes } from './io-counters.ts'
import { withTopic } from './job/dledger.ts'
import { Driver } from './job/driver.ts'
import { type Job, JOBS } from './job/turn.ts'
import { selectRows, withOptions } from './options.ts'
import { median, printTable, short } from './report.ts'
import { interleave, ratiosOf, spreadOf } from './rounds.ts'

const ROWS = [
  { name: 'flow', job: { ...JOBS.flow, groups: 3 } },
  { name: 'backlog', job: { ...JOBS.backlog, groups: 3, backlog: JOBS.backlog.backlog / 3 } },
]
const FIELDS = ['leaderCpuMicros', 'leaderBytes', 'perSecond'] as const

interface Build {
  readonly group: Group
  readonly driver: Driver
}

await withOptions({ seconds: 2, rounds: 3, warm: 4 }, async (options) => {
  const rows = selectRows(ROWS, options.rows)
  const hasBaseline = options.baseline !== '' || options.commit !== ''
  const roots = { current: projectFolder(), ...(hasBaseline ? { baseline: baselineOf(options) } : {}) }
  const builds: Build[] = []
  for (const [name, root] of Object.entries(roots)) {
    const group = await startBuild(root, { folder: join(options.folder, name) })
    builds.push({ group, driver: Driver.ofNode(name, 'grpc-driver') })
  }
  for (const build of builds) await measure(build, { ...JOBS.flow, groups: 3, seconds: options.warm })
  for (const { name, job } of rows) {
    const runs = await interleave(builds, options.rounds, (build) =>
      measure(build, { ...job, seconds: options.seconds }),
    )
    const figures: Figures = {}
    const lines: string[][] = []
    for (const field of FIELDS) {
      const [now = [], before] = runs.map((rounds) => rounds.map((round) => round[field]))
      figures[`${name}.${field}`] = median(now)
      if (before !== undefined) figures[`${name}.${field}Ratio`] = median(ratiosOf(now, before))
      const compared =
        before === undefined ? ['', ''] : [short(median(before)), spreadOf(ratiosOf(now, before))]
      lines.push([field, short(median(now)), ...compared])
    }
    printTable([`${name}, deliveries`, 'current', 'baseline', 'ratio'], lines)
    writeFigures(options.out, 'spread', figures)
  }
  await Promise.all(builds.flatMap(({ group, driver }) => [driver.close(), group.close()]))
})

function measure({ group, driver }: Build, job: Job): Promise<Record<(typeof FIELDS)[number], number>> {
  return withTopic(group, async (topic, leader) => {
    const marks: number[] = []
    const route = { topic, sendTo: leader.endpoint, receiveFrom: group.endpoints }
    const round = await driver.run(job, route, [leader.pid], () =>
      marks.push(tcpBytes([leader.pid])[0]?.sent ?? 0),
    )
    if ((await group.leader()) !== leader) throw new Error('the leader changed during a turn')
    const [start = 0, end = 0] = marks
    return {
      leaderCpuMicros: round.serverCpuMicros,
      leaderBytes: (end - start) / round.deliveries,
      perSecond: round.perSecond,
    }
  })
}
