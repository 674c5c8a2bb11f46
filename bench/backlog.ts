/**
 * A one-member group with a small and with a large backlog, in turns: restart time after a clean stop and after `kill -9`,
 * the rate of consuming a fixed number of messages right after a start, and peak memory. With `--folder`, the data
 * directories are kept and reused.
 */
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Admin } from './admin.ts'
import { fillBacklog } from './backlog-fill.ts'
import { sleep } from './children.ts'
import { type Cluster, type Member, startCluster } from './cluster.ts'
import { positive } from './options.ts'
import { PeakMemory } from './peak-memory.ts'
import { type Aim, median, printAims, printTable, short } from './report.ts'
import { runFlow } from './run-flow.ts'

const TOPIC = 'backlog'
const RECEIVERS = 64
const RATIO_MAX = 1.5
const POLL_MS = 5
const WAIT_MS_MAX = 300_000

/** A stopped member with its backlog, and what was measured of it. */
interface Subject {
  readonly messages: number
  readonly dataFolder: string
  readonly cluster: Cluster
  readonly member: Member
  readonly afterStopMs: number[]
  readonly afterKillMs: number[]
  readonly perSecond: number[]
  readonly consumingMegabytes: number[]
  readonly scrubbingMegabytes: number[]
}

const { values } = parseArgs({
  options: {
    small: { type: 'string', default: '10000000' },
    large: { type: 'string', default: '100000000' },
    consume: { type: 'string', default: '300000' },
    rounds: { type: 'string', default: '3' },
    // The first scrub of the tables begins after a minute, and reads all of them. 0 leaves this step out.
    idle: { type: 'string', default: '100' },
    folder: { type: 'string' },
  },
})
const sizes = [positive('small', values.small), positive('large', values.large)] as const
const consumed = Math.min(positive('consume', values.consume), ...sizes)
const rounds = positive('rounds', values.rounds)
const idleSeconds = values.idle === '0' ? 0 : positive('idle', values.idle)
const root = values.folder ?? mkdtempSync(join(tmpdir(), 'dledger-bench-'))

const small = await prepare(sizes[0])
const large = await prepare(sizes[1])
for (let round = 0; round < rounds; round += 1) {
  for (const subject of [small, large]) await measure(subject)
}
if (idleSeconds > 0) await Promise.all([small, large].map(idle))
if (values.folder === undefined) rmSync(root, { recursive: true, force: true })
report()

/** Fills the directory unless an earlier run has. Its first start reads all of it and is not measured. */
async function prepare(messages: number): Promise<Subject> {
  const folder = join(root, String(messages))
  const dataFolder = join(folder, 'data-1')
  const filled = join(folder, 'filled')
  if (!existsSync(filled)) {
    if (existsSync(folder)) throw new Error(`${folder} exists but was not filled to the end: delete it`)
    console.log(`filling ${folder}`)
    const empty = await startCluster(1, folder)
    await empty.createTopic(TOPIC)
    await stop(await empty.healthy())
    await fillBacklog(dataFolder, TOPIC, messages)
    writeFileSync(filled, '')
  }
  const cluster = await startCluster(1, folder)
  const member = await cluster.healthy()
  const stored = await new Admin(member.clientAddress).storedMessages(TOPIC)
  if (stored !== messages) throw new Error(`${folder} holds ${stored} messages instead of ${messages}`)
  await stop(member)
  const times = { afterStopMs: [], afterKillMs: [], perSecond: [] }
  return { messages, dataFolder, cluster, member, ...times, consumingMegabytes: [], scrubbingMegabytes: [] }
}

async function measure(subject: Subject): Promise<void> {
  const { cluster, member, dataFolder } = subject
  const memory = new PeakMemory(() => cluster.pids())
  subject.afterStopMs.push(await start(subject))
  // A new consumer group has the whole backlog before it.
  const plan = { address: member.clientAddress, topic: TOPIC, group: `bench-${Date.now()}` }
  const { flow } = await runFlow({ ...plan, receivers: RECEIVERS, drain: consumed }, [])
  if (flow.failed > 0) throw new Error(`${flow.failed} calls failed: ${flow.lastError}`)
  subject.perSecond.push(flow.ackedPerSecond)
  // A member that is killed while it still verifies table files in the background verifies all of them at its next start.
  await until('the table files are verified', () =>
    ['tables', 'index'].every((store) => existsSync(join(dataFolder, store, 'DEFER'))),
  )
  subject.consumingMegabytes.push(memory.stop())
  await cluster.kill(member)
  subject.afterKillMs.push(await start(subject))
  await stop(member)
  const { afterStopMs, afterKillMs, perSecond, consumingMegabytes } = subject
  const last = [afterStopMs, afterKillMs, perSecond, consumingMegabytes].map((all) => short(all.at(-1) ?? 0))
  console.log(`  ${subject.messages}: ${last.join(' | ')}`)
}

async function idle(subject: Subject): Promise<void> {
  const memory = new PeakMemory(() => subject.cluster.pids())
  await start(subject)
  await sleep(idleSeconds * 1000)
  subject.scrubbingMegabytes.push(memory.stop())
  await stop(subject.member)
}

/** Milliseconds from the start of the process until the member leads and has applied everything. */
async function start({ cluster, member }: Subject): Promise<number> {
  const began = performance.now()
  cluster.restart(member)
  await until('the member listens', () => isListening(member.clientAddress))
  // A new client, since one that has lost its connection backs off.
  const admin = new Admin(member.clientAddress)
  await until('the member leads', async () => {
    const status = await admin.describeMember()
    return status?.role === 'leader' && status.appliedIndex >= status.lastIndex
  })
  return performance.now() - began
}

async function stop({ process: child }: Member): Promise<void> {
  child.kill('SIGTERM')
  await once(child, 'exit')
}

async function isListening(address: string): Promise<boolean> {
  const [host = '', port] = address.split(':')
  const socket = connect(Number(port), host)
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy())
}

async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  for (const deadline = Date.now() + WAIT_MS_MAX; !(await holds()); await sleep(POLL_MS)) {
    if (Date.now() > deadline) throw new Error(`timed out waiting until ${what}; the logs are in ${root}`)
  }
}

function report(): void {
  const measures = (
    [
      ['restart after a clean stop, ms', 'afterStopMs'],
      ['restart after kill -9, ms', 'afterKillMs'],
      ['consumed messages/s', 'perSecond'],
      ['peak memory while consuming, MB', 'consumingMegabytes'],
      ['peak memory while idle and scrubbing, MB', 'scrubbingMegabytes'],
    ] as const
  ).filter(([, key]) => small[key].length > 0)
  printTable(
    ['median', `${small.messages} messages`, `${large.messages} messages`],
    measures.map(([what, key]) => [what, short(median(small[key])), short(median(large[key]))]),
  )
  printAims(
    measures.map(([what, key]): Aim => {
      const ratio = median(large[key]) / median(small[key])
      const isRate = key === 'perSecond'
      return {
        what: `${what}: ${isRate ? 'small / large' : 'large / small'}`,
        value: isRate ? 1 / ratio : ratio,
        rule: 'at most',
        bound: RATIO_MAX,
      }
    }),
  )
}
