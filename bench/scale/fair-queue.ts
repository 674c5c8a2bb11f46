/**
 * A wildcard group as a fair queue: the median delay of tenants with one lite topic each, beside a tenant with a large backlog,
 * against the same load on a parent topic without that tenant. The two take turns on one group of three.
 */
import { runCli } from '../../harness/clients/cli.ts'
import { RawClient } from '../../harness/clients/raw-client.ts'
import { Group } from '../../harness/group.ts'
import { eventually, sleep } from '../../harness/wait.ts'
import { writeFigures } from '../support/figures.ts'
import { positive, withOptions } from '../support/options.ts'
import { median, printFigures, sum } from '../support/report.ts'

const [CALM, FLOODED] = ['calm', 'flooded']
const FLOOD = 'flood'
const TENANTS = 50
const SEND_EVERY_MS = 5
const WORKERS = 8
/** The time that a worker spends on each message. At 0, the backlog is delivered as fast as the broker can. */
const HANDLER_TIMES_MS = [1, 0]
const FILL_BATCH = 500
const FILL_SENDERS = 4
const RATIO_MAX = 2
const [LITE, OK] = [5, 20_000]
/** A new group takes a moment to reach the format level of wildcard groups. */
const CREATE_MS_MAX = 30_000

interface Run {
  readonly medianMs: number
  /** The messages of the backlog that were delivered meanwhile. */
  readonly flooded: number
}

const backlogAt = process.argv.indexOf('--backlog')
const backlog = backlogAt < 0 ? 1_000_000 : positive('backlog', process.argv.splice(backlogAt, 2)[1] ?? '')

await withOptions({ seconds: 5, rounds: 3 }, async ({ seconds, warm, rounds, folder, out }) => {
  const group = await Group.start({ folder, longElections: true })
  try {
    const { endpoint } = await group.healthy()
    const cli = (...words: string[]): Promise<unknown> => runCli([...words, '-e', endpoint])
    for (const name of [CALM, FLOODED]) {
      await eventually(() => cli('group', 'create', name, '--lite-wildcard'), CREATE_MS_MAX)
      await cli('topic', 'create', name, '--type', 'LITE')
    }
    await fill(endpoint)
    await measure(endpoint, CALM, warm, 0)
    let left = backlog - (await measure(endpoint, FLOODED, warm, 1)).flooded
    for (const handlerMs of HANDLER_TIMES_MS) {
      const pairs: (readonly [alone: Run, beside: Run])[] = []
      for (let round = 0; round < rounds; round++) {
        const alone = await measure(endpoint, CALM, seconds, handlerMs)
        pairs.push([alone, await measure(endpoint, FLOODED, seconds, handlerMs)])
      }
      const flooded = sum(pairs.map(([, beside]) => beside.flooded))
      left -= flooded
      if (left <= 0) throw new Error('the backlog ended during the measurement; raise --backlog')
      const ratio = median(pairs.map(([alone, beside]) => beside.medianMs / alone.medianMs))
      printFigures({
        'handler, ms per message': handlerMs,
        'median delay alone, ms': median(pairs.map(([alone]) => alone.medianMs)),
        'median delay beside the backlog, ms': median(pairs.map(([, beside]) => beside.medianMs)),
        'backlog delivered, messages/s': flooded / (rounds * seconds),
        'backlog left, messages': left,
        'beside / alone': ratio,
      })
      writeFigures(out, 'fair-queue', { [`${handlerMs}ms.delayRatio`]: ratio })
      if (ratio <= RATIO_MAX) continue
      console.error(`the backlog multiplies the median delay by more than ${RATIO_MAX}`)
      process.exitCode = 1
    }
  } finally {
    await group.close()
  }
})

async function send(client: RawClient, topic: string, liteTopic: string, bodies: string[]): Promise<void> {
  const messages = bodies.map((body) => ({ body, system: { messageType: LITE, liteTopic } }))
  const { status } = await client.send(topic, messages)
  if (status?.code !== OK) throw new Error(`a send failed: ${status?.message}`)
}

async function fill(endpoint: string): Promise<void> {
  const client = new RawClient(endpoint)
  let left = backlog
  const sendAll = async (): Promise<void> => {
    while (left > 0) {
      const count = Math.min(left, FILL_BATCH)
      left -= count
      await send(
        client,
        FLOODED,
        FLOOD,
        Array.from({ length: count }, () => 'x'.repeat(100)),
      )
    }
  }
  await Promise.all(Array.from({ length: FILL_SENDERS }, sendAll)).finally(() => client.close())
}

/** A delay runs from the start of a send to its delivery. The run ends when every message of the tenants has arrived. */
async function measure(endpoint: string, name: string, seconds: number, handlerMs: number): Promise<Run> {
  const count = Math.ceil((seconds * 1000) / SEND_EVERY_MS)
  const delays: number[] = []
  let flooded = 0
  const work = async (client: RawClient): Promise<void> => {
    while (delays.length < count) {
      const { messages } = await client.receive(name, name, { waitMs: 1_000 })
      const now = performance.now()
      for (const { body, systemProperties } of messages) {
        if (systemProperties?.liteTopic === FLOOD) flooded++
        else delays.push(now - Number(Buffer.from(body).toString()))
      }
      if (messages.length === 0) continue
      if (handlerMs > 0) await sleep(handlerMs * messages.length)
      await client.ack(name, name, messages)
    }
  }
  const produce = async (client: RawClient): Promise<void> => {
    const failures: unknown[] = []
    const startMs = performance.now()
    for (let at = 0; at < count && failures.length === 0; at++) {
      await sleep(Math.max(0, startMs + at * SEND_EVERY_MS - performance.now()))
      send(client, name, `tenant-${at % TENANTS}`, [String(performance.now())]).catch((error: unknown) =>
        failures.push(error),
      )
    }
    while (delays.length < count && failures.length === 0) await sleep(10)
    if (failures.length > 0) throw failures[0]
  }
  const clients = Array.from({ length: 1 + WORKERS }, () => new RawClient(endpoint))
  try {
    await Promise.all(clients.map((client, at) => (at === 0 ? produce(client) : work(client))))
  } finally {
    for (const client of clients) client.close()
  }
  return { medianMs: median(delays), flooded }
}
