/**
 * Whether a group stays flat under a long load: 1 KiB messages with keys are sent, received and acknowledged while
 * retention deletes the oldest segments. Meanwhile a probe sends a message and queries its key, on each member in turn.
 */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { newMessageId, RawClient } from '../../harness/clients/raw-client.ts'
import { Group } from '../../harness/group.ts'
import { freePort } from '../../harness/ports.ts'
import { sleep } from '../../harness/wait.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { FailoverClient } from '../../src/client/tools/failover-client.ts'
import { Load } from '../../src/load/load.ts'
import { Code } from '../../src/rpc/generated/apache-enums.ts'
import type { QueryCalls } from '../../src/rpc/generated/query-types.ts'
import { cpuMicros, residentBytes } from '../meters/cpu.ts'
import { writeFigures } from '../support/figures.ts'
import { positive } from '../support/options.ts'
import { median, printFigures, short, sum } from '../support/report.ts'
import { topicNames } from '../load/topic-names.ts'

const MEMBERS = 3
const CONNECTIONS = 4
const BACKLOG_MAX = 2_000
const WARM_MS = 3_000
const PROBE_PAUSE_MS = 1_000
const QUERY_MS_MAX = 15_000
const COLUMNS = {
  seconds: 7,
  'messages/s': 11,
  'CPU µs': 7,
  leader: 7,
  'RSS MB, leader first': 21,
  'disk MB': 8,
  'index lag': 10,
  'found, p50 ms': 14,
  'max ms': 7,
  'not found': 10,
}

interface Interval {
  readonly perSecond: number
  /** Per message and member, the leader first. */
  readonly cpuMicros: readonly number[]
  readonly megabytes: readonly number[]
  /** The most messages that a member had not indexed at a probe. */
  readonly lag: number
  /** From the start of each probe's send until its query returned it; `undefined` if the query failed or was empty. */
  readonly foundMs: readonly (number | undefined)[]
}

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '20' },
    /** Seconds per printed line, and from the end of the load to the last measurement of memory. */
    interval: { type: 'string', default: '60' },
    after: { type: 'string', default: '60' },
    /** Messages per second; full speed if not given. */
    rate: { type: 'string' },
    batch: { type: 'string', default: '1' },
    /** Several topics have 64 queues each. */
    topics: { type: 'string', default: '1' },
    /** `retention.bytes` in MiB. */
    megabytes: { type: 'string', default: '512' },
    folder: { type: 'string' },
    out: { type: 'string', default: '' },
  },
})
const seconds = 60 * positive('minutes', values.minutes)
const intervalSeconds = Math.min(seconds, positive('interval', values.interval))
const afterSeconds = positive('after', values.after)
const rate = values.rate === undefined ? 0 : positive('rate', values.rate)
const batch = Math.ceil(positive('batch', values.batch))
const topics = topicNames('bench', Math.ceil(positive('topics', values.topics)))
const retentionMegabytes = Math.ceil(positive('megabytes', values.megabytes))

const folder = mkdtempSync(join(values.folder ?? tmpdir(), 'dledger-bench-'))
const metricsPorts = await Promise.all(Array.from({ length: MEMBERS }, () => freePort()))
const group = await Group.start({
  count: MEMBERS,
  folder,
  config: { log: { segmentBytes: '64MiB' }, retention: { bytes: `${retentionMegabytes}MiB` } },
  memberConfig: (id) => ({ listen: { metrics: `127.0.0.1:${metricsPorts[id - 1]}` } }),
})
const leader = await group.healthy()
for (const topic of topics) await leader.admin.createTopic(topic, topics.length > 1 ? 64 : 0)
const pids = [leader, ...group.others(leader)].map(({ pid }) => pid)
const before = megabytes()

const load = new Load({
  targets: [{ address: leader.endpoint }],
  topics,
  backoffMs: 0,
  backlogMax: BACKLOG_MAX,
  produce: {
    connections: CONNECTIONS,
    inflight: 256,
    bodyBytes: 1024,
    batch,
    rate,
    isKeyed: true,
    callsMax: Number.POSITIVE_INFINITY,
    attemptsMax: 1,
    attemptMsMax: 30_000,
  },
  consume: {
    connections: CONNECTIONS,
    receivers: Math.max(32, topics.length),
    group: 'bench',
    messagesMax: 32,
    pollSeconds: 20,
    invisibleSeconds: 60,
    rate: 0,
  },
})
await sleep(WARM_MS)
let probes: { readonly lag: number; readonly foundMs: number | undefined }[] = []
const stop = new AbortController()
const probing = probe()
printLine(Object.keys(COLUMNS))
const intervals: Interval[] = []
for (let n = 1; n <= Math.round(seconds / intervalSeconds); n++) {
  intervals.push(await measure())
  printInterval(n * intervalSeconds, intervals[n - 1] as Interval)
}
stop.abort()
await load.stop(1_000)
await Promise.all([probing, sleep(afterSeconds * 1_000)])
const after = megabytes()
await group.close()
if (values.folder === undefined) rmSync(folder, { recursive: true, force: true })
else console.log(`data and logs: ${folder}`)
report()

