/** Which messages a take is granted, and when it is exhausted. */
import { expect, test, vi } from 'vitest'
import { CLAIMS_PER_CONNECTION_MAX } from '../../../src/base/amqp/amqp-limits.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { IN_FLIGHT_PER_GROUP_QUEUE_MAX } from '../../../src/base/limits.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { Receipt, Request, Source } from '../../../src/broker/machine/amqp/operations.ts'
import { MESSAGE_TYPE_PRIORITY } from '../../../src/broker/machine/index.ts'
import { groupRequest, requestKey, SimBroker } from '../../support/simulated/sim-broker.ts'
import { AmqpWorld, decode, resultAs, sendOf, settleOf, takeOf, transferOf } from '../support/amqp-world.ts'

const GROUP = 'JMS_QUEUE_q'
const RED = { selector: "color = 'red'" }
const colored = (color: string, body = color): object => ({ body, application_properties: { color } })
const grouped = (body: string, color = ''): object => ({ ...colored(color, body), group_id: body[0] })
const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => String(at))

/** Fast, because the message is encoded once. */
async function sendMany(world: AmqpWorld, connection: number, content: object, count: number): Promise<void> {
  const transfer = transferOf(content)
  for (let left = count; left > 0; left -= 4_000) {
    const messages = Array.from({ length: Math.min(left, 4_000) }, () => transfer)
    expect(await world.outcomes({ type: 'commit', connection, messages, settlements: [] })).toEqual(['done'])
  }
}

test('a take is exhausted exactly when nothing is left, and returned messages come first, by offset', async () => {
  const world = await AmqpWorld.start()
  const consumer = await world.attach()
  expect(await world.take(consumer)).toMatchObject({ bodies: [], isExhausted: true })
  await world.send(consumer.connection, ['a', 'b', 'c', 'd'])
  const { receipts, ...first } = await world.take(consumer, 3)
  expect(first).toEqual({ bodies: ['a', 'b', 'c'], isExhausted: false })
  await world.submit(settleOf(consumer, receipts.slice(2), 'fail'))
  await world.submit(settleOf(consumer, receipts.slice(0, 1), 'release'))
  const second = await world.take(consumer, 3)
  expect(second).toMatchObject({ bodies: ['a', 'c', 'd'], isExhausted: true })
  const counts = (await world.read(second.receipts)).map((one) => decode(one)['delivery_count'] ?? 0)
  expect(counts).toEqual([0, 1, 0])
})

test('sends, accepts and a take share one batch, but the take does not claim exhaustion', async () => {
  const world = await AmqpWorld.start()
  const consumer = await world.attach()
  await world.send(consumer.connection, ['a', 'b'])
  const { receipts } = await world.take(consumer, 1)
  const results = await world.submit(
    sendOf(consumer.connection, 'c'),
    settleOf(consumer, receipts),
    takeOf(consumer),
  )
  expect(await world.taken(results[2])).toMatchObject({ bodies: ['b'], isExhausted: false })
  const [, other] = await world.submit(sendOf(consumer.connection, 'x', 'other'), takeOf(consumer))
  expect(await world.taken(other)).toMatchObject({ bodies: ['c'], isExhausted: true })
})

test('a drain ends although every batch has a send that the selector does not match', async () => {
  const world = await AmqpWorld.start()
  const consumer = await world.attach(RED)
  const batch = [sendOf(consumer.connection, colored('blue')), takeOf(consumer)]
  for (const _ of [1, 2]) expect((await world.submit(...batch))[1]).toMatchObject({ isExhausted: false })
  expect(await world.outcomes(...batch)).toEqual(['done'])
  expect(await world.take(consumer)).toMatchObject({ bodies: [], isExhausted: true })
})

test.each(['release', 'fail', 'excuse', 'close'] as const)(
  'a batch ends before a take that would overtake the %s of a claim',
  async (how) => {
    const world = await AmqpWorld.start()
    const first = await world.attach()
    await world.send(first.connection, ['a', 'b'])
    const { receipts } = await world.take(first, 1)
    const second = await world.attach()
    const close = { type: 'close', connection: first.connection, isLost: true } as const
    const returning = how === 'close' ? close : settleOf(first, receipts, how)
    expect(await world.outcomes(returning, takeOf(second))).toEqual(['done'])
    expect((await world.drain(second)).bodies).toEqual(['a', 'b'])
  },
)

