/** The rate that a limited group achieves while its leader is killed, and the cost of limits that are never reached. */
import { Group } from '../harness/group.ts'
import { eventually, sleep } from '../harness/wait.ts'
import { DELIVERY_RATE_MAX } from '../src/base/limits.ts'
import { type Client, connect } from '../src/client/index.ts'
import { withOptions } from './options.ts'
import { median, printFigures } from './report.ts'
import { runLoad } from './run-load.ts'

const TOPIC = 'bench'
const RATES = [1, 100, 2_000]
const PERIOD_MS = 10_000
const RECEIVERS = 8
const DRAIN_MS = 3_000
const NEVER_REACHED = { deliveryRateMax: DELIVERY_RATE_MAX, inFlightMax: DELIVERY_RATE_MAX }

await withOptions({ seconds: 20, rounds: 3 }, async ({ seconds, rounds, folder }) => {
  const cluster = await Group.start({ count: 3, folder })
  try {
    await cluster.createTopic(TOPIC)
    const leader = await cluster.healthy()
    const { load } = await runLoad(
      { addresses: [leader.endpoint], topic: TOPIC, seconds: seconds / 2, warmSeconds: 1 },
      [],
    )
    const client = await connect({ endpoints: cluster.endpoints, onError: () => {} })
    const create = async (name: string, limits: object): Promise<string> => {
      // A new broker group takes a moment to reach the format level of the limits.
      await eventually(() => leader.admin.call('CreateGroup', { name, start: 'earliest', ...limits }))
      return name
    }
    const drainRate = async (name: string, limits: object): Promise<number> => {
      const times = await consume(client, await create(name, limits), DRAIN_MS)
      return (1_000 * times.length) / ((times.at(-1) ?? 0) - (times[0] ?? 0))
    }
    try {
      await drainRate('warm', {})
      const pairs: (readonly [number, number])[] = []
      for (let round = 0; round < rounds; round++)
        pairs.push([await drainRate(`free${round}`, {}), await drainRate(`high${round}`, NEVER_REACHED)])
      printFigures({
        'backlog, messages': load.calls,
        'no limit, messages/s': median(pairs.map(([free]) => free)),
        'limits never reached, messages/s': median(pairs.map(([, high]) => high)),
        'never reached / no limit': median(pairs.map(([free, high]) => high / free)),
      })

      const runMs = Math.max(1_000 * seconds, PERIOD_MS + 2_000)
      for (const rate of RATES) await create(`rate${rate}`, { deliveryRateMax: rate })
      const startMs = performance.now()
      const [runs] = await Promise.all([
        Promise.all(RATES.map((rate) => consume(client, `rate${rate}`, runMs))),
        sleep(runMs / 2).then(() => leader.signal('SIGKILL')),
      ])
      for (const [at, rate] of RATES.entries()) {
        const shares = periodCounts(runs[at] ?? [], startMs, runMs).map(
          (count) => (1_000 * count) / PERIOD_MS / rate,
        )
        printFigures({
          [`rate ${rate}: lowest 10 s / limit`]: Math.min(...shares),
          [`rate ${rate}: highest 10 s / limit`]: Math.max(...shares),
        })
        if (load.calls < (rate * runMs) / 1_000)
          console.log(`  the backlog was too small for a rate of ${rate}`)
      }
    } finally {
      await client.close()
    }
  } finally {
    await cluster.close()
  }
})

/** Returns the time of each delivery, in ascending order. */
async function consume(client: Client, group: string, ms: number): Promise<number[]> {
  const consumer = client.consumer({ topic: TOPIC, group })
  const endMs = performance.now() + ms
  const times: number[] = []
  const receive = async (): Promise<void> => {
    while (performance.now() < endMs) {
      const batch = await consumer.receive({ batchSize: 32, waitMs: 2_000 })
      times.push(...batch.map(() => performance.now()))
      await Promise.allSettled(batch.map((message) => message.ack()))
    }
  }
  await Promise.all(Array.from({ length: RECEIVERS }, receive))
  return times
}

function periodCounts(times: readonly number[], startMs: number, runMs: number): number[] {
  const counts: number[] = []
  for (let fromMs = startMs; fromMs + PERIOD_MS <= startMs + runMs; fromMs += 100)
    counts.push(times.filter((time) => time >= fromMs && time < fromMs + PERIOD_MS).length)
  return counts
}
