/** Counts what a message of each protocol costs three members, and checks or rewrites the record (bench/profiling.md). */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Group } from '../../harness/group.ts'
import { projectFolder } from '../../harness/processes.ts'
import { createUser, generateAuth } from '../../harness/secure-group.ts'
import { startBuild } from '../support/builds.ts'
import { Lockstep, type Metered } from './lockstep.ts'
import type { Reading } from './meter.ts'
import { COUNT_NAMES, type CountRecord, type Counts, differences, gatedCounts } from './record.ts'
import { sourceFileOf } from './source-file.ts'
import { type CountedWorkload, SIGNER, STOCK_WORKLOADS } from './stock-workloads.ts'
import { WORKLOADS } from './workloads.ts'
import { positive, selectRows } from '../support/options.ts'
import { printTable, short, sum } from '../support/report.ts'

const RECORD_FILE = join(projectFolder(), 'bench', 'counts', 'record.json')
const WARM_STEPS = 4
const STEPS = 16
/** The places of each role in a round. */
const ROLES = { leader: [0], follower: [1, 2] }
/** Compilers and collectors work when the host has time for them, which would change what is allocated. */
const NODE_OPTIONS = [
  `--import=${new URL('./probe.ts', import.meta.url).href}`,
  '--no-opt',
  '--no-maglev',
  '--no-sparkplug',
  '--no-flush-bytecode',
  '--no-memory-reducer',
  '--single-threaded-gc',
  '--expose-gc',
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
]

const { values } = parseArgs({
  options: { write: { type: 'boolean' }, files: { type: 'string' }, rows: { type: 'string' } },
})
const filesMax = values.files === undefined ? 0 : positive('files', values.files)
if (values.write === true && values.rows !== undefined)
  throw new Error('--write records all workloads: omit --rows')
const selected = selectRows<CountedWorkload>([...WORKLOADS, ...STOCK_WORKLOADS], values.rows?.split(','))
Group.pollMs = 250
Group.waitMsMax = 300_000
const counted = { ...(await countOnGroup(false)), ...(await countOnGroup(true)) }
printCounts(counted)
const result = { runtime: `Node ${process.versions.node} ${process.arch}`, rows: counted }
if (values.write === true) writeFileSync(RECORD_FILE, `${JSON.stringify(result, undefined, 2)}\n`)
// A count depends on what earlier workloads left in the members, so only a whole run is comparable with the record.
else if (values.rows === undefined) check(result)

async function countOnGroup(hasAccessControl: boolean): Promise<CountRecord['rows']> {
  const workloads = selected.filter(({ isSigned = false }) => isSigned === hasAccessControl)
  if (workloads.length === 0) return {}
  const folder = mkdtempSync(join(tmpdir(), 'dledger-bench-'))
  const auth = hasAccessControl ? generateAuth(folder) : undefined
  const features = auth
    ? { config: { ...auth.member, namespaces: { isolate: true } } }
    : { mqtt: true, amqp: true }
  const options = { ...features, folder, longElections: true, nodeOptions: () => NODE_OPTIONS }
  const group = await startBuild(projectFolder(), options, true, { credentials: auth?.credentials })
  try {
    const { admin, endpoint } = await group.healthy()
    if (hasAccessControl) await createUser(endpoint, SIGNER, ['Topic:*', 'Group:*'])
    for (const topic of workloads.flatMap(({ name, topicsOf }) => topicsOf?.(name) ?? name))
      await admin.createTopic(topic)
    return await countAll(group, workloads)
  } catch (error) {
    console.error(group.tails())
    throw error
  } finally {
    await group.close()
    rmSync(folder, { recursive: true, force: true })
  }
}

async function countAll(group: Group, workloads: readonly CountedWorkload[]): Promise<CountRecord['rows']> {
  const leader = await group.healthy()
  const followers = group.others(leader)
  const lockstep = new Lockstep([leader, ...followers])
  await lockstep.measure(WARM_STEPS, () => Promise.resolve())
  const idle = await lockstep.measure(STEPS, () => Promise.resolve())
  const rows: Record<string, Counts> = {}
  for (const { name, messagesPerStep, open, forwards } of workloads) {
    console.log(`counting ${name}`)
    const [entry = leader] = forwards === undefined ? [] : followers
    const client = await lockstep.finish(open(entry, name, messagesPerStep))
    await lockstep.repeat(WARM_STEPS, client.step)
    const busy = await lockstep.measure(STEPS, client.step)
    client.close()
    for (const [role, members] of Object.entries(ROLES)) {
      // The cost of an idle round is that of the instrument.
      const perMessage = (pick: (reading: Reading) => number): number => {
        const perRound = ({ readings, rounds }: Metered): number =>
          sum(readings.filter((_, member) => members.includes(member)).map(pick)) / members.length / rounds
        const total = (perRound(busy) - perRound(idle)) * busy.rounds
        return Number((total / STEPS / messagesPerStep).toPrecision(3))
      }
      const counts = COUNT_NAMES.map((count) => [count, perMessage((reading) => reading.counts[count])])
      rows[`${name} ${role}`] = Object.fromEntries(counts) as Counts
      if (filesMax > 0) printFiles(role, busy, perMessage)
    }
  }
  return rows
}

function printCounts(rows: CountRecord['rows']): void {
  printTable(
    ['per message', ...COUNT_NAMES],
    Object.entries(rows).map(([row, counts]) => [row, ...COUNT_NAMES.map((name) => String(counts[name]))]),
  )
  for (const { name, forwards } of selected) {
    if (forwards === undefined) continue
    const [forwarded, direct] = [rows[`${name} leader`], rows[`${forwards} leader`]]
    if (forwarded === undefined || direct === undefined) continue
    const ratios = COUNT_NAMES.map((count) => `${count} ${short(forwarded[count] / direct[count])}`)
    console.log(`The leader's cost of ${name} relative to ${forwards}: ${ratios.join(', ')}`)
  }
}

function printFiles(
  role: string,
  { readings }: Metered,
  perMessage: (pick: (reading: Reading) => number) => number,
): void {
  const files = new Map<string, number>()
  for (const place of new Set(readings.flatMap(({ callsByFunction }) => Object.keys(callsByFunction)))) {
    const file = sourceFileOf(place)
    files.set(file, (files.get(file) ?? 0) + perMessage(({ callsByFunction }) => callsByFunction[place] ?? 0))
  }
  for (const [file, calls] of [...files].sort((a, b) => b[1] - a[1]).slice(0, filesMax))
    console.log(`  ${role} ${short(calls).padStart(6)} ${file}`)
}

function check(run: CountRecord): void {
  const record = JSON.parse(readFileSync(RECORD_FILE, 'utf8')) as CountRecord
  const faults = differences(record, run)
  console.log(`Checked on ${run.runtime} against ${record.runtime}: ${gatedCounts(record, run).join(', ')}`)
  for (const fault of faults) console.log(`FAIL ${fault}`)
  if (faults.length > 0) {
    console.log('If the change is intended, run `npm run bench -- counts --write` and commit the record.')
    process.exitCode = 1
  }
  const rowCount = Object.keys({ ...record.rows, ...run.rows }).length
  console.log(`${rowCount - faults.length} passed, ${faults.length} failed`)
}