test('competing links share a backlog, in one batch and from different members', async () => {
  const world = await AmqpWorld.start()
  const other = world.member('g/2')
  const [one, two, three] = [await world.attach(), await world.attach(), await other.attach()]
  await world.send(one.connection, numbers(9))
  const batches = [world.propose([takeOf(one), takeOf(two)]), other.propose([takeOf(three)])]
  const bodies = []
  for (const result of (await world.sim.finish(Promise.all(batches))).flat())
    bodies.push((await world.taken(result)).bodies.join(''))
  expect(bodies).toEqual(['012', '345', '6'])
})

/** Two members with a link each. `together` submits a batch of each at once, and returns the second one's last result. */
async function rivals(source: Partial<Source> = {}) {
  const world = await AmqpWorld.start()
  const other = world.member('g/2')
  const [rival, own] = [await world.attach(source), await other.attach()]
  const together = async (first: Request[], second = [takeOf(own)]) => {
    const { index } = world
    const [, results] = await world.sim.finish(Promise.all([world.propose(first), other.propose(second)]))
    return { entries: world.index - index, ...(await other.taken(results.at(-1))) }
  }
  return { world, other, rival, own, together }
}

test('the sends and takes of competing members share one entry', async () => {
  const { world, rival, own, together } = await rivals()
  await world.send(rival.connection, numbers(20))
  for (const body of ['1', '3', '5'])
    expect(await together([takeOf(rival, 1)], [sendOf(own.connection, 'x'), takeOf(own, 1)])).toMatchObject({
      entries: 1,
      bodies: [body],
    })
})

test.each(['new', 'returned'])('a proposed grant of a %s message blocks its message group', async (kind) => {
  const { world, rival, together } = await rivals()
  await world.send(rival.connection, [grouped('a1'), grouped('a2'), grouped('b1')])
  if (kind === 'returned')
    await world.submit(settleOf(rival, (await world.take(rival, 1)).receipts, 'release'))
  expect(await together([takeOf(rival, 1)])).toMatchObject({ entries: 1, bodies: ['b1'] })
})

test('a take gets the message that a proposed grant passes over', async () => {
  const { world, rival, together } = await rivals(RED)
  await world.send(rival.connection, [colored('blue'), colored('red')])
  expect(await together([takeOf(rival)])).toMatchObject({ entries: 1, bodies: ['blue'] })
})

test.each(['new', 'returned', 'selected'])(
  'a take is not exhausted if a proposed grant of a %s message is refused',
  async (kind) => {
    const { world, other, rival, own, together } = await rivals(RED)
    if (kind === 'selected') await world.send(rival.connection, [colored('blue')])
    await world.take(rival)
    await world.send(rival.connection, [colored('red')])
    if (kind === 'returned')
      await world.submit(settleOf(rival, (await world.take(rival)).receipts, 'release'))
    const detach = { ...rival, type: 'detach', unsubscribes: false } as const
    expect(await together([detach, takeOf(rival)])).toMatchObject({ entries: 1, isExhausted: false })
    expect((await other.take(own)).bodies).toEqual(['red'])
  },
)

test('a message that a proposed grant drops is counted once, and does not void the next grant', async () => {
  const { world, rival, together } = await rivals()
  await world.send(rival.connection, [{ body: 'brief', ttl: 1_000 }, 'a', 'b'])
  await world.submit(settleOf(rival, (await world.take(rival, 1)).receipts, 'release'))
  await world.sim.run(1_100, 100)
  const dropped = vi.spyOn(world.sim.broker.traffic, 'dropped')
  const { bodies } = await together([takeOf(rival, 1)])
  const count = dropped.mock.calls.reduce((sum, [, messages]) => sum + messages, 0)
  expect({ bodies, count }).toEqual({ bodies: ['b'], count: 1 })
})

test('a drain ends although another member always has a redelivery proposed', async () => {
  const { world, rival, together } = await rivals()
  await world.send(rival.connection, numbers(3))
  const exhausted = []
  for (const receipt of (await world.drain(rival)).receipts) {
    await world.submit(settleOf(rival, [receipt], 'release'))
    exhausted.push((await together([takeOf(rival)])).isExhausted)
  }
  expect(exhausted).toEqual([false, false, true])
})

test('a take is not exhausted if the grant before it in its batch is refused', async () => {
  const world = await AmqpWorld.start()
  const [one, two] = [await world.attach(), await world.attach()]
  await world.send(one.connection, ['a'])
  const detach = { type: 'detach', connection: one.connection, link: one.link, unsubscribes: false } as const
  const results = await world.submit(detach, takeOf(one), takeOf(two))
  expect(results.slice(1)).toMatchObject([{ refusal: 'ended' }, { receipts: [], isExhausted: false }])
  expect((await world.take(two)).bodies).toEqual(['a'])
})

