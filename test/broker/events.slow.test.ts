/** Operators search for these phrases and fields. */
import { expect, test } from 'vitest'
import { SimBroker } from '../support/simulated/sim-broker.ts'

test('a change of role is told with its reason', async () => {
  const { logger, broker } = await SimBroker.start()
  const { reason } = broker.log.role
  expect(reason).toMatch(/\w+ \w+/)
  expect(logger.events).toContainEqual({
    phrase: 'role changed',
    cause: 'elected',
    role: 'leader',
    term: 1,
    leader: 1,
    reason,
  })
})

test('a move of the retention floor is told once, with the new floor', async () => {
  const segmentBytes = 1 << 17
  const sim = await SimBroker.start({
    segmentBytes,
    retention: { hours: 1, bytes: segmentBytes, awayBytes: 0 },
  })
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  for (let batch = 0; batch < 10; batch++) {
    await sim.send(
      't',
      Array.from({ length: 100 }, (_, at) => `${batch} ${at}`.padEnd(100, '.')),
    )
  }
  await sim.run(30_000, 1_000)
  const phrase = 'retention floor moved'
  const told = sim.logger.events.filter((event) => event['phrase'] === phrase)
  expect(told).toEqual([{ phrase, floor: segmentBytes, movedBytes: 0 }])
})
