/** What proves that a stopped member and a running group share an entry. */
import { expect, test } from 'vitest'
import { Site } from '../ops/resend/site.ts'
import { copyOf } from '../support/simulated/sim-resend.ts'

test('a fork with the index and time of a lost entry does not hide it while the logs can be compared', async () => {
  const first = await Site.start()
  const [old, other] = [await first.branch(), await first.branch()]
  await old.send('plain', 'lost')
  await other.send('plain', 'kept')
  expect([other.sim.log.lastIndex, other.sim.broker.now()]).toEqual([
    old.sim.log.lastIndex,
    old.sim.broker.now(),
  ])
  const active = await other.branch({ foundedAt: other.sim.log.lastIndex })
  while (active.sim.broker.machine.forks.length === 0) await active.sim.run(1_000, 250)
  const { lines } = await active.cluster.export(copyOf(old.sim))
  expect(lines.map((line) => JSON.parse(line).preview)).toEqual(['lost'])
})
