import { expect, test, vi } from 'vitest'
import { encodeControl } from '../../../../src/frontends/amqp/codec/encode.ts'
import { TRANSACTIONS_PER_CONNECTION_MAX } from '../../../../src/frontends/amqp/endpoint/transactions.ts'
import { TRANSACTION_BYTES_MAX, TRANSACTION_SENDS_MAX } from '../../../../src/base/amqp/amqp-limits.ts'
import { SENDS_CLOSED_KEY } from '../../../../src/base/attributes/settings.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { DELIVERY_ATTEMPTS_DEFAULT } from '../../../../src/base/limits.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { clientMemoryOf } from '../../../../src/core/holder/connection-memory.ts'
import { ByteBudget } from '../../../../src/rpc/limits/byte-budget.ts'
import { ACCEPTED, textMessage, verdictOf, within } from '../../../support/clients/amqp-client.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'
import {
  AMQP_ALLOW_ALL,
  admitting,
  marked,
  numbered,
  SimEndpoint,
} from '../../../support/simulated/sim-amqp-endpoint.ts'
import { groupRequest, requestKey } from '../../../support/simulated/sim-broker.ts'

const ROLLED_BACK = 'amqp:transaction:rollback'

/** An open transaction that has received `a` and `b` from the queue `in`, and has sent `x` to the queue `out`. */
async function moving() {
  const amqp = await SimEndpoint.start()
  await amqp.fill('in', ['a', 'b', 'c'])
  const at = amqp.addHolder()
  const session = await amqp.session({ at })
  const [coordinator, receiver, sender] = [
    await session.coordinator(),
    await session.receiver('in'),
    await session.sender('out'),
  ]
  const txnId = await coordinator.declare()
  const state = within(txnId)
  await receiver.drain(2)
  session.settle(0, 1, within(txnId, ACCEPTED))
  expect(await sender.send('x', { state })).toMatchObject({ type: 'transactional', outcome: ACCEPTED })
  const queues = async () => [await amqp.empty('in'), await amqp.empty('out')]
  return { amqp, at, session, coordinator, receiver, sender, txnId, state, queues }
}

type Moving = Awaited<ReturnType<typeof moving>>

const COMMITTED = [['c'], ['x']]
const UNCHANGED = [['a+', 'b+', 'c'], []]

test('a commit applies sends and acknowledgements together, also after their links have detached', async () => {
  const { amqp, coordinator, receiver, sender, txnId, queues } = await moving()
  for (const link of [receiver, sender]) await link.detach()
  expect(await amqp.empty('out')).toEqual([])
  expect([verdictOf(await coordinator.discharge(txnId)), await queues()]).toEqual(['accepted', COMMITTED])
  expect(verdictOf(await coordinator.discharge(txnId))).toBe('amqp:transaction:unknown-id')
})

test('a send that waits for its commit retains no memory besides its own bytes', async () => {
  const amqp = await SimEndpoint.start()
  const submit = vi.spyOn(amqp.sim.broker.amqp, 'submit')
  const session = await amqp.session()
  const [coordinator, sender] = [await session.coordinator(), await session.sender('out')]
  const txnId = await coordinator.declare()
  await sender.send('x', { state: within(txnId) })
  await coordinator.discharge(txnId)
  const sends = submit.mock.calls
    .flatMap(([batch]) => batch.operations)
    .flatMap((request) => (request.type === 'commit' ? request.messages : []))
  expect(sends.map(({ bytes }) => bytes.buffer.byteLength - bytes.length)).toEqual([0])
})

test('a declare behind a discharge is answered after it', async () => {
  const { session, coordinator, txnId } = await moving()
  const id = coordinator.transfer(encodeControl({ type: 'discharge', txnId, fail: false }))
  expect(await coordinator.declare()).not.toEqual(txnId)
  expect([...session.outcomes.keys()].slice(-2)).toEqual([id, id + 1])
})

test('after a rollback the messages return first and in order, also for a pipelined flow', async () => {
  const { amqp, coordinator, receiver, txnId } = await moving()
  const outcome = coordinator.discharge(txnId, true)
  receiver.flow(10)
  expect(verdictOf(await outcome)).toBe('accepted')
  await receiver.receive(5)
  expect([marked(receiver.messages.slice(2)), await amqp.empty('out')]).toEqual(UNCHANGED)
})

