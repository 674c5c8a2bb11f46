/** The rate of a tenant without a quota: alone, and beside a tenant that offers ten times its quota. */
import { runCli } from '../harness/clients/cli.ts'
import { Group } from '../harness/group.ts'
import { eventually } from '../harness/wait.ts'
import { withOptions } from './options.ts'
import { median, printFigures } from './report.ts'
import { runLoad } from './run-load.ts'

const QUOTA = 1_000
const FLOOD_FACTOR = 10
const [STEADY, FLOOD] = ['steady%bench', 'flood%bench']
/** A new group takes a moment to reach the format level of quotas. */
const SET_MS_MAX = 30_000

await withOptions({ seconds: 5, rounds: 3 }, async ({ seconds, warm, rounds, folder }) => {
  const group = await Group.start({ folder, config: { namespaces: { isolate: true } } })
  try {
    for (const topic of [STEADY, FLOOD]) await group.createTopic(topic)
    const set = ['quota', 'set', 'namespace', 'flood', '--messages', String(QUOTA)]
    await eventually(() => runCli([...set, '-e', group.endpoints.join(',')]), SET_MS_MAX)
    const plan = { addresses: group.endpoints, connections: 3, seconds, warmSeconds: warm }
    const results = []
    for (let round = 0; round < rounds; round++) {
      const alone = await runLoad({ ...plan, topic: STEADY }, [])
      const [beside, flood] = await Promise.all([
        runLoad({ ...plan, topic: STEADY }, []),
        runLoad({ ...plan, topic: FLOOD, ratePerSecond: FLOOD_FACTOR * QUOTA }, []),
      ])
      results.push({ alone: alone.load, beside: beside.load, flood: flood.load })
    }
    printFigures({
      'quota, messages/s': QUOTA,
      // The generator counts refusals over its warm-up too. A low figure means that it could not offer the whole flood.
      'flood refused, messages/s': median(results.map(({ flood }) => flood.busy / (warm + flood.seconds))),
      'flood accepted, messages/s': median(results.map(({ flood }) => flood.messagesPerSecond)),
      'other tenant alone, messages/s': median(results.map(({ alone }) => alone.messagesPerSecond)),
      'other tenant beside the flood, messages/s': median(
        results.map(({ beside }) => beside.messagesPerSecond),
      ),
      'beside / alone': median(
        results.map(({ alone, beside }) => beside.messagesPerSecond / alone.messagesPerSecond),
      ),
    })
  } finally {
    await group.close()
  }
})
