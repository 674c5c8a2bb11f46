/** CPU time, disk bytes and network bytes per message on the leader and on a follower of a saturated group of three. */
import { Group } from '../../harness/group.ts'
import type { Member } from '../../harness/member.ts'
import { sleep } from '../../harness/wait.ts'
import { cpuMicros } from '../meters/cpu.ts'
import { writeFigures } from '../support/figures.ts'
import { tcpBytes, writtenBytes } from '../meters/io-counters.ts'
import { type BenchOptions, withOptions } from '../support/options.ts'
import { median, printTable, short } from '../support/report.ts'
import { interleave } from '../support/rounds.ts'
import { runFlow } from '../load/run-flow.ts'
import { runLoad } from '../load/run-load.ts'

const MEMBERS = 3
const BODY_BYTES = [128, 1_024, 8_192]
const PUBLISHED_TOPIC = 'consumed-1024'
/** The load outlasts the measurement, because the counters of a connection vanish when it closes. */
const MARGIN_SECONDS = 0.5
/** In the order of `Sample.counters`. */
const COLUMNS = [
  'log B',
  'leader CPU µs',
  'written B',
  'in B',
  'out B',
  'follower CPU µs',
  'written B',
  'in B',
  'out B',
]

interface Load {
  readonly topic: string
  readonly size: number
  readonly isConsumed: boolean
}

interface Sample {
  readonly atMs: number
  readonly messages: number
  readonly counters: readonly number[]
}

await withOptions({ seconds: 3, rounds: 3 }, async (options) => {
  const cluster = await Group.start({ count: MEMBERS, folder: options.folder })
  const loads = [false, true].flatMap((isConsumed) =>
    BODY_BYTES.map(
      (size): Load => ({ topic: `${isConsumed ? 'consumed' : 'sent'}-${size}`, size, isConsumed }),
    ),
  )
  for (const { topic } of loads) await cluster.createTopic(topic)
  const runs = await interleave(loads, options.rounds, (load) => measure(cluster, load, options))
  await cluster.close()
  const head = ['messages/s', ...COLUMNS]
  printTable(
    ['per message', ...head],
    loads.map(({ topic }, n) => [
      topic,
      ...head.map((_, column) => short(median((runs[n] ?? []).map((run) => run[column] ?? Number.NaN)))),
    ]),
  )
  if (options.out === '') return
  const published = runs[loads.findIndex(({ topic }) => topic === PUBLISHED_TOPIC)] ?? []
  if (published.flat().some((cost) => cost < 0))
    throw new Error('the load closed its connections before their counters were read: use an idle machine')
  // The leader's columns come before the follower's.
  const ofLeader = (column: string): number =>
    median(published.map((run) => run[head.indexOf(column)] ?? Number.NaN))
  writeFigures(options.out, 'capacity', {
    logBytes: ofLeader('log B'),
    writtenBytes: ofLeader('written B'),
    inBytes: ofLeader('in B'),
    outBytes: ofLeader('out B'),
  })
})

/** Returns the message rate, followed by the cost per message for each of `COLUMNS`. */
async function measure(
  cluster: Group,
  { topic, size, isConsumed }: Load,
  options: BenchOptions,
): Promise<number[]> {
  const leader = await cluster.healthy()
  const follower = cluster.members.find((member) => member !== leader) ?? leader
  const address = leader.endpoint
  const seconds = options.seconds + MARGIN_SECONDS
  let onMeasuring = (): void => undefined
  const observe = async (): Promise<readonly [Sample, Sample]> => {
    await new Promise<void>((resolve) => (onMeasuring = resolve))
    const first = await sample(leader, follower, topic)
    await sleep(options.seconds * 1_000)
    return [first, await sample(leader, follower, topic)]
  }
  const generate = async (): Promise<void> => {
    const { failed, lastError } = isConsumed
      ? (await runFlow({ address, topic, group: topic, size, seconds, warm: options.warm }, [], onMeasuring))
          .flow
      : (
          await runLoad(
            { addresses: [address], topic, size, seconds, warmSeconds: options.warm },
            [],
            onMeasuring,
          )
        ).load
    if (failed > 0) console.log(`  ${topic}: ${failed} FAILED: ${lastError}`)
  }
  const [[first, last]] = await Promise.all([observe(), generate()])
  const messages = last.messages - first.messages
  const costs = last.counters.map((value, n) => (value - (first.counters[n] ?? 0)) / messages)
  return [(messages * 1_000) / (last.atMs - first.atMs), ...costs]
}

async function sample(leader: Member, follower: Member, topic: string): Promise<Sample> {
  const { admin } = leader
  const [messages, status] = await Promise.all([admin.storedMessages(topic), admin.describeMember()])
  const atMs = performance.now()
  const pids = [leader, follower].map((member) => member.pid)
  const local = pids.map((pid) => [cpuMicros(pid), writtenBytes(pid)])
  const members = tcpBytes(pids).flatMap(({ received, sent }, n) => [...(local[n] ?? []), received, sent])
  return { atMs, messages, counters: [status?.logBytes ?? Number.NaN, ...members] }
}
