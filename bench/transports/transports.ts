/**
 * SendMessage on each value of `transport`: two groups of three members take turns under the same load. The ratio
 * decides which transport is the default (src/rpc/transport/builtin-transport.ts).
 */
import { join } from 'node:path'
import { Group } from '../../harness/group.ts'
import { type BenchOptions, withOptions } from '../support/options.ts'
import { interleave, ratiosOf, spreadOf } from '../support/rounds.ts'
import { runLoad } from '../load/run-load.ts'

const TOPIC = 'bench'

await withOptions({ seconds: 4, rounds: 3 }, async (options) => {
  const groups: Group[] = []
  for (const transport of ['builtin', 'grpc-js']) {
    const group = await Group.start({ folder: join(options.folder, transport), config: { transport } })
    await group.createTopic(TOPIC)
    groups.push(group)
  }
  const [builtin = [], grpcJs = []] = await interleave(groups, options.rounds, (group) =>
    rateOf(group, options),
  )
  await Promise.all(groups.map((group) => group.close()))
  console.log(`builtin messages/s: ${spreadOf(builtin)}`)
  console.log(`grpc-js messages/s: ${spreadOf(grpcJs)}`)
  console.log(`builtin / grpc-js: ${spreadOf(ratiosOf(builtin, grpcJs))}`)
})

async function rateOf(group: Group, { seconds, warm }: BenchOptions): Promise<number> {
  const { endpoint } = await group.healthy()
  const { load } = await runLoad({ addresses: [endpoint], topic: TOPIC, seconds, warmSeconds: warm }, [])
  if (load.failed > 0) console.log(`  ${load.failed} FAILED: ${load.lastError}`)
  return load.messagesPerSecond
}
