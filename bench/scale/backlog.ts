/**
 * One member with a large backlog of small messages: its start time, memory, store rate and catch-up rate. The data in
 * `--folder` is kept and topped up to `--messages`, so only the first run pays for the fill.
 */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { RawClient } from '../../harness/clients/raw-client.ts'
import { Group } from '../../harness/group.ts'
import { loopbackPlace, type MemberPlace } from '../../harness/member.ts'
import { cpuMicros } from '../meters/cpu.ts'
import { writeFigures } from '../support/figures.ts'
import { positive } from '../support/options.ts'
import { PeakMemory } from '../meters/peak-memory.ts'
import { printFigures, printTable, short, sum } from '../support/report.ts'
import { runFlow } from '../load/run-flow.ts'
import { type LoadPlan, runLoad } from '../load/run-load.ts'

const TOPIC = 'backlog'
const BATCH = 128
const FILL_STEP_MESSAGES = 5_000_000
const RECEIVERS = 64
const CODE_OK = 20_000

/** What a step measured: `value` is in seconds or in messages per second. */
interface Result {
  readonly value: number
  readonly text: string
}

const { values } = parseArgs({
  options: {
    messages: { type: 'string', default: '100000000' },
    size: { type: 'string', default: '64' },
    seconds: { type: 'string', default: '10' },
    drain: { type: 'string', default: '1000000' },
    folder: { type: 'string' },
    out: { type: 'string', default: '' },
    'fill-only': { type: 'boolean', default: false },
  },
})
const messagesMin = positive('messages', values.messages)
const size = positive('size', values.size)
const seconds = positive('seconds', values.seconds)
const drain = Math.min(positive('drain', values.drain), messagesMin)
const folder = values.folder ?? mkdtempSync(join(tmpdir(), 'dledger-bench-'))
const rows: string[][] = []

Group.waitMsMax = 600_000
const group = await Group.start({
  places: [await keptPlace()],
  folder,
  config: { retention: { hours: 1_000_000 } },
})
const member = group.member(1)
if (!(await member.admin.hasTopic(TOPIC))) await group.createTopic(TOPIC)
await fill()
if (!values['fill-only']) await measure()
await member.signal('SIGTERM')
await group.close()
if (values.folder === undefined) rmSync(folder, { recursive: true, force: true })

/** The log records the member's addresses, so each run on a folder uses those of the first. */
async function keptPlace(): Promise<MemberPlace> {
  const file = join(folder, 'place.json')
  mkdirSync(folder, { recursive: true })
  if (!existsSync(file)) writeFileSync(file, JSON.stringify(await loopbackPlace()))
  return JSON.parse(readFileSync(file, 'utf8')) as MemberPlace
}

async function fill(): Promise<void> {
  for (let stored = await backlog(); stored < messagesMin; stored = await backlog()) {
    const calls = Math.ceil(Math.min(messagesMin - stored, FILL_STEP_MESSAGES) / BATCH)
    await step(`fill from ${stored}`, () => store({ calls, seconds: 0, warmSeconds: 0 }))
  }
}

async function measure(): Promise<void> {
  const figures = {
    'messages in the backlog': await backlog(),
    'log, GB': ((await member.admin.describeMember())?.logBytes ?? Number.NaN) / 1e9,
  }
  await member.signal('SIGTERM')
  const started = await step('start after a clean stop', start)
  const consumed = await step(`consume the oldest ${drain}`, catchUp)
  const stored = await step(`store in batches of ${BATCH}`, () => store({ seconds, warmSeconds: 2 }))
  await member.signal('SIGKILL')
  const recovered = await step('start after kill -9', start)
  printTable([`one member, ${size}-byte bodies`, 'measured', 'peak memory, MB'], rows)
  printFigures(figures)
  writeFigures(values.out, 'backlog', {
    logGigabytes: figures['log, GB'],
    startSeconds: started.value,
    startMegabytes: started.megabytes,
    consumePerSecond: consumed.value,
    consumeMegabytes: consumed.megabytes,
    storePerSecond: stored.value,
    storeMegabytes: stored.megabytes,
    recoverSeconds: recovered.value,
    recoverMegabytes: recovered.megabytes,
  })
}

async function step(
  name: string,
  work: () => Promise<Result>,
): Promise<{ value: number; megabytes: number }> {
  const memory = new PeakMemory(() => group.pids)
  const { value, text } = await work()
  const megabytes = memory.stop()
  const row = [name, text, short(megabytes)]
  rows.push(row)
  console.log(`  ${row.join(' | ')} MB`)
  return { value, megabytes }
}

/** The messages that the topic still holds. */
async function backlog(): Promise<number> {
  return (await member.admin.describeTopic(TOPIC)).summary.messageCount
}

async function store(length: Pick<LoadPlan, 'calls' | 'seconds' | 'warmSeconds'>): Promise<Result> {
  const plan = { addresses: [member.endpoint], topic: TOPIC, size, batch: BATCH, inflight: 8, attempts: 20 }
  const { load, cpuMicrosPerMessage } = await runLoad({ ...plan, ...length }, group.pids)
  if (load.failed > 0) throw new Error(`${load.failed} calls failed: ${load.lastError}`)
  return rateOf(load.messagesPerSecond, cpuMicrosPerMessage)
}

/** A new consumer group starts at the oldest message. */
async function catchUp(): Promise<Result> {
  const name = `catch-up-${Date.now()}`
  const plan = { address: member.endpoint, topic: TOPIC, group: name, receivers: RECEIVERS, drain }
  const { flow, cpuMicrosPerMessage } = await runFlow(plan, group.pids)
  if (flow.failed > 0) throw new Error(`${flow.failed} calls failed: ${flow.lastError}`)
  await member.admin.call('DeleteGroup', { name })
  return rateOf(flow.ackedPerSecond, cpuMicrosPerMessage)
}

async function start(): Promise<Result> {
  const startedAt = performance.now()
  await group.startAll()
  const client = new RawClient(member.endpoint)
  const { status } = await client.send(TOPIC, [{ body: Buffer.alloc(size) }])
  const elapsedSeconds = (performance.now() - startedAt) / 1000
  client.close()
  if (status?.code !== CODE_OK) throw new Error(`the first send failed: ${status?.message}`)
  const text = `${short(elapsedSeconds)} s to the first stored message, ${short(cpuMicros(member.pid) / 1e6)} s of CPU`
  return { value: elapsedSeconds, text }
}

function rateOf(perSecond: number, cpuMicrosPerMessage: readonly number[]): Result {
  return {
    value: perSecond,
    text: `${perSecond} messages/s, ${short(sum(cpuMicrosPerMessage))} µs of CPU each`,
  }
}
