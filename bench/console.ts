/**
 * What observation costs: one group of three takes sends at full speed, in turns with and without an open Overview page
 * on the leader and a scrape of every member, both every 5 s.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { adminOf } from './admin.ts'
import { freePort } from './children.ts'
import { type Cluster, loopbackPlaces, startMembers } from './cluster.ts'
import { type BenchOptions, withOptions } from './options.ts'
import { fetchText, OpenOverview } from './overview-requests.ts'
import { median, printAims, printTable, short, sum } from './report.ts'
import { topicNames } from './topic-names.ts'
import { interleave, ratiosOf, spreadOf } from './rounds.ts'
import { type Measured, runLoad } from './run-load.ts'

const TOPIC = 'bench'
const QUEUES_PER_TOPIC = 8
const CREATIONS_IN_FLIGHT = 50
const INTERVAL_MS = 5_000

await withOptions({ seconds: 10, rounds: 7 }, async (options) => {
  if ((options.seconds * 1000) % INTERVAL_MS !== 0) {
    throw new Error('--seconds must be a multiple of 5, so that a run holds whole polling intervals')
  }
  const places = await loopbackPlaces(3)
  const listeners = new Map<number, string>()
  for (const { id, host } of places) listeners.set(id, `${host}:${await freePort()}`)
  const cluster = await startMembers(places, options.folder, {
    configOf: ({ id }) => ({ listen: { metrics: listeners.get(id) } }),
  })
  try {
    const leader = await cluster.healthy()
    await createTopics(leader.clientAddress, options.topics)
    const overview = new OpenOverview(`http://${listeners.get(leader.id)}/`)
    const observe = (): Promise<unknown> =>
      Promise.all([
        overview.poll(),
        ...[...listeners.values()].map((one) => fetchText(`http://${one}/metrics`)),
      ])
    const [alone = [], observed = []] = await interleave([undefined, observe], options.rounds, (observer) =>
      measure(cluster, options, observer),
    )
    report(alone, observed, options.topics)
  } finally {
    await cluster.close()
  }
})

async function createTopics(address: string, count: number): Promise<void> {
  const names = topicNames(TOPIC, count)
  for (let start = 0; start < count; start += CREATIONS_IN_FLIGHT) {
    const batch = names.slice(start, start + CREATIONS_IN_FLIGHT)
    await Promise.all(batch.map((name) => adminOf(address).createTopic(name, 0, QUEUES_PER_TOPIC)))
  }
}

async function measure(
  cluster: Cluster,
  { seconds, warm, topics }: BenchOptions,
  observe: (() => Promise<unknown>) | undefined,
): Promise<Measured> {
  const { clientAddress } = await cluster.healthy()
  // An open page has loaded the earlier history already.
  await observe?.()
  const plan = { addresses: [clientAddress], topic: TOPIC, topics, seconds, warmSeconds: warm }
  let observations: Promise<PromiseSettledResult<unknown>[]> | undefined
  const run = await runLoad(plan, cluster.pids(), () => {
    const count = observe ? (seconds * 1000) / INTERVAL_MS : 0
    observations = Promise.allSettled(
      Array.from({ length: count }, (_, n) => sleep(n * INTERVAL_MS).then(observe)),
    )
  })
  for (const result of (await observations) ?? []) if (result.status === 'rejected') throw result.reason
  const { messagesPerSecond, failed, lastError } = run.load
  const failures = failed > 0 ? `, ${failed} FAILED: ${lastError}` : ''
  console.log(`  ${observe ? 'observed' : 'not observed'}: ${messagesPerSecond} messages/s${failures}`)
  return run
}

function report(alone: readonly Measured[], observed: readonly Measured[], topics: number): void {
  const rate = (run: Measured): number => run.load.messagesPerSecond
  const figures: readonly (readonly [string, (run: Measured) => number])[] = [
    ['messages/s', rate],
    ['CPU µs per message, all members', (run) => sum(run.cpuMicrosPerMessage)],
    ['p99 ms', (run) => run.load.latencyMs.p99],
  ]
  const changes = (figure: (run: Measured) => number): number[] =>
    ratiosOf(observed.map(figure), alone.map(figure)).map((ratio) => (ratio - 1) * 100)
  printTable(
    [`1 KiB messages, ${topics * QUEUES_PER_TOPIC} queues`, 'not observed', 'observed', 'change by round, %'],
    figures.map(([name, figure]) => [
      name,
      short(median(alone.map(figure))),
      short(median(observed.map(figure))),
      spreadOf(changes(figure)),
    ]),
  )
  const failed = sum([...alone, ...observed].map((run) => run.load.failed))
  printAims([
    { what: 'loss of send rate', value: -median(changes(rate)), rule: 'under', bound: 3, unit: '%' },
    { what: 'failed sends', value: failed, rule: 'at most', bound: 0 },
  ])
}