test.each<[string, (moving: Moving) => unknown]>([
  ['a close', ({ session }) => session.client.close()],
  ['a lost connection', ({ session }) => (session.client.drop(), session.client.ended())],
  ['the end of the session', ({ session }) => (session.send({ type: 'end' }), session.client.next('end'))],
  ['the detach of the coordinator', ({ coordinator }) => coordinator.detach()],
])('%s rolls back', async (_, end) => {
  const open = await moving()
  await end(open)
  expect(await open.queues()).toEqual(UNCHANGED)
})

test.each<[string, (moving: Moving) => unknown]>([
  ['the leader refuses a send', ({ sender, state }) => sender.send(Uint8Array.of(1, 2), { state })],
  [
    'the endpoint rejects a send',
    async ({ session, state }) => (await session.sender({})).send('no address', { state }),
  ],
  ['a send is incomplete', ({ sender, state }) => sender.transfer('y', { state, more: true })],
  [
    'a detach cut a send',
    ({ sender, state }) => (sender.transfer('y', { state, more: true }), sender.detach()),
  ],
  ['a send is too large', ({ sender, state }) => sender.transfer('y'.repeat(2 ** 20), { state })],
  [
    'a send crossed a detach',
    ({ sender, state }) => (
      sender.transfer('y'.repeat(2 ** 20), { settled: true }), sender.transfer('z', { state })
    ),
  ],
  [
    'an acknowledgement crossed a detach',
    async ({ session, receiver, txnId }) => {
      await receiver.drain(1)
      await receiver.detach()
      session.settle(2, 2, within(txnId, ACCEPTED))
    },
  ],
])('a commit rolls back if %s', async (_, spoil) => {
  const open = await moving()
  await spoil(open)
  expect([verdictOf(await open.coordinator.discharge(open.txnId)), await open.queues()]).toEqual([
    ROLLED_BACK,
    UNCHANGED,
  ])
})

test.each([
  [TRANSACTION_SENDS_MAX, 1, `${TRANSACTION_SENDS_MAX} sends`],
  [Math.ceil(TRANSACTION_BYTES_MAX / 500_000), 500_000, `${TRANSACTION_BYTES_MAX} bytes`],
])(
  'a transaction with %d more sends of %d bytes is rolled back with the reason',
  async (count, bytes, reason) => {
    const { session, coordinator, sender, txnId, state, queues } = await moving()
    for (let sent = 0; sent < count; sent++) {
      if (sender.credit === 0) await session.client.wait('credit arrives', () => sender.credit > 0)
      sender.transfer('y'.repeat(bytes), { state })
    }
    const error = { condition: ROLLED_BACK, description: expect.stringContaining(reason) }
    expect([await coordinator.discharge(txnId), await queues()]).toMatchObject([{ error }, UNCHANGED])
  },
)

test('a send without permission is rejected in a transaction too, and rolls it back', async () => {
  const amqp = await SimEndpoint.start()
  amqp.addHolder()
  const fault = { condition: 'amqp:unauthorized-access', description: 'no Pub' }
  const admit = (address: string) => (address === 'secret' ? fault : undefined)
  const at = amqp.addHolder({ authenticate: admitting({ ...AMQP_ALLOW_ALL, admit }) })
  const session = await amqp.session({ at })
  const [coordinator, relay] = [await session.coordinator(), await session.sender({})]
  const txnId = await coordinator.declare()
  for (const to of ['q', 'secret']) await relay.send(textMessage('a', { to }), { state: within(txnId) })
  expect(verdictOf(await coordinator.discharge(txnId))).toBe(ROLLED_BACK)
  expect([await amqp.empty('q'), await amqp.empty('secret')]).toEqual([[], []])
})

const MIB = 1024 * 1024
const OVER_QUOTA = { condition: 'amqp:resource-limit-exceeded', description: 'a quota is exceeded' }

/** A session on a member whose resources the test can exhaust. `fill` and `empty` use another member. */
async function scarce() {
  const exhausted = { quota: false, memory: false }
  const memory = {
    admit: () => (exhausted.memory ? new BrokerError('BUSY', 'the memory of a member is exhausted') : null),
    homeStateBytesMax: Number.POSITIVE_INFINITY,
  }
  const amqp = await SimEndpoint.start({ memory, diskReserveBytes: 4 * MIB })
  amqp.addHolder()
  const budget = new ByteBudget(MIB, amqp.sim.clock, new QuietLogger())
  const admit = () => (exhausted.quota ? OVER_QUOTA : undefined)
  const authenticate = admitting({ ...AMQP_ALLOW_ALL, admit })
  const session = await amqp.session({ at: amqp.addHolder({ authenticate, memory: clientMemoryOf(budget) }) })
  const [coordinator, sender] = [await session.coordinator(), await session.sender('out')]
  return { amqp, exhausted, budget, session, coordinator, sender }
}

