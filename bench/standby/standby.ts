/**
 * What a second site costs the first. Three groups of three voters, with 0, 1 and 3 standbys behind 50 ms of delay in
 * each direction, take the same load in turn: half the rate that the group without standbys reaches.
 */
import { join } from 'node:path'
import { runCli } from '../../harness/clients/cli.ts'
import { Group } from '../../harness/group.ts'
import type { Member } from '../../harness/member.ts'
import { eventually } from '../../harness/wait.ts'
import { untilAtTail } from './at-the-tail.ts'
import { writeFigures } from '../support/figures.ts'
import { withOptions } from '../support/options.ts'
import { median, printFigures, printTable, short, sum } from '../support/report.ts'
import { type LoadPlan, type Measured, runLoad } from '../load/run-load.ts'
import { SiteLink } from './site-link.ts'

const TOPIC = 'bench'
const MIB = 1024 * 1024
const ROUND_TRIP_MS = 100
const WAIT_MS_MAX = 60_000
/** 300 MiB, which is more than a voter may lag before the leader slows its producers. */
const BACKLOG = { calls: 300, size: MIB, inflight: 1, seconds: 0, warmSeconds: 0 } as const

type Plan = Omit<LoadPlan, 'addresses' | 'topic'>

interface Subject {
  readonly group: Group
  readonly standbys: readonly Member[]
  readonly link: SiteLink
  readonly rounds: { readonly rate: number; readonly cpuMicros: number; readonly linkBytes: number }[]
}

let failedSends = 0

await withOptions({ seconds: 3, rounds: 3, warm: 4 }, async ({ folder, seconds, rounds, warm, out }) => {
  const subjects = [await start(folder, 0), await start(folder, 1), await start(folder, 3)] as const
  const [plain, one, three] = subjects
  const full = { seconds, warmSeconds: 1 }
  for (const subject of subjects) await send(subject, { seconds: warm, warmSeconds: 0 })
  const half = { ...full, ratePerSecond: Math.round((await rateOf(plain, full)) / 2) }
  for (let round = 0; round < rounds; round++) for (const subject of subjects) await measure(subject, half)
  const lagsMs = [await recoveryPointMs(one, half), await recoveryPointMs(three, half)] as const

  one.link.bytesPerSecond = 2 * MIB
  for (const subject of [plain, one]) await send(subject, BACKLOG)
  const slowRatios: number[] = []
  for (let round = 0; round < rounds; round++)
    slowRatios.push((await rateOf(one, full)) / (await rateOf(plain, full)))

  for (const { group, standbys } of subjects) {
    group.members.push(...standbys)
    await group.close()
  }
  printTable(
    ['standbys', 'sends/s', 'CPU µs of the voters per send', 'link bytes per send'],
    subjects.map((subject) => [
      String(subject.standbys.length),
      ...(['rate', 'cpuMicros', 'linkBytes'] as const).map((key) =>
        short(median(subject.rounds.map((round) => round[key]))),
      ),
    ]),
  )
  printFigures({
    'CPU per send, 1 standby / none (target: at most 1.15)': ratio(one, plain, 'cpuMicros'),
    'CPU per send, 3 standbys / none': ratio(three, plain, 'cpuMicros'),
    'worst recovery point, 1 standby / 1 s (target: below 1)': lagsMs[0] / 1_000,
    'worst recovery point, last of 3 standbys / 1 s': lagsMs[1] / 1_000,
    'link bytes, 3 standbys / 1': ratio(three, one, 'linkBytes'),
    'full send rate, 1 standby behind 2 MiB/s / none': median(slowRatios),
    'failed sends': failedSends,
  })
  const linkBytes = (subject: Subject): number => median(subject.rounds.map((round) => round.linkBytes))
  writeFigures(out, 'standby', {
    perSecond: half.ratePerSecond,
    oneLagSeconds: lagsMs[0] / 1_000,
    threeLagSeconds: lagsMs[1] / 1_000,
    oneLinkBytes: linkBytes(one),
    threeLinkBytes: linkBytes(three),
  })
})

async function start(folder: string, standbyCount: number): Promise<Subject> {
  const group = await Group.start({ count: 3, folder: join(folder, `standbys-${standbyCount}`) })
  await group.createTopic(TOPIC)
  const voters = group.members.map(({ id }) => id)
  const link = new SiteLink(ROUND_TRIP_MS, voters)
  const standbys: Member[] = []
  while (standbys.length < standbyCount) {
    const member = await group.joining(voters.length + standbys.length + 1)
    standbys.push(member)
    const place = [
      '--id',
      `${member.id}`,
      '--peer',
      await link.proxy(member.peerPort),
      '--client',
      member.endpoint,
    ]
    const args = ['member', 'add', ...place, '--standby', '--site', 'second', '-e', group.endpoints.join(',')]
    await eventually(() => runCli(args), WAIT_MS_MAX)
  }
  return { group, standbys, link, rounds: [] }
}

async function send({ group }: Subject, plan: Plan, measuring?: () => void): Promise<Measured> {
  const addresses = [(await group.leader()).endpoint]
  const measured = await runLoad({ ...plan, addresses, topic: TOPIC }, group.pids, measuring)
  failedSends += measured.load.failed
  return measured
}

async function rateOf(subject: Subject, plan: Plan): Promise<number> {
  return (await send(subject, plan)).load.messagesPerSecond
}

async function measure(subject: Subject, plan: Plan): Promise<void> {
  const { load, cpuMicrosPerMessage } = await send(subject, plan, () => {
    subject.link.bytes = 0
  })
  await lagMs(subject, await subject.group.leader())
  subject.rounds.push({
    rate: load.messagesPerSecond,
    cpuMicros: sum(cpuMicrosPerMessage),
    linkBytes: subject.link.bytes / load.calls,
  })
}

/** The longest lag under this load. It has a run of its own, because polling costs the leader CPU time. */
async function recoveryPointMs(subject: Subject, plan: Plan): Promise<number> {
  const leader = await subject.group.leader()
  const run = { isOver: false, worstMs: 0 }
  const load = send(subject, plan).finally(() => {
    run.isOver = true
  })
  while (!run.isOver) run.worstMs = Math.max(run.worstMs, await lagMs(subject, leader))
  await load
  return run.worstMs
}

/** The time until every standby has applied what is committed now, an upper bound of the recovery point. */
async function lagMs({ standbys }: Subject, leader: Member): Promise<number> {
  const lags = standbys.map(({ endpoint }) =>
    untilAtTail(leader.endpoint, endpoint, WAIT_MS_MAX, WAIT_MS_MAX),
  )
  return Math.max(0, ...(await Promise.all(lags)))
}

/** The median of the ratios within each round. */
function ratio(subject: Subject, base: Subject, key: 'cpuMicros' | 'linkBytes'): number {
  return median(subject.rounds.map((round, at) => round[key] / (base.rounds[at]?.[key] ?? Number.NaN)))
}
