/**
 * SendMessage on each value of `transport`: two groups of three members take turns under the same load. The ratio
 * decides which transport is the default (docs/decisions/client-protocols.md).
 */
import { Group } from '../harness/group.ts'
import { TRANSPORTS } from '../src/config/config.ts'
import { withOptions } from './options.ts'
import { short } from './report.ts'
import { measureInTurns, printComparison, rateOf, type Subject, TOPIC } from './send-comparison.ts'

await withOptions({ seconds: 4, rounds: 3 }, async (options) => {
  const subjects: Subject[] = []
  try {
    for (const transport of TRANSPORTS) {
      const cluster = await Group.start({
        folder: `${options.folder}/${transport}`,
        config: { transport },
      })
      subjects.push({ name: transport, cluster, runs: [] })
      await cluster.createTopic(TOPIC)
    }
    await measureInTurns(subjects, options)
  } finally {
    await Promise.all(subjects.map(({ cluster }) => cluster.close()))
  }
  printComparison(subjects)
  const ratio = short(rateOf(subjects, 'builtin') / rateOf(subjects, 'grpc-js'))
  console.log(`builtin / grpc-js: ${ratio}`)
})