test.each<[string, string, number, (scene: Awaited<ReturnType<typeof scarce>>) => unknown]>([
  [
    'the write permission',
    'no write permission',
    1,
    ({ amqp: { sim } }) => {
      const changes = [{ scope: 'group', name: '', key: SENDS_CLOSED_KEY, value: 1 }] as const
      const closing = encodeCommand({ type: 'changeSettings', request: requestKey(), changes })
      return sim.finish(sim.broker.log.propose(closing))
    },
  ],
  ['a quota', 'quota', 1, ({ exhausted }) => (exhausted.quota = true)],
  [
    'disk space',
    'disk',
    1,
    ({ amqp: { sim } }) => {
      sim.disk.capacityBytes = sim.disk.usedBytes + 2 * MIB
      return sim.run(3_000, 100)
    },
  ],
  ['memory in the broker group', 'memory of a member', 1, ({ exhausted }) => (exhausted.memory = true)],
  ['memory for clients', 'clients.memoryBytes', 450_000, ({ budget }) => budget.overdraw(0.5 * MIB)],
])(
  'rollbacks for lack of %s use no attempts, so the input does not become dead letters',
  async (_, reason, bytes, exhaust) => {
    const scene = await scarce()
    const { amqp, session, coordinator, sender } = scene
    await amqp.fill('in', ['a'])
    const receiver = await session.receiver('in')
    await exhaust(scene)
    const error = { condition: ROLLED_BACK, description: expect.stringContaining(reason) }
    const rollbacks = DELIVERY_ATTEMPTS_DEFAULT + 1
    for (let id = 0; id < rollbacks; id++) {
      const txnId = await coordinator.declare()
      await receiver.drain(1)
      session.settle(id, id, within(txnId, ACCEPTED))
      await sender.send('x'.repeat(bytes), { state: within(txnId) })
      expect(await coordinator.discharge(txnId)).toMatchObject({ error })
      await amqp.run(1_500, 500)
    }
    expect(await amqp.empty('in')).toEqual([`a${'+'.repeat(rollbacks)}`])
  },
)

test.each(['queue', 'topic'])(
  'after a rollback for a shortage, the messages of a %s return after a pause, first and as redelivered',
  async (kind) => {
    const { amqp, exhausted, session, coordinator, sender } = await scarce()
    const receiver = await session.receiver({ address: 'in', capabilities: [kind] })
    await amqp.fill('in', ['a', 'b', 'c'])
    const txnId = await coordinator.declare()
    await receiver.drain(2)
    session.settle(0, 1, within(txnId, ACCEPTED))
    exhausted.quota = true
    await sender.send('x', { state: within(txnId) })
    const outcome = coordinator.discharge(txnId, true)
    receiver.flow(10)
    await amqp.run(900, 100)
    expect(receiver.messages).toHaveLength(2)
    await outcome
    await receiver.receive(5)
    expect(marked(receiver.messages.slice(2))).toEqual(['a+', 'b+', 'c'])
  },
)

test.each<[string, (moving: Moving) => unknown]>([
  ['the client', ({ coordinator, txnId }) => coordinator.discharge(txnId, true)],
  [
    'an invalid send',
    async ({ coordinator, sender, state, txnId }) => {
      await sender.send(Uint8Array.of(1, 2), { state })
      await coordinator.discharge(txnId)
    },
  ],
  [
    'too many sends',
    async ({ session, coordinator, sender, state, txnId }) => {
      for (let sent = 0; sent < TRANSACTION_SENDS_MAX; sent++) {
        if (sender.credit === 0) await session.client.wait('credit arrives', () => sender.credit > 0)
        sender.transfer('y', { state })
      }
      await coordinator.discharge(txnId)
    },
  ],
  [
    'too many bytes',
    async ({ coordinator, sender, state, txnId }) => {
      for (let bytes = 0; bytes <= TRANSACTION_BYTES_MAX; bytes += 500_000)
        sender.transfer('y'.repeat(500_000), { state })
      await coordinator.discharge(txnId)
    },
  ],
  [
    'a send without an address',
    async ({ session, coordinator, state, txnId }) => {
      await (await session.sender({})).send('y', { state })
      await coordinator.discharge(txnId)
    },
  ],
])('a rollback caused by %s uses an attempt', async (_, rollBack) => {
  const open = await moving()
  const { admin } = open.amqp.sim
  await open.amqp.sim.finish(admin.updateGroup(groupRequest('JMS_QUEUE_in', '', 0, 1)))
  await rollBack(open)
  expect(await open.amqp.empty('in')).toEqual(['c'])
})

