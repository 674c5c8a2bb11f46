/**
 * Appending 1 KiB entries to a ledger through AppendStream against its ceiling in the same run: a server that only
 * writes what comes to three files side by side with fdatasync. Batches of 64 and one by one, 1,024 under way. For the
 * latency both get half of the rate that is aimed at. Beside it what the disk alone allows. All on this machine.
 */
import { Group } from '../harness/group.ts'
import type { Member } from '../harness/member.ts'
import { killHard } from '../harness/processes.ts'
import { benchProgram, startRead } from './children.ts'
import { diskBytesPerSecond } from './disk-limit.ts'
import { createLedger } from './ledger-admin.ts'
import { type BenchOptions, withOptions } from './options.ts'
import { PeakMemory } from './peak-memory.ts'
import { median, printFigures, printTable, short } from './report.ts'
import { type LedgerMeasured, runLedgerLoad } from './run-ledger-load.ts'

const LEDGER = 'bench'
const ENTRY_BYTES = 1_024
const BATCH = 64
const BATCHES_UNDER_WAY = 128
const SINGLES_UNDER_WAY = 1_024
const DISK_ROUND_BYTES = 4 * 1024 * 1024
/** Entries a second that are aimed at: in batches, and one by one. */
/** Entries a second in the paced runs. */
const PACED_BATCHED = 50_000
const PACED_SINGLE = 10_000

/** One thing that is measured each round. */
interface Subject {
  readonly name: string
  readonly address: string
  readonly processes: readonly { readonly name: string; readonly pid: number }[]
  readonly entries: number
  readonly inflight: number
  readonly runs: LedgerMeasured[]
}

await withOptions({ seconds: 4, rounds: 3 }, async (options) => {
  const ceiling = await startCeiling(options.folder)
  const three = await Group.start({ count: 3, folder: `${options.folder}/three` })
  const memory = new PeakMemory(() => three.pids)
  const leader = await three.healthy()
  await createLedger(leader.endpoint, LEDGER)
  const onCeiling = {
    address: ceiling.address,
    processes: [{ name: 'ceiling', pid: ceiling.child.pid ?? 0 }],
  }
  const onThree = { address: leader.endpoint, processes: named(three.members, leader) }
  const batches = { entries: BATCH, inflight: BATCHES_UNDER_WAY }
  const singles = { entries: 1, inflight: SINGLES_UNDER_WAY }
  const subjects: Subject[] = [
    { name: `ceiling, batches of ${BATCH}`, ...onCeiling, ...batches, runs: [] },
    { name: `three nodes, batches of ${BATCH}`, ...onThree, ...batches, runs: [] },
    { name: 'ceiling, one by one', ...onCeiling, ...singles, runs: [] },
    { name: 'three nodes, one by one', ...onThree, ...singles, runs: [] },
  ]
  const disk: number[] = []
  for (let round = 1; round <= options.rounds; round += 1) {
    console.log(`round ${round} of ${options.rounds}`)
    disk.push(await diskBytesPerSecond(options.folder, 3, DISK_ROUND_BYTES, 2))
    // Every second round goes backwards, so that a machine that slows down favours nobody.
    for (const subject of round % 2 === 1 ? subjects : [...subjects].reverse())
      await measure(subject, options, 0)
  }
  const paced = subjects.map((subject) => ({ ...subject, name: `${subject.name}, paced`, runs: [] }))
  for (let round = 1; round <= options.rounds; round += 1) {
    for (const subject of paced) {
      const rate = subject.entries === 1 ? PACED_SINGLE : PACED_BATCHED
      await measure(subject, options, rate / subject.entries)
    }
  }
  const megabytes = memory.stop()
  await Promise.all([three.close(), killHard(ceiling.child)])
  tell(subjects, paced, median(disk) / ENTRY_BYTES, megabytes)
})

async function measure(subject: Subject, options: BenchOptions, rate: number): Promise<void> {
  const { address, entries, inflight, processes } = subject
  const { warm, seconds } = options
  const run = await runLedgerLoad(
    { address, ledger: LEDGER, entries, inflight, rate, warm, seconds },
    processes.map((one) => one.pid),
  )
  subject.runs.push(run)
  const { load } = run
  const trouble = load.failed > 0 ? `, ${load.failed} FAILED` : ''
  const { p50, p99 } = load.latencyMs
  console.log(`  ${subject.name}: ${load.entriesPerSecond} entries/s, p50 ${p50} ms, p99 ${p99} ms${trouble}`)
}

function startCeiling(folder: string): Promise<{ child: ReturnType<typeof startRead>; address: string }> {
  return new Promise((resolve) => {
    const child = startRead([benchProgram('ledger-ceiling'), folder], (line) =>
      resolve({ child, address: `127.0.0.1:${line.split(' ').pop() ?? ''}` }),
    )
  })
}

function named(members: readonly Member[], leader: Member): Subject['processes'] {
  return members.map((member) => ({
    name: member === leader ? 'leader' : 'follower',
    pid: member.pid,
  }))
}

function tell(
  subjects: readonly Subject[],
  paced: readonly Subject[],
  diskPerSecond: number,
  megabytes: number,
): void {
  const [ceiling, three, ceilingOne, one] = subjects
  if (!ceiling || !three || !ceilingOne || !one) throw new Error('a subject is missing')
  const rows = [...subjects, ...paced].map((subject) => [
    subject.name,
    short(rateOf(subject)),
    short(rateOf(subject) / rateOf(subject.entries === 1 ? ceilingOne : ceiling)),
    short(rateOf(subject) / diskPerSecond),
    short(median(subject.runs.map((run) => run.load.latencyMs.p50))),
    short(p99Of(subject)),
    subject.processes.map(({ name }, n) => `${name} ${short(cpuOf(subject, n))}`).join(', '),
  ])
  console.log(
    `the disk alone, three files side by side, 4 MiB a round: ${short(diskPerSecond)} entries/s each`,
  )
  printTable(
    ['1 KiB entries', 'entries/s', 'of ceiling', 'of disk', 'p50 ms', 'p99 ms', 'CPU us an entry'],
    rows,
  )
  const failed = [...subjects, ...paced].reduce(
    (sum, { runs }) => sum + runs.reduce((n, run) => n + run.load.failed, 0),
    0,
  )
  printFigures({ 'failed appends': failed, 'peak memory of a member, MB': megabytes })
}

function rateOf(subject: Subject): number {
  return median(subject.runs.map((run) => run.load.entriesPerSecond))
}

function p99Of(subject: Subject): number {
  return median(subject.runs.map((run) => run.load.latencyMs.p99))
}

function cpuOf(subject: Subject, process: number): number {
  return median(subject.runs.map((run) => run.cpuMicrosPerEntry[process] ?? 0))
}
