import { expect, test } from 'vitest'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import { groupRequest, message, SimBroker } from '../../support/simulated/sim-broker.ts'

const COUNT = 16

async function pull(sim: SimBroker): Promise<readonly unknown[]> {
  const { messages } = await sim.broker.queueReads.pull({
    group: 'g',
    topic: 't',
    queueId: 0,
    offset: 0,
    filter: ALL_MESSAGES,
    messagesMax: COUNT,
    pollUntilMono: sim.clock.mono(),
    signal: new AbortController().signal,
  })
  return messages
}

function receive(sim: SimBroker): Promise<readonly unknown[]> {
  return sim.receive({ group: 'g', messagesMax: COUNT })
}

test.each([
  ['pull', pull],
  ['receive', receive],
])('a %s reads a backlog of single sends with two disk reads', async (_, consume) => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  for (let n = 0; n < COUNT; n++) await sim.finish(sim.broker.operations.send(message('t', `m${n}`)))
  await sim.run(2_000)
  sim.log.dropCaches()
  let reads = 0
  sim.disk.hook = ({ kind }) => {
    if (kind === 'read') reads++
  }
  expect(await sim.finish(consume(sim))).toHaveLength(COUNT)
  expect(reads).toBe(2)
})