test('a commit whose reply was lost is repeated, and applied once', async () => {
  const { amqp, at, coordinator, txnId, queues } = await moving()
  at.link = 'deaf'
  amqp.sim.clock.timer(1_000, () => (at.link = 'up'))
  expect([verdictOf(await coordinator.discharge(txnId)), await queues()]).toEqual(['accepted', COMMITTED])
})

test('a commit whose outcome stays unknown is never answered', async () => {
  const { at, session, coordinator, txnId, queues } = await moving()
  at.link = 'deaf'
  const id = coordinator.transfer(encodeControl({ type: 'discharge', txnId, fail: false }))
  expect([await session.client.ended(), session.outcomes.has(id)]).toEqual(['amqp:connection:forced', false])
  expect(await queues()).toEqual(COMMITTED)
})

test('the server settles at the commit what the client left unsettled', async () => {
  const { session, coordinator, receiver, txnId } = await moving()
  await receiver.drain(1)
  session.send({ type: 'disposition', role: 'receiver', first: 2, state: within(txnId, ACCEPTED) })
  await coordinator.discharge(txnId)
  expect([...session.confirmed]).toEqual([[2, ACCEPTED]])
})

test('a topic subscriber gets its messages again after a rollback, and not after a commit', async () => {
  const amqp = await SimEndpoint.start()
  const session = await amqp.session()
  const coordinator = await session.coordinator()
  const receiver = await session.receiver({ address: 't', capabilities: ['topic'] })
  await amqp.fill('t', numbered(4))
  await receiver.drain(3)
  const first = await coordinator.declare()
  session.settle(0, 1, within(first, ACCEPTED))
  await coordinator.discharge(first, true)
  session.settle(2, 2, { type: 'released' })
  expect(marked(await receiver.drain())).toEqual(['0+', '1+', '2', '3'])
  const second = await coordinator.declare()
  session.settle(3, 6, within(second, ACCEPTED))
  expect([verdictOf(await coordinator.discharge(second)), await receiver.drain()]).toEqual(['accepted', []])
})

test('XA, an unknown transaction and too many transactions are refused', async () => {
  const amqp = await SimEndpoint.start()
  const session = await amqp.session()
  const coordinator = await session.coordinator()
  const xa = await coordinator.control({ type: 'declare', globalId: Uint8Array.of(0x41) })
  const stray = await (await session.sender('q')).send(textMessage('a'), { state: within(Uint8Array.of(9)) })
  for (let count = 0; count < TRANSACTIONS_PER_CONNECTION_MAX; count++) await coordinator.declare()
  expect([xa, stray, await coordinator.control({ type: 'declare' })].map(verdictOf)).toEqual([
    'amqp:not-implemented',
    'amqp:transaction:unknown-id',
    'amqp:resource-limit-exceeded',
  ])
  expect(await amqp.empty('q')).toEqual([])
})

test('a transaction commits 5,000 sends', async () => {
  const { at, session, coordinator, sender, txnId, state } = await moving()
  for (let sent = 1; sent < 5_000; sent++) {
    if (sender.credit === 0) await session.client.wait('credit arrives', () => sender.credit > 0)
    sender.transfer('y', { state })
  }
  expect([verdictOf(await coordinator.discharge(txnId)), at.holder.counters.published]).toEqual([
    'accepted',
    5_000,
  ])
})

test('a refused presettled send fails its transaction, and its link goes on', async () => {
  const { coordinator, sender, txnId, state } = await moving()
  sender.transfer('y', { state, settled: true, messageFormat: 1 })
  expect([await coordinator.discharge(txnId), await sender.send('z')].map(verdictOf)).toEqual([
    ROLLED_BACK,
    'accepted',
  ])
})
