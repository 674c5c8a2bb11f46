/**
 * Overloads one group whose members have a memory limit, in one way after another. During each overload it
 * acknowledges a message and asks every member for its status; afterwards it times the first accepted send.
 * With `--cgroup DIR`, each member runs in a new cgroup below DIR and must detect its limit. Otherwise
 * `memory.limitBytes` is set, and nothing enforces it.
 */
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { adminOf } from '../../harness/clients/admin.ts'
import { Group } from '../../harness/group.ts'
import { loopbackPlaces } from '../../harness/member.ts'
import { freePort } from '../../harness/ports.ts'
import { sleep } from '../../harness/wait.ts'
import { connect } from '../../src/client/index.ts'
import { benchProgram, startRead } from '../support/children.ts'
import { createLedger } from './ledger-admin.ts'
import { floodGrpc, floodRemoting, RETRY_MS, Tally } from './memory-floods.ts'
import { positive } from '../support/options.ts'
import { printTable } from '../support/report.ts'
import { type LoadPlan, runLoad } from '../load/run-load.ts'

const MIB = 1024 * 1024
const LARGE = Buffer.alloc(4 * MIB, 'x')
const CONNECTIONS = 96
const LARGE_SENDS = {
  topic: 'large',
  size: LARGE.length,
  connections: CONNECTIONS,
  inflight: 1,
  backoffMs: RETRY_MS,
}
const RECOVERY_MS = 15_000

interface Target {
  readonly cluster: Group
  readonly leader: string
  readonly remoting: readonly string[]
  readonly untilMs: number
  readonly tally: Tally
}

const OVERLOADS: Readonly<Record<string, (target: Target) => Promise<unknown>>> = {
  small: (target) =>
    floodSends({ addresses: [target.leader], topic: 'small', size: 16, batch: 64, inflight: 64 }, target),
  // It receives what `small` has sent.
  unacknowledged: ({ leader, untilMs, tally }) =>
    floodGrpc([leader], 32, untilMs, tally, async (client, at) => {
      const consumer = client.consumer({ topic: 'small', group: `hoard${at % 4}`, invisibleMs: 3_600_000 })
      return (await consumer.receive({ batchSize: 32 })).length
    }),
  large: (target) => floodSends({ ...LARGE_SENDS, addresses: target.cluster.endpoints }, target),
  remoting: ({ remoting, untilMs, tally }) =>
    Promise.all(
      Array.from({ length: CONNECTIONS }, (_, at) => {
        const send = at < 6 ? { body: Buffer.alloc(16), inflight: 1_000 } : { body: LARGE, inflight: 1 }
        return floodRemoting(
          remoting[at % remoting.length] ?? '',
          { topic: 'large', ...send },
          untilMs,
          tally,
        )
      }),
    ),
  ledger: floodLedger,
  // They receive what `large` and `remoting` have sent.
  readers: ({ cluster, untilMs, tally }) =>
    floodGrpc(cluster.endpoints, CONNECTIONS, untilMs, tally, async (client, at) => {
      return (await client.consumer({ topic: 'large', group: `read${at}` }).receive({ batchSize: 32 })).length
    }),
  stalled: async (target) => {
    const { cluster, leader, untilMs } = target
    const follower = cluster.members.find(({ endpoint }) => endpoint !== leader)
    // After the checks in the middle of the overload, it catches up under load.
    follower?.process?.kill('SIGSTOP')
    setTimeout(() => follower?.process?.kill('SIGCONT'), 0.75 * (untilMs - Date.now()))
    await floodSends({ ...LARGE_SENDS, addresses: [leader] }, target)
  },
}

const { values } = parseArgs({
  options: {
    megabytes: { type: 'string', default: '512' },
    seconds: { type: 'string', default: '10' },
    'small-seconds': { type: 'string', default: '150' },
    only: { type: 'string', default: Object.keys(OVERLOADS).join() },
    cgroup: { type: 'string' },
    folder: { type: 'string', default: tmpdir() },
  },
})
const limitBytes = Math.floor(positive('megabytes', values.megabytes) * MIB)
const chosen = values.only.split(',').map((name) => {
  const overload = OVERLOADS[name]
  if (overload === undefined)
    throw new Error(`--only takes ${Object.keys(OVERLOADS).join(', ')}, not ${name}`)
  const option = name === 'small' ? 'small-seconds' : 'seconds'
  return { name, overload, ms: 1000 * positive(option, values[option]) }
})
const folder = mkdtempSync(join(values.folder, 'dledger-bench-'))
const cgroups: string[] = []
const rows: string[][] = []
let cluster: Group | undefined
try {
  const remotingPorts = [await freePort(), await freePort(), await freePort()]
  const remoting = remotingPorts.map((port) => `127.0.0.1:${port}`)
  const places = (await loopbackPlaces(3)).map((place, n) => ({ ...place, prefix: confine(n + 1) }))
  cluster = await Group.start({
    places,
    folder,
    config: values.cgroup === undefined ? { memory: { limitBytes } } : {},
    memberConfig: (id) => ({ remoting: { listen: remoting[id - 1], vip: false } }),
  })
  for (const topic of ['small', 'large', 'probe']) await cluster.createTopic(topic)
  await createLedger((await cluster.healthy()).endpoint, 'bench')
  for (const { name, overload, ms } of chosen)
    rows.push([name, ...(await measure(cluster, remoting, overload, ms))])
} finally {
  await cluster?.close()
  for (const cgroup of cgroups) rmdirSync(cgroup)
  printTable(
    [
      'overload',
      'accepted',
      'busy',
      'failed',
      'anonymous MiB',
      'resident MiB',
      'ack ms',
      'status answers',
      'next send ms',
      'elections',
    ],
    rows,
  )
}
rmSync(folder, { recursive: true })
process.exit(0)

