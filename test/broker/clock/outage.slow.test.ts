/** What clients hold while nobody leads: the time does not count. */
import { beforeEach, expect, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import type { ReceivedMessage } from '../../../src/broker/leader-port.ts'
import { bodyText, requestKey, SimBroker } from '../../support/simulated/sim-broker.ts'

const INVISIBLE_MS = 10_000
const OUTAGE_MS = 30_000

let sim: SimBroker

beforeEach(async () => {
  sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 0, 0))
})

/** Nobody leads for a while. */
async function outage(): Promise<void> {
  sim.crash(new Prng(3))
  sim.clock.advance(OUTAGE_MS)
  sim = await SimBroker.start({ after: sim })
}

async function ack(messages: readonly ReceivedMessage[]): Promise<readonly boolean[]> {
  const receipts = messages.map(({ receipt }) => receipt)
  return sim.finish(sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }))
}

test('an outage that is longer than the invisible time delivers nothing twice, and acks count after it', async () => {
  await sim.send('t', ['a', 'b'])
  const held = await sim.finish(sim.receive({ invisibleMs: INVISIBLE_MS }))
  const heldAt = sim.clock.mono()
  expect(held.map(bodyText).toSorted()).toEqual(['a', 'b'])
  await sim.run(4_000)
  await outage()
  expect(await sim.finish(sim.receive({ pollUntilMono: sim.clock.mono() + 2_000 }))).toEqual([])
  expect(await ack(held.filter((one) => bodyText(one) === 'a'))).toEqual([true])
  const again = await sim.finish(sim.receive({ pollUntilMono: sim.clock.mono() + 20_000 }))
  expect(again.map(bodyText)).toEqual(['b'])
  expect(again[0]?.attempt).toBe(2)
  const lateMs = sim.clock.mono() - heldAt - INVISIBLE_MS - OUTAGE_MS
  // What passed since the last stamp before the outage counts for it, and so does the election after it.
  expect(lateMs).toBeGreaterThanOrEqual(0)
  expect(lateMs).toBeLessThan(1_000)
})

test('a claim that is renewed outlives an outage that is longer than the renewal', async () => {
  await sim.send('t', ['a'])
  const held = await sim.finish(sim.receive({ invisibleMs: 60_000, autoRenew: true }))
  sim.crash(new Prng(3))
  sim.clock.advance(100_000)
  sim = await SimBroker.start({ after: sim })
  expect(await sim.finish(sim.receive({ pollUntilMono: sim.clock.mono() + 2_000 }))).toEqual([])
  expect(await ack(held)).toEqual([true])
})

test('what is sent again after an outage longer than the window of repeats is known', async () => {
  await sim.send('t', ['a'])
  sim.crash(new Prng(3))
  sim.clock.advance(10 * 60_000)
  sim = await SimBroker.start({ after: sim })
  await sim.send('t', ['a'])
  expect(sim.admin.describeTopic('t').summary.messageCount).toBe(1)
})

test('retention keeps what a client holds, however long nobody led before', async () => {
  const hourMs = 3_600_000
  const options = { segmentBytes: 1 << 17, retention: { hours: 1, bytes: undefined, awayBytes: 0 } }
  sim = await SimBroker.start(options)
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  sim.crash(new Prng(3))
  sim.clock.advance(5 * hourMs)
  sim = await SimBroker.start({ ...options, after: sim })
  await sim.send('t', ['held'])
  await sim.finish(sim.receive({ invisibleMs: 3 * hourMs }))
  let sent = 0
  const bodies = (): string[] => Array.from({ length: 20 }, () => `${sent++}`.padEnd(100, 'x'))
  await sim.finish(sim.admin.createTopic('unread', 0, 1))
  for (let batch = 0; batch < 75; batch++) await sim.send('unread', bodies())
  await sim.run(1.5 * hourMs, 10_000)
  await sim.send('t', bodies())
  await sim.run(20_000, 1_000)
  const { machine } = sim.broker
  expect(machine.floor).toBeGreaterThan(0)
  expect(machine.consumer(machine.group('g')?.id ?? 0, 1)?.inFlight).toBe(1)
})