test('higher priorities come first, even before returned messages of lower ones', async () => {
  const world = await AmqpWorld.start()
  await world.sim.finish(world.sim.admin.createTopic('q', MESSAGE_TYPE_PRIORITY, 10))
  const consumer = await world.attach()
  await world.send(consumer.connection, [{ body: 'low', priority: 1 }])
  await world.submit(settleOf(consumer, (await world.take(consumer)).receipts, 'release'))
  await world.send(consumer.connection, ['default', { body: 'high', priority: 200 }])
  expect((await world.take(consumer)).bodies).toEqual(['high', 'default', 'low'])
})

test('a selector leaves other messages in order for other links, and reads each only once', async () => {
  const world = await AmqpWorld.start()
  const [red, any] = [await world.attach(RED), await world.attach()]
  await world.send(red.connection, [colored('blue'), colored('red'), colored('green')])
  const { receipts, bodies } = await world.drain(red)
  expect(bodies).toEqual(['red'])
  const reads = vi.spyOn(world.sim.broker.reader, 'readNoCopy')
  expect(await world.take(red)).toMatchObject({ bodies: [], isExhausted: true })
  expect(reads).not.toHaveBeenCalled()
  await world.submit(settleOf(red, receipts, 'release'))
  const all = await world.drain(any)
  expect(all.bodies).toEqual(['blue', 'red', 'green'])
  await world.submit(settleOf(any, all.receipts, 'release'))
  expect((await world.drain(red)).bodies).toEqual(['red'])
})

test('a selector finds the messages that come back behind its place, after a release or an offset reset', async () => {
  const world = await AmqpWorld.start()
  const [red, any] = [await world.attach(RED), await world.attach()]
  await world.send(red.connection, [colored('red', 'consumed'), colored('red', 'held'), colored('blue')])
  const { receipts } = await world.take(any, 2)
  await world.submit(settleOf(any, receipts.slice(0, 1)))
  expect((await world.drain(red)).bodies).toEqual([])
  await world.submit(settleOf(any, receipts.slice(1), 'release'))
  expect((await world.drain(red)).bodies).toEqual(['held'])
  const reset = {
    requestKey: requestKey(),
    group: GROUP,
    topic: 'q',
    to: 'earliest',
    value: 0,
    queueId: undefined,
  }
  expect(await world.woken(() => world.sim.finish(world.sim.broker.offsetReset.reset(reset)))).toContain(
    red.link,
  )
  expect((await world.drain(red)).bodies).toEqual(['consumed', 'held'])
})

test('past the in-flight limit a selector waits, until another link makes room', async () => {
  const world = await AmqpWorld.start()
  const [red, any] = [await world.attach(RED), await world.attach()]
  await sendMany(world, red.connection, colored('blue'), IN_FLIGHT_PER_GROUP_QUEUE_MAX)
  await world.send(red.connection, [colored('red')])
  expect(await world.take(red)).toMatchObject({ bodies: [], isExhausted: false })
  expect((await world.drain(red)).bodies).toEqual([])
  const { receipts } = await world.take(any, 1)
  const woken = await world.woken(async () => {
    expect((await world.submit(settleOf(any, receipts), takeOf(red)))[1]).toMatchObject({
      isExhausted: false,
    })
  })
  expect(woken).toContain(red.link)
  expect((await world.drain(red)).bodies).toEqual(['red'])
})

test('a connection that holds its limit of claims waits, until it settles one', async () => {
  const world = await AmqpWorld.start()
  const consumer = await world.attach()
  await sendMany(world, consumer.connection, { body: 'x' }, CLAIMS_PER_CONNECTION_MAX + 1)
  const held: Receipt[] = []
  for (let isExhausted = false; !isExhausted;) {
    const result = resultAs((await world.submit(takeOf(consumer)))[0], 'taken')
    held.push(...result.receipts)
    isExhausted = result.isExhausted
  }
  expect(held).toHaveLength(CLAIMS_PER_CONNECTION_MAX)
  expect(await world.woken(() => world.submit(settleOf(consumer, held.slice(0, 1))))).toEqual([consumer.link])
  expect((await world.drain(consumer)).bodies).toEqual(['x'])
})

test('a take ends once it has 4 MiB', async () => {
  const world = await AmqpWorld.start()
  const consumer = await world.attach()
  await sendMany(world, consumer.connection, { body: '.'.repeat(1 << 20) }, 5)
  const { receipts, isExhausted } = resultAs((await world.submit(takeOf(consumer)))[0], 'taken')
  expect([receipts.length, isExhausted]).toEqual([4, false])
})