/** The generator does not retry, and gives each call 3 s. */
async function floodSends(
  plan: Omit<LoadPlan, 'seconds' | 'warmSeconds'>,
  { untilMs, tally }: Target,
): Promise<void> {
  const { load } = await runLoad({ ...plan, warmSeconds: 0, seconds: (untilMs - Date.now()) / 1000 }, [])
  tally.accepted += load.calls * (plan.batch ?? 1)
  tally.busy += load.busy
  if (load.failed > load.busy)
    tally.fail(`gRPC, the last of them: ${load.lastError}`, load.failed - load.busy)
}

async function floodLedger({ cluster, untilMs, tally }: Target): Promise<void> {
  const args = [
    benchProgram('memory/memory-ledger-load'),
    String(untilMs),
    String(CONNECTIONS),
    ...cluster.endpoints,
  ]
  const child = startRead(args, (line) => {
    const { accepted, busy, reasons } = JSON.parse(line) as {
      accepted: number
      busy: number
      reasons: [string, number][]
    }
    tally.accepted += accepted
    tally.busy += busy
    for (const [reason, count] of reasons) tally.fail(reason, count)
  })
  const [code] = await once(child, 'close')
  if (code !== 0) throw new Error(`the load generator ended with code ${code}`)
}

/** Creates the cgroup of a member, and returns the command that runs a program in it. */
function confine(id: number): string[] {
  if (values.cgroup === undefined) return []
  const cgroup = join(values.cgroup, `dledger-bench-${process.pid}-${id}`)
  mkdirSync(cgroup)
  cgroups.push(cgroup)
  const file = existsSync(join(cgroup, 'memory.max')) ? 'memory.max' : 'memory.limit_in_bytes'
  writeFileSync(join(cgroup, file), String(limitBytes))
  return ['sh', '-c', 'echo $$ > "$0/cgroup.procs" && exec "$@"', cgroup]
}

/** Rejects if a member has died, or if the acknowledgement or the send afterwards fails. */
async function measure(
  group: Group,
  remoting: readonly string[],
  overload: (target: Target) => Promise<unknown>,
  ms: number,
): Promise<string[]> {
  const leader = (await group.healthy()).endpoint
  await using probe = await connect({ endpoints: [leader], timeoutMs: RECOVERY_MS })
  await probe.send('probe', { body: 'before' })
  const consumer = probe.consumer({ topic: 'probe', group: 'probe', invisibleMs: 3_600_000 })
  const [held] = await consumer.receive({ batchSize: 1 })
  if (held === undefined) throw new Error('the probe message was not delivered')
  const term = async (): Promise<number> =>
    (await adminOf((await group.healthy()).endpoint).describeMember())?.term ?? Number.NaN
  const firstTerm = await term()
  const peaks = { RssAnon: 0, VmRSS: 0 }
  const watch = setInterval(() => {
    for (const field of ['RssAnon', 'VmRSS'] as const)
      peaks[field] = Math.max(peaks[field], ...group.pids.map((pid) => mebibytesOf(pid, field)))
  }, 50)
  const tally = new Tally()
  const check = async (): Promise<string[]> => {
    await sleep(ms / 3)
    const statuses = Promise.all(group.endpoints.map((address) => adminOf(address).describeMember()))
    return [await timed(held.ack()), `${(await statuses).filter(Boolean).length} of 3`]
  }
  const [checks] = await Promise.all([
    check(),
    overload({ cluster: group, leader, remoting, untilMs: Date.now() + ms, tally }),
  ])
  const recovery = await timed(probe.send('probe', { body: 'after' }))
  const elections = (await term()) - firstTerm
  clearInterval(watch)
  for (const [reason, count] of tally.reasons) console.log(`${count} × ${reason}`)
  const failed = tally.reasons.values().reduce((sum, count) => sum + count, 0)
  return [
    ...[tally.accepted, tally.busy, failed, peaks.RssAnon, peaks.VmRSS].map(String),
    ...checks,
    recovery,
    String(elections),
  ]
}

async function timed(work: Promise<unknown>): Promise<string> {
  const start = performance.now()
  await work
  return (performance.now() - start).toFixed(0)
}

/** 0 if the process is gone. */
function mebibytesOf(pid: number, field: string): number {
  const path = `/proc/${pid}/status`
  const status = existsSync(path) ? readFileSync(path, 'latin1') : ''
  return Math.round(Number(new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(status)?.[1] ?? 0) / 1024)
}
