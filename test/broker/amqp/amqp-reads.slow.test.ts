/** What any member reads for its links: granted messages, scans and changes. */
import { expect, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import { TOPIC_TYPE_MIXED } from '../../../src/broker/machine/index.ts'
import { SMALL_RETENTION } from '../../support/simulated/derived-data.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { AmqpWorld, decode, resultAs, settleOf, SIGNAL, transferOf } from '../support/amqp-world.ts'

const TOPIC = { mode: 'topic' } as const
const red = (body: string): object => ({ body, application_properties: { color: 'red' } })

test('a page ends by its bytes, and a receipt without a message reads as deleted', async () => {
  const world = await AmqpWorld.start()
  const consumer = await world.attach()
  await world.send(
    consumer.connection,
    ['a', 'b', 'c'].map((one) => one.repeat(300_000)),
  )
  const { receipts } = await world.take(consumer)
  expect(await world.store.read({ index: world.index, receipts }, SIGNAL)).toHaveLength(2)
  const bogus = receipts.slice(0, 1).flatMap((one) => [
    { ...one, offset: 99 },
    { ...one, queue: 99 },
  ])
  expect(await world.read(bogus)).toEqual([undefined, undefined])
})

test('a queue consumer gets the messages of other protocols, and they count as delivered', async () => {
  const world = await AmqpWorld.start()
  const consumer = await world.attach()
  await world.sim.send('q', ['native'])
  expect((await world.take(consumer)).bodies).toEqual(['native'])
  expect(world.sim.broker.traffic.totals.messagesOut).toBe(1)
})

test('a subscriber gets what is sent after its attach and passes its selector, noLocal and expiry', async () => {
  const world = await AmqpWorld.start()
  const sender = await world.open()
  await world.send(sender, [red('before')])
  const subscriber = await world.attach({ ...TOPIC, selector: "color = 'red'", noLocal: true })
  await world.send(subscriber.connection, [red('own')])
  await world.send(sender, [{ ...red('expired'), ttl: 1 }, red('a'), 'plain', red('b')])
  expect(await world.scan(subscriber, 1)).toMatchObject({ bodies: ['a'], isExhausted: false })
  const { receipts, ...page } = await world.scan(subscriber, 1)
  expect(page).toMatchObject({ bodies: ['b'], isExhausted: true, skipped: 0 })
  const [again] = await world.read(receipts.map((receipt) => ({ ...receipt, attempt: 2 })))
  expect(decode(again)).toMatchObject({ body: 'b', delivery_count: 1 })
})

test('a subscriber reads the queues in turn, including one that was added later', async () => {
  const world = await AmqpWorld.start()
  const { sim } = world
  await sim.finish(sim.admin.createTopic('q', TOPIC_TYPE_MIXED, 1))
  const subscriber = await world.attach(TOPIC)
  await sim.finish(sim.admin.updateTopic({ name: 'q', queueCount: 2 }))
  await sim.send('q', ['a1', 'b1', 'a2', 'b2', 'a3', 'b3'])
  const pages = [
    await world.scan(subscriber, 2),
    await world.scan(subscriber, 2),
    await world.scan(subscriber),
  ]
  expect(pages.map(({ bodies }) => bodies.join(' '))).toEqual(['a1 a2', 'b1 b2', 'a3 b3'])
})

test('a scan that matches nothing ends after bounded work', async () => {
  const world = await AmqpWorld.start()
  const subscriber = await world.attach({ ...TOPIC, selector: 'false' })
  const messages = Array.from({ length: 3_000 }, () => transferOf('x'))
  await world.submit({ type: 'commit', connection: subscriber.connection, messages, settlements: [] })
  expect(await world.scan(subscriber)).toMatchObject({ bodies: [], isExhausted: false })
  expect(await world.scan(subscriber)).toMatchObject({ bodies: [], isExhausted: true })
})

test('a browser sees the returned and the new messages, and claims none', async () => {
  const world = await AmqpWorld.start()
  const consumer = await world.attach()
  await world.send(consumer.connection, ['accepted', 'returned', 'held', 'new'])
  const { receipts } = await world.take(consumer, 3)
  await world.submit(
    settleOf(consumer, receipts.slice(0, 1)),
    settleOf(consumer, receipts.slice(1, 2), 'fail'),
  )
  const browser = await world.attach({ mode: 'browser' })
  expect(await world.scan(browser, 1)).toMatchObject({ bodies: ['returned'], isExhausted: false })
  expect(await world.scan(browser)).toMatchObject({ bodies: ['new'], isExhausted: true })
  expect((await world.take(consumer)).bodies).toEqual(['returned', 'new'])
})

test('retention trims a temporary topic, and its subscriber learns how many messages it missed', async () => {
  const world = await AmqpWorld.start(SMALL_RETENTION)
  const connection = await world.open()
  const { address } = resultAs(
    (await world.submit({ type: 'createTemporary', connection, kind: 'topic' }))[0],
    'created',
  )
  const subscriber = await world.attach({ ...TOPIC, address }, connection)
  await world.send(connection, ['old', 'old'], address)
  await world.sim.finish(world.sim.admin.createTopic('fill', 1, 1))
  for (let count = 0; count < 16; count++) await world.send(connection, ['.'.repeat(80_000)], 'fill')
  await world.sim.finish(world.sim.broker.retention.deleteExpired())
  await world.send(connection, ['new'], address)
  expect(await world.scan(subscriber)).toMatchObject({ bodies: ['new'], skipped: 2 })
  expect([...world.sim.broker.machine.amqp.temporaries.values()].map(({ queue }) => queue.minOffset)).toEqual(
    [2],
  )
})

test('changes name only the links of the member, and wait while there are none', async () => {
  const world = await AmqpWorld.start()
  const other = world.member('g/2')
  const [own, foreign] = [await world.attach(), await other.attach({ address: 'far' })]
  const changes = world.store.changes({ index: world.index, member: world.name }, SIGNAL)
  await other.send(foreign.connection, ['x'], 'far')
  await other.send(foreign.connection, ['x'])
  expect(await changes).toEqual({ index: world.index, ready: [own.link], ended: [], existing: undefined })
  expect(await world.woken(() => other.send(foreign.connection, ['x'], 'far'))).toEqual([])
})

test('a member that has forgotten the changes lists what exists', async () => {
  const world = await AmqpWorld.start()
  const { connection, link } = await world.attach()
  await world.sim.run(3_000, 100)
  world.sim.crash(new Prng(1))
  world.sim = await SimBroker.start({ after: world.sim })
  const changes = await world.sim.finish(world.store.changes({ index: -1, member: world.name }, SIGNAL))
  expect(changes).toMatchObject({ ready: [link], existing: [connection, link] })
})