test('a subscription consumes what its selector or noLocal excludes', async () => {
  const world = await AmqpWorld.start()
  const subscription = { name: 's', isGlobal: false, isDurable: true }
  const consumer = await world.attach({ ...RED, mode: 'subscription', subscription, noLocal: true })
  await world.send(consumer.connection, [colored('red', 'own')])
  await world.send(await world.open(), [colored('blue'), colored('red')])
  expect((await world.drain(consumer)).bodies).toEqual(['red'])
  expect(world.sim.broker.machine.inFlightInAll).toBe(1)
})

test('expired messages are dropped, whether they are new, returned or left by a selector', async () => {
  const world = await AmqpWorld.start()
  const red = await world.attach(RED)
  const brief = (color: string): object => ({ ...colored(color), ttl: 1_000 })
  await world.send(red.connection, [brief('blue'), brief('red')])
  await world.submit(settleOf(red, (await world.drain(red)).receipts, 'release'))
  await world.send(red.connection, [brief('red'), colored('red', 'lasting')])
  await world.sim.run(1_100, 100)
  expect((await world.drain(red)).bodies).toEqual(['lasting'])
  expect(world.sim.broker.machine.inFlightInAll).toBe(1)
})

test('a rejected message returns through a redrive, and then no longer expires', async () => {
  const world = await AmqpWorld.start()
  const { sim } = world
  const consumer = await world.attach()
  await world.send(consumer.connection, [{ body: 'dead', ttl: 1_000 }])
  await world.submit(settleOf(consumer, (await world.take(consumer)).receipts, 'reject'))
  await sim.run(1_100, 100)
  await world.send(consumer.connection, ['new'])
  const until = await sim.finish(sim.broker.deadLetters.planRedrive(GROUP, 10))
  const woken = await world.woken(() =>
    sim.finish(sim.broker.deadLetters.redrive({ group: GROUP, to: '', until })),
  )
  expect(woken).toEqual([consumer.link])
  const { bodies, receipts } = await world.drain(consumer)
  expect(bodies).toEqual(['dead', 'new'])
  expect(await world.read(receipts)).toMatchObject([{ expiresAtMs: 0 }, { expiresAtMs: 0 }])
})

test.each(['connections', 'one connection'])(
  'a message group has one link at a time, of %s',
  async (kind) => {
    const world = await AmqpWorld.start()
    const one = await world.attach()
    const two = await world.attach({}, kind === 'connections' ? undefined : one.connection)
    await world.send(one.connection, [grouped('a1'), grouped('a2'), grouped('b1'), 'plain', grouped('a3')])
    const first = await world.take(one, 1)
    expect((await world.drain(two)).bodies).toEqual(['b1', 'plain'])
    const second = await world.take(one, 1)
    expect(second.bodies).toEqual(['a2'])
    expect(
      await world.woken(() => world.submit(settleOf(one, [...first.receipts, ...second.receipts]))),
    ).toContain(two.link)
    expect((await world.drain(two)).bodies).toEqual(['a3'])
  },
)

test('a message waits for an earlier one of its group that the selector does not match', async () => {
  const world = await AmqpWorld.start()
  const [red, any] = [await world.attach(RED), await world.attach()]
  await world.send(red.connection, [grouped('a1', 'blue'), grouped('a2', 'red')])
  expect((await world.drain(red)).bodies).toEqual([])
  await world.submit(settleOf(any, (await world.take(any, 1)).receipts))
  expect((await world.drain(red)).bodies).toEqual(['a2'])
})

test('a new leader keeps a message group with its holder, even after the page of its claim was dropped', async () => {
  const world = await AmqpWorld.start()
  const [one, two] = [await world.attach(), await world.attach()]
  await world.send(one.connection, [grouped('a1')])
  const { receipts } = await world.take(one)
  await world.send(one.connection, [grouped('a2')])
  world.sim.crash(new Prng(1))
  world.sim = await SimBroker.start({ after: world.sim })
  const { reader } = world.sim.broker
  for (const lookUp of ['entry', 'cachedEntry'] as const) vi.spyOn(reader, lookUp).mockReturnValue(undefined)
  expect((await world.drain(two)).bodies).toEqual([])
  expect((await world.drain(one)).bodies).toEqual(['a2'])
  expect((await world.read(receipts)).map((message) => decode(message)['body'])).toEqual(['a1'])
})

