/** The whole job beside NATS JetStream and Apache Kafka, in turns. `--out` gets the figures after each row. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { projectFolder } from '../../harness/processes.ts'
import { startBuild } from '../support/builds.ts'
import { type Figures, writeFigures } from '../support/figures.ts'
import { grpcContender } from '../job/dledger.ts'
import type { Contender, JobRound } from '../job/driver.ts'
import { kafkaContender } from '../job/kafka.ts'
import { natsContender } from '../job/nats.ts'
import { column, DELIVERY_TIMES, mainField, runRounds } from '../job/rounds.ts'
import { isTimed, type Job, JOBS } from '../job/turn.ts'
import { positive, selectRows } from '../support/options.ts'
import { median, sum } from '../support/report.ts'
import { ratiosOf } from '../support/rounds.ts'

const { values } = parseArgs({
  options: {
    job: { type: 'boolean' },
    peers: { type: 'string', default: 'nats,kafka' },
    rows: { type: 'string' },
    nats: { type: 'string', default: 'nats-server' },
    'kafka-jars': { type: 'string', default: '' },
    seconds: { type: 'string', default: '2' },
    rounds: { type: 'string', default: '3' },
    warm: { type: 'string', default: '30' },
    'kafka-warm': { type: 'string', default: '75' },
    backlog: { type: 'string', default: String(JOBS.backlog.backlog) },
    folder: { type: 'string' },
    out: { type: 'string', default: '' },
  },
})
const peers = values.peers === 'none' ? [] : values.peers.split(',')
const unknown = peers.find((name) => name !== 'nats' && name !== 'kafka')
if (unknown !== undefined) throw new Error(`--peers takes nats,kafka or none, not ${unknown}`)
const seconds = positive('seconds', values.seconds)
const rounds = positive('rounds', values.rounds)
const warm = positive('warm', values.warm)
const kafkaWarm = positive('kafka-warm', values['kafka-warm'])
const backlog = { ...JOBS.backlog, backlog: Math.ceil(positive('backlog', values.backlog)) }
const rows = selectRows(
  Object.entries({ ...JOBS, backlog }).map(([name, job]) => ({
    name,
    job: { ...job, seconds },
  })),
  values.rows?.split(','),
)
const folder = mkdtempSync(join(values.folder ?? tmpdir(), 'dledger-bench-'))

await comparePeers()
if (values.folder === undefined) rmSync(folder, { recursive: true, force: true })

async function comparePeers(): Promise<void> {
  const others: Record<string, Contender> = {}
  if (peers.includes('nats')) others['nats'] = await natsContender(values.nats, join(folder, 'nats'))
  if (peers.includes('kafka'))
    others['kafka'] = await kafkaContender(values['kafka-jars'], join(folder, 'kafka'), kafkaWarm)
  const group = await startBuild(projectFolder(), { folder: join(folder, 'dledger') })
  const contenders = { dledger: await warmed(grpcContender(group), warm), ...others }
  for (const { name, job } of rows) await runRow(name, job, contenders)
  await Promise.all([...Object.values(contenders), group].map((part) => part.close()))
}

async function warmed(contender: Contender, warmSeconds: number): Promise<Contender> {
  console.log(`warming up for ${warmSeconds} s`)
  await contender.run({ ...JOBS.flow, seconds: warmSeconds })
  return contender
}

/** Writes figures such as `flow.nats.perSecond`, and `flow.nats.perSecondRatio` for dledger relative to that peer. */
async function runRow(row: string, job: Job, contenders: Readonly<Record<string, Contender>>): Promise<void> {
  const runs: JobRound[][] = await runRounds(row, job, Object.values(contenders), rounds)
  const figures: Figures = { [`${row}.failed`]: sum(column(runs.flat(), 'failed')) }
  for (const [n, [key, { name }]] of Object.entries(contenders).entries()) {
    const isPeer = peers.includes(key)
    if (isPeer) figures[key] = name
    const times = isTimed(job, runs[n]?.[0]) ? DELIVERY_TIMES : []
    for (const field of new Set([mainField(job), ...times, 'megabytes', 'driverCpuMicros'] as const)) {
      const own = column(runs[n], field)
      figures[`${row}.${key}.${field}`] = median(own)
      if (isPeer && field !== 'driverCpuMicros')
        figures[`${row}.${key}.${field}Ratio`] = median(ratiosOf(column(runs[0], field), own))
    }
  }
  writeFigures(values.out, 'job', figures)
}
