import { expect, test, vi } from 'vitest'
import { clientMemoryOf } from '../../../../src/core/holder/connection-memory.ts'
import { ByteBudget, ClientBytes } from '../../../../src/rpc/limits/byte-budget.ts'
import { INPUT_WAIT_MS_MAX } from '../../../../src/rpc/limits/input-wait.ts'
import { ACCEPTED, verdictOf, within } from '../../../support/clients/amqp-client.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'
import { numbered, SimEndpoint } from '../../../support/simulated/sim-amqp-endpoint.ts'

const KIB = 1024

/** `fill` and `empty` use a member without a budget. */
async function budgeted(limitBytes: number) {
  const amqp = await SimEndpoint.start()
  amqp.addHolder()
  const budget = new ByteBudget(limitBytes, amqp.sim.clock, new QuietLogger())
  const at = amqp.addHolder({ memory: clientMemoryOf(budget) })
  return { amqp, budget, at, session: await amqp.session({ at }) }
}

test('a sender gets credit only while the budget has room', async () => {
  const { amqp, budget, session } = await budgeted(256 * KIB)
  budget.overdraw(250 * KIB)
  const sender = await session.sender('q')
  await amqp.run(1_000, 100)
  expect(sender.credit).toBe(0)
  budget.release(250 * KIB)
  await amqp.until('credit arrives', () => sender.credit > 0)
})

test('a client that does not read is charged, and its link stops claiming', async () => {
  const { amqp, budget, session } = await budgeted(8_192 * KIB)
  const receiver = await session.receiver('q')
  session.client.stall()
  receiver.flow(1_000)
  await amqp.fill('q', ['first'.padEnd(10 * KIB)])
  await amqp.until('the transport is blocked', () => session.client.unreadBytes > 0)
  await amqp.fill('q', ['a', 'b'])
  expect(budget.usedBytes).toBeGreaterThan(10 * KIB)
  expect(await amqp.empty('q')).toEqual(['a', 'b'])
  await amqp.fill('q', ['c'])
  session.client.unstall()
  expect((await receiver.receive(2))[1]).toBe('c')
})

test('a delivery waits for memory', async () => {
  const { amqp, budget, session } = await budgeted(256 * KIB)
  const receiver = await session.receiver('q')
  await amqp.fill('q', ['x'.repeat(50 * KIB)])
  budget.overdraw(240 * KIB)
  receiver.flow(1)
  await amqp.run(1_000, 100)
  expect(receiver.messages).toEqual([])
  budget.release(240 * KIB)
  expect((await receiver.receive(1)).length).toBe(1)
})

test('an acknowledgement is not deferred if its connection pauses for memory', async () => {
  const { amqp, budget, session } = await budgeted(256 * KIB)
  await amqp.fill('q', ['a'])
  const messages = await (await session.receiver('q')).drain()
  const submit = vi.spyOn(amqp.sim.broker.amqp, 'submit')
  budget.overdraw(256 * KIB)
  for (const { id } of messages) session.settle(id)
  await amqp.run(3, 1)
  expect(submit.mock.calls.flatMap(([{ operations }]) => operations)).toMatchObject([{ type: 'settle' }])
})

test('a backlog that is larger than the budget is delivered', async () => {
  const { amqp, session } = await budgeted(256 * KIB)
  const texts = numbered(40).map((text) => text.padEnd(20 * KIB))
  const links = [
    await session.receiver('q'),
    await session.receiver({ address: 'q', capabilities: ['topic'] }),
  ]
  await amqp.fill('q', texts)
  for (const link of links) expect((await link.drain()).length).toBe(texts.length)
})

test('a message or a transaction that does not fit is refused', async () => {
  const { session } = await budgeted(256 * KIB)
  const [sender, coordinator] = [await session.sender('q'), await session.coordinator()]
  expect(verdictOf(await sender.send('x'.repeat(500 * KIB)))).toBe('amqp:resource-limit-exceeded')
  const txnId = await coordinator.declare()
  for (let count = 0; count < 10; count++) await sender.send('x'.repeat(50 * KIB), { state: within(txnId) })
  expect(verdictOf(await coordinator.discharge(txnId))).toBe('amqp:transaction:rollback')
  expect(verdictOf(await sender.send('small'))).toBe('accepted')
})

test.each(['end', 'drop'])('everything is released after the %s of a busy session', async (event) => {
  const { amqp, budget, at, session } = await budgeted(8_192 * KIB)
  await amqp.fill('q', numbered(200))
  const [sender, coordinator] = [await session.sender('q'), await session.coordinator()]
  await (await session.receiver('q')).drain()
  const txnId = await coordinator.declare()
  session.settle(0, 99, within(txnId, ACCEPTED))
  await sender.send('x'.repeat(50 * KIB), { state: within(txnId) })
  sender.transfer('x'.repeat(50 * KIB), { more: true })
  await amqp.run(100)
  expect(budget.usedBytes).toBeGreaterThan(100 * KIB)
  if (event === 'end') session.send({ type: 'end' })
  else session.client.drop()
  await amqp.run(500)
  expect([budget.usedBytes, at.holder.connectionCount]).toEqual([0, event === 'end' ? 1 : 0])
})

test('a connection whose state does not fit is closed', async () => {
  const { budget, session } = await budgeted(128 * KIB)
  for (let count = 0; count < 100; count++) session.link({ role: 'sender', target: { type: 'target' } })
  expect([await session.client.ended(), budget.usedBytes]).toEqual(['amqp:resource-limit-exceeded', 0])
})

test('a sender waits for the eviction of the client that holds the memory, and can attach meanwhile', async () => {
  const { budget, session } = await budgeted(2_048 * KIB)
  const sender = await session.sender('q')
  const stalled = new ClientBytes(budget, { evict: () => undefined })
  stalled.overdraw(2_048 * KIB)
  for (let count = 0; count < 4; count++) await session.receiver('other')
  expect(stalled.bytes).toBe(2_048 * KIB)
  expect([verdictOf(await sender.send('x'.repeat(300 * KIB))), stalled.bytes]).toEqual(['accepted', 0])
})

test('a message that has waited for memory in vain is rejected, and its connection stays', async () => {
  const { amqp, budget, session } = await budgeted(2_048 * KIB)
  const sender = await session.sender('q')
  await sender.send('first')
  budget.overdraw(2_048 * KIB)
  sender.transfer('x'.repeat(300 * KIB))
  await amqp.run(INPUT_WAIT_MS_MAX + 1_000, 200)
  budget.release(2_048 * KIB)
  expect(verdictOf(await session.outcomeOf(1))).toBe('amqp:resource-limit-exceeded')
  expect(verdictOf(await sender.send('small'))).toBe('accepted')
})

test('the waiting deliveries of many stalled consumers do not take all the memory that evictions free', async () => {
  const { amqp, budget, at, session } = await budgeted(2_048 * KIB)
  const body = 'x'.repeat(200 * KIB)
  const stalled = []
  for (let count = 0; count < 40; count++) {
    const one = await amqp.session({ at })
    stalled.push(await one.receiver('q'))
    one.client.stall()
    await amqp.fill('q', [body])
  }
  const other = await session.receiver('other')
  await amqp.fill('other', [body, body, body])
  for (const receiver of stalled) receiver.flow(1)
  await amqp.run(1_500, 100)
  for (let count = 1; count <= 3; count++) {
    const startMono = amqp.sim.clock.mono()
    other.flow(1)
    await other.receive(count)
    expect(amqp.sim.clock.mono() - startMono).toBeLessThan(200)
    await amqp.run(400, 100)
  }
  expect(budget.evicted.total).toBeGreaterThan(0)
})