test('the links of a paused group wait, and are woken when it resumes', async () => {
  const world = await AmqpWorld.start()
  const { sim } = world
  const consumer = await world.attach()
  await world.send(consumer.connection, ['a'])
  const pause = (paused: boolean): Promise<unknown> =>
    sim.finish(sim.admin.updateGroup({ ...groupRequest(GROUP, '', 0, 17), paused }))
  await pause(true)
  expect(await world.take(consumer)).toMatchObject({ bodies: [], isExhausted: true })
  expect(await world.woken(() => pause(false))).toEqual([consumer.link])
  expect((await world.take(consumer)).bodies).toEqual(['a'])
})

test('a temporary queue delivers with selectors and returns', async () => {
  const world = await AmqpWorld.start()
  const connection = await world.open()
  const { address } = resultAs(
    (await world.submit({ type: 'createTemporary', connection, kind: 'queue' }))[0],
    'created',
  )
  const [red, any] = [
    await world.attach({ ...RED, address }, connection),
    await world.attach({ address }, connection),
  ]
  const sender = await world.open()
  expect(await world.woken(() => world.send(sender, [colored('blue'), colored('red')], address))).toEqual([
    red.link,
    any.link,
  ])
  const { bodies, receipts } = await world.drain(red)
  expect(bodies).toEqual(['red'])
  await world.submit(settleOf(red, receipts, 'fail'))
  expect((await world.drain(any)).bodies).toEqual(['blue', 'red'])
})

test('a temporary queue delivers the message behind an expired one', async () => {
  const world = await AmqpWorld.start()
  const connection = await world.open()
  const [created] = await world.submit({ type: 'createTemporary', connection, kind: 'queue' })
  const { address } = resultAs(created, 'created')
  const consumer = await world.attach({ address }, connection)
  await world.send(connection, [{ body: 'expired', ttl: 1 }, 'lasting'], address)
  await world.sim.run(100)
  expect((await world.take(consumer)).bodies).toEqual(['lasting'])
})

test.each([1, 2, 3])(
  'random takes deliver each message once and each group in order, seed %i',
  async (seed) => {
    const prng = new Prng(seed)
    const pick = (count: number): number => prng.uint32() % count
    const world = await AmqpWorld.start()
    const consumers = [await world.attach(), await world.attach(), await world.attach(RED)]
    const held = consumers.map(() => [] as { receipt: Receipt; body: string }[])
    const sent = numbers(60).map((at) => `${'abc'[pick(3)]}${at}`)
    await world.send(
      await world.open(),
      sent.map((body) => grouped(body, pick(2) === 0 ? 'red' : 'blue')),
    )
    const accepted: string[] = []
    for (let steps = 0; accepted.length < sent.length && steps < 1_000; steps++) {
      const at = pick(consumers.length)
      const [consumer, own] = [consumers[at], held[at]]
      if (consumer === undefined || own === undefined) continue
      if (pick(2) === 0) {
        const { receipts, bodies } = await world.take(consumer, 1 + pick(5))
        own.push(...receipts.map((receipt, index) => ({ receipt, body: bodies[index] ?? '' })))
      } else if (own.length > 0) {
        const outcome = pick(4) === 0 ? 'release' : 'accept'
        if (outcome === 'accept') accepted.push(...own.map(({ body }) => body))
        await world.submit(
          settleOf(
            consumer,
            own.splice(0).map(({ receipt }) => receipt),
            outcome,
          ),
        )
      }
    }
    const byGroup = (bodies: string[]): string[][] =>
      ['a', 'b', 'c'].map((group) => bodies.filter((one) => one.startsWith(group)))
    expect(byGroup(accepted)).toEqual(byGroup(sent))
  },
)

test('a damaged message refuses only its take, and ends the batch there', async () => {
  const world = await AmqpWorld.start()
  const consumer = await world.attach()
  await world.send(consumer.connection, ['a', 'b'])
  const { reader } = world.sim.broker
  const readNoCopy = reader.readNoCopy.bind(reader)
  vi.spyOn(reader, 'readNoCopy')
    .mockImplementationOnce(readNoCopy)
    .mockRejectedValueOnce(new BrokerError('DATA_DAMAGED', 'no pointer'))
  const outcomes = await world.outcomes(
    sendOf(consumer.connection, 'x', 'other'),
    takeOf(consumer),
    takeOf(consumer),
  )
  expect(outcomes).toEqual(['done', 'notAllowed: no pointer'])
  expect((await world.take(consumer)).bodies).toEqual(['a', 'b'])
})
