import { expect, test } from 'vitest'
import { RENEW_MS } from '../../../../src/base/limits.ts'
import { GROWN_HELD_MAX, PROMPT_ACK_MS } from '../../../../src/broker/consume/receive/push-batches.ts'
import type { ReceivedMessage, ReceiveRequest } from '../../../../src/broker/leader-port.ts'
import { groupRequest, requestKey, SimBroker } from '../../../support/simulated/sim-broker.ts'

const PUSH = { autoRenew: true, invisibleMs: RENEW_MS, grownMessagesMax: 256 }

function bodies(count: number, prefix = 'm'): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`)
}

async function withBacklog(count: number, fifo = false): Promise<SimBroker> {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 4))
  await sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'earliest', 0, 9), fifo }))
  await sim.send('t', bodies(count))
  return sim
}

function receive(sim: SimBroker, changes: Partial<ReceiveRequest> = {}): Promise<readonly ReceivedMessage[]> {
  return sim.finish(sim.receive({ ...PUSH, ...changes }), 1)
}

async function ack(sim: SimBroker, messages: readonly ReceivedMessage[]): Promise<number> {
  const receipts = messages.map(({ receipt }) => receipt)
  await sim.finish(sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }), 1)
  return receipts.length
}

/** The sizes of consecutive batches, each acknowledged at once. */
async function keepUp(
  sim: SimBroker,
  rounds: number,
  changes: Partial<ReceiveRequest> = {},
): Promise<number[]> {
  const sizes: number[] = []
  while (sizes.length < rounds) sizes.push(await ack(sim, await receive(sim, changes)))
  return sizes
}

test('the batch grows for the consumer that keeps up, and shrinks when it stops acknowledging', async () => {
  const sim = await withBacklog(1600)
  expect(await keepUp(sim, 6)).toEqual([32, 32, 64, 128, 256, 256])
  expect(await receive(sim, { clientId: 'other' })).toHaveLength(32)
  expect(await keepUp(sim, 1, { grownMessagesMax: 40 })).toEqual([40])
  expect([...(await receive(sim)), ...(await receive(sim))]).toHaveLength(GROWN_HELD_MAX)
  expect(await receive(sim)).toHaveLength(32)
})

test('a burst of late acknowledgements does not grow the batch', async () => {
  const sim = await withBacklog(300)
  const held = [...(await receive(sim)), ...(await receive(sim)), ...(await receive(sim))]
  await sim.run(PROMPT_ACK_MS + 50)
  expect(await ack(sim, held)).toBe(96)
  expect(await receive(sim)).toHaveLength(32)
})

test.each([
  [10, 128],
  [PROMPT_ACK_MS, 32],
])('a fast consumer whose poll has waited %i ms gets %i messages', async (waitMs, count) => {
  const sim = await withBacklog(128)
  await keepUp(sim, 3)
  const poll = sim.receive({ ...PUSH, pollUntilMono: sim.clock.mono() + 5000 })
  await sim.run(waitMs)
  await sim.send('t', bodies(200, 'later'))
  expect(await sim.finish(poll)).toHaveLength(count)
})

test.each([
  ['a FIFO group', true, {}],
  ['a simple consumer', false, { grownMessagesMax: undefined }],
])('%s keeps its batch', async (_, fifo, changes) => {
  expect(await keepUp(await withBacklog(300, fifo), 4, changes)).toEqual([32, 32, 32, 32])
})