async function measure(): Promise<Interval> {
  load.restartInterval()
  const cpuBefore = pids.map(cpuMicros)
  await sleep(intervalSeconds * 1_000)
  const { consumed, seconds: measured } = load.measure()
  const ended = probes
  probes = []
  return {
    perSecond: consumed / measured,
    cpuMicros: pids.map((pid, n) => (cpuMicros(pid) - (cpuBefore[n] ?? 0)) / consumed),
    megabytes: megabytes(),
    lag: Math.max(0, ...ended.map(({ lag }) => lag)),
    foundMs: ended.map(({ foundMs }) => foundMs),
  }
}

async function probe(): Promise<void> {
  const [topic = ''] = topics
  const sender = new RawClient(leader.endpoint)
  for (let n = 0; !stop.signal.aborted; n = (n + 1) % MEMBERS) {
    const lag = await indexLag(metricsPorts[n] ?? 0)
    const client = new FailoverClient<QueryCalls>(group.endpoints.slice(n, n + 1), 'dledger.v1.Query')
    const key = newMessageId()
    const startedAt = performance.now()
    try {
      const { status } = await sender.send(topic, [{ body: 'probe', system: { keys: [key] } }])
      if (status?.code !== Code.OK) throw new BrokerError('BUSY', `the send failed: ${status?.message}`)
      const { messages } = await client.call('QueryMessages', { topic, key }, { timeoutMs: QUERY_MS_MAX })
      probes.push({ lag, foundMs: messages.length === 1 ? performance.now() - startedAt : undefined })
    } catch (error) {
      console.log(`  probe of member ${n + 1}: ${(error as Error).message}`)
      probes.push({ lag, foundMs: undefined })
    }
    client.close()
    await sleep(PROBE_PAUSE_MS)
  }
  sender.close()
}

async function indexLag(port: number): Promise<number> {
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
  return Number(/^rocketmq_dledger_index_behind_messages\S* (\S+)/m.exec(text)?.[1])
}

function megabytes(): number[] {
  return pids.map((pid) => Math.round(residentBytes(pid) / 1e6))
}

/** The allocated bytes of the leader's data directory. */
function diskBytes(): number {
  const names = readdirSync(leader.dataFolder, { recursive: true, encoding: 'utf8' })
  return (
    512 *
    sum(names.map((name) => statSync(join(leader.dataFolder, name), { throwIfNoEntry: false })?.blocks ?? 0))
  )
}

function printInterval(atSeconds: number, interval: Interval): void {
  const found = interval.foundMs.filter((ms) => ms !== undefined)
  printLine([
    String(atSeconds),
    ...[interval.perSecond, sum(interval.cpuMicros), interval.cpuMicros[0] ?? 0].map(short),
    interval.megabytes.join(' '),
    short(diskBytes() / 1e6),
    String(interval.lag),
    ...[median(found), Math.max(...found)].map((ms) => (found.length === 0 ? '-' : short(ms))),
    `${interval.foundMs.length - found.length} of ${interval.foundMs.length}`,
  ])
}

function printLine(cells: readonly string[]): void {
  const widths = Object.values(COLUMNS)
  console.log(cells.map((cell, n) => cell.padStart(widths[n] ?? 0)).join(' '))
}

/** Compares the last quarter of the run with the second. In the first, caches and the deduplication window fill. */
function report(): void {
  const quarter = Math.ceil(intervals.length / 4)
  const [early, late] = [intervals.slice(quarter, 2 * quarter), intervals.slice(-quarter)]
  const drift = (of: (interval: Interval) => number): number => median(late.map(of)) / median(early.map(of))
  const rates = intervals.map(({ perSecond }) => perSecond)
  const foundMs = [...intervals.flatMap((interval) => interval.foundMs), ...probes.map((one) => one.foundMs)]
  const found = foundMs.filter((ms) => ms !== undefined)
  const { tally } = load
  printFigures({
    'messages/s, median': median(rates),
    'slowest interval, relative to the median': Math.min(...rates) / median(rates),
    'last quarter relative to the second: rate': drift(({ perSecond }) => perSecond),
    'last quarter relative to the second: CPU per message': drift((interval) => sum(interval.cpuMicros)),
    'last quarter relative to the second: memory': drift((interval) => Math.max(...interval.megabytes)),
    'longest time until a key was found, ms': found.length === 0 ? Number.NaN : Math.max(...found),
    [`probes that were not found, of ${foundMs.length}`]: foundMs.length - found.length,
    'failed calls of the load': tally.errors + tally.busy,
  })
  if (tally.lastFailure !== undefined) console.log(`last failure: ${tally.lastFailure.message}`)
  console.log(`RSS MB before the load: ${before.join(' ')}; ${afterSeconds} s after it: ${after.join(' ')}`)
  writeFigures(values.out, 'sustained', {
    minutes: seconds / 60,
    perSecondMin: Math.min(...rates),
    perSecondMax: Math.max(...rates),
    leaderMegabytes: Math.max(...intervals.map((interval) => interval.megabytes[0] ?? 0)),
  })
}
