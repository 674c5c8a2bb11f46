/**
 * Members that are behind while the group serves. A new member with an empty folder gets 1 GiB of log while 5,000
 * entries of 1 KiB a second are appended; then one that was away comes back while the group appends as fast as it can.
 * How fast does the log travel, does either reach the tail, and what do appends notice?
 */
import { join } from 'node:path'
import { Group } from '../harness/group.ts'
import type { Member } from '../harness/member.ts'
import { eventually, sleep } from '../harness/wait.ts'
import { untilAtTail } from './at-the-tail.ts'
import { openClient } from '../src/rpc/client.ts'
import type { MembersCalls } from '../src/rpc/generated/members-types.ts'
import { createLedger } from './ledger-admin.ts'
import { logBytes } from './log-bytes.ts'
import { withOptions } from './options.ts'
import { PeakMemory } from './peak-memory.ts'
import { printFigures, printTable, short } from './report.ts'
import { type LedgerLoadPlan, type LedgerMeasured, runLedgerLoad } from './run-ledger-load.ts'

const LEDGER = 'bench'
/** A member that is so little behind has reached the tail. */
const LAG_MS = 250
const CALL_MS = 5_000
const MS_MAX = 90_000
/** At the end the load goes on for so long, so that staying at the tail shows. */
const AFTER_MS = 2_000

/** How a member caught up, and what the load saw meanwhile. */
interface CaughtUp {
  readonly what: string
  readonly bytes: number
  readonly ms: number
  readonly load: LedgerMeasured['load']
}

await withOptions({ seconds: 5, rounds: 1 }, async ({ folder, seconds, megabytes }) => {
  const cluster = await Group.start({ count: 3, folder })
  const leader = await cluster.healthy()
  const members = [...cluster.members]
  const memory = new PeakMemory(() => members.map((member) => member.pid))
  await createLedger(leader.endpoint, LEDGER)
  const plan = { address: leader.endpoint, ledger: LEDGER, warm: 1, seconds: 600 }
  const full = { ...plan, entries: 64, inflight: 128, rate: 0 }
  const logOf = (id: number): number => logBytes(join(folder, `data-${id}`))
  while (logOf(leader.id) < megabytes * 1024 ** 2) await runLedgerLoad({ ...full, seconds }, [])
  console.log(`log: ${short(logOf(leader.id) / 1e6)} MB`)

  const paced = { ...plan, entries: 1, inflight: 0, rate: 5_000 }
  const added = await underLoad('empty member, 5,000 entries/s', paced, async () => {
    const member = await cluster.joining(4)
    members.push(member)
    await add(member, leader)
    const ms = await untilAtTail(leader.endpoint, member.endpoint, LAG_MS, MS_MAX)
    return { bytes: logOf(4), ms }
  })
  const back = await comesBack(cluster, leader, full, seconds, logOf)
  const memoryPeak = memory.stop()
  await Promise.all(members.map((member) => member.signal('SIGKILL')))
  tell([added, back], memoryPeak)
})

/** Resolves when the leader has begun to send the log to the new member. */
async function add({ id, peerAddress, endpoint }: Member, leader: Member): Promise<void> {
  await using members = openClient<MembersCalls>({ service: 'dledger.v1.Members', address: leader.endpoint })
  const request = { id, peerEndpoint: peerAddress, clientEndpoint: endpoint, listens: false }
  await eventually(() => members.call('Add', request, { timeoutMs: CALL_MS }), MS_MAX)
}

/** A follower is killed, the others go on at full speed, and so they do when it is back. */
async function comesBack(
  cluster: Group,
  leader: Member,
  full: LedgerLoadPlan,
  seconds: number,
  logOf: (id: number) => number,
): Promise<CaughtUp> {
  const away = cluster.members.find((member) => member !== leader)
  if (away === undefined) throw new Error('the group has followers')
  await away.signal('SIGKILL')
  const had = logOf(away.id)
  await runLedgerLoad({ ...full, seconds }, [])
  return underLoad('member that was away, full load', full, async () => {
    away.start()
    const ms = await untilAtTail(leader.endpoint, away.endpoint, LAG_MS, MS_MAX)
    return { bytes: logOf(away.id) - had, ms }
  })
}

async function underLoad(
  what: string,
  plan: LedgerLoadPlan,
  run: () => Promise<{ readonly bytes: number; readonly ms: number }>,
): Promise<CaughtUp> {
  let end: () => void = () => undefined
  const load = runLedgerLoad(plan, [], new Promise<void>((resolve) => (end = resolve)))
  await sleep(plan.warm * 1_000)
  const { bytes, ms } = await run()
  console.log(`  ${what}: ${short(bytes / 1e6)} MB in ${short(ms / 1e3)} s`)
  await sleep(AFTER_MS)
  end()
  return { what, bytes, ms, load: (await load).load }
}

function tell(runs: readonly CaughtUp[], memoryPeak: number): void {
  printTable(
    ['who catches up, and load', 'MB', 'at the tail after s', 'MB/s', 'entries/s', 'p50 ms', 'p99 ms'],
    runs.map(({ what, bytes, ms, load }) => [
      what,
      short(bytes / 1e6),
      short(ms / 1e3),
      short(bytes / ms / 1e3),
      short(load.entriesPerSecond),
      short(load.latencyMs.p50),
      short(load.latencyMs.p99),
    ]),
  )
  const failed = runs.reduce((sum, { load }) => sum + load.failed, 0)
  printFigures({ 'failed appends': failed, 'peak memory of a member, MB': memoryPeak })
}
