import { expect, test, vi } from 'vitest'
import { LITE_EMPTY_MS, LITE_IDLE_MS, LITE_LEASE_MS } from '../../../src/base/limits.ts'
import { Prng } from '../../../src/base/prng.ts'
import { bodyText, groupRequest, LONG_TICKS, requestKey, typed } from '../../support/simulated/sim-broker.ts'
import { LiteWorld } from '../support/lite-world.ts'

const STEP_MS = 1_000

/** Lets time pass in which one client is heard of. */
async function runWith({ sim }: LiteWorld, clientId: string, ms: number): Promise<void> {
  for (let at = 0; at < ms; at += STEP_MS) {
    sim.broker.operations.clientSeen(clientId)
    await sim.run(STEP_MS, STEP_MS)
  }
}

test('a client gets the messages of the lite topics that it subscribes to, and of no other', async () => {
  const world = await LiteWorld.start()
  await world.sync('one', ['a', 'b'])
  await world.sync('two', ['c'])
  await world.send('a', ['a1', 'a2'])
  await world.send('b', ['b1'])
  await world.send('c', ['c1'])
  await world.send('d', ['d1'])
  expect((await world.take('one')).sort()).toEqual(['a1', 'a2', 'b1'])
  expect(await world.take('two')).toEqual(['c1'])
  expect(await world.take('one')).toEqual([])
  expect(await world.take('stranger')).toEqual([])
  expect(world.liteTopics).toEqual(['a', 'b', 'c', 'd'])
})

test('a client of more lite topics than have messages gets nothing of the others among those', async () => {
  const world = await LiteWorld.start()
  await world.sync('one', ['a', 'b', 'c'])
  await world.sync('two', ['d'])
  await world.send('d', ['d1'])
  await world.send('a', ['a1'])
  expect(await world.take('one')).toEqual(['a1'])
  expect(await world.take('two')).toEqual(['d1'])
})

test('a waiting client is woken by a message of its lite topic, whoever waited before it', async () => {
  const world = await LiteWorld.start()
  const { sim } = world
  await world.sync('one', ['a'])
  await world.sync('two', ['b'])
  const pollUntilMono = sim.clock.mono() + 20_000
  const one = world.receiving('one', { pollUntilMono })
  const two = world.receiving('two', { pollUntilMono })
  await sim.run(100)
  await world.send('b', ['b1'])
  expect((await sim.finish(two)).map(bodyText)).toEqual(['b1'])
  expect(pollUntilMono - sim.clock.mono()).toBeGreaterThan(19_000)
  await world.send('a', ['a1'])
  expect((await sim.finish(one)).map(bodyText)).toEqual(['a1'])
})

test('nothing more of a lite topic is given out before what was is acknowledged, and that wakes who waits', async () => {
  const world = await LiteWorld.start()
  const { sim } = world
  await world.sync('one', ['a'])
  await world.sync('two', ['a'])
  await world.send('a', ['a1'])
  const first = await world.receive('one')
  await world.send('a', ['a2'])
  const waiting = world.receiving('two', { pollUntilMono: sim.clock.mono() + 20_000 })
  await sim.run(1_000)
  await world.ack(first)
  const before = sim.clock.mono()
  expect((await sim.finish(waiting)).map(bodyText)).toEqual(['a2'])
  expect(sim.clock.mono() - before).toBeLessThan(100)
})

test('a lite topic with a long backlog keeps no other waiting', async () => {
  const world = await LiteWorld.start()
  await world.sync('one', ['full', 'small', 'tiny'])
  await world.send('full', ['f1', 'f2', 'f3', 'f4', 'f5', 'f6'])
  await world.send('small', ['s1', 's2'])
  await world.send('tiny', ['t1'])
  const taken: string[] = []
  for (let turn = 0; turn < 4; turn++) taken.push(...(await world.take('one', { messagesMax: 1 })))
  expect(new Set(taken.slice(0, 3))).toEqual(new Set(['f1', 's1', 't1']))
  expect(taken[3]).toMatch(/f2|s2/)
})

test('what is not acknowledged comes again in its place, and after the last attempt it is a dead letter', async () => {
  const world = await LiteWorld.start()
  const { sim } = world
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'default', 0, 2)))
  await world.sync('one', ['a'])
  await world.send('a', ['a1', 'a2'])
  expect((await world.receive('one')).map(bodyText)).toEqual(['a1', 'a2'])
  await sim.run(10_050, 50)
  const [again] = await world.receive('one', { messagesMax: 1 })
  expect(again).toMatchObject({ attempt: 2, offset: 0 })
  await sim.run(10_050, 50)
  // The first is dead: the second, which only waited, goes on with all its attempts.
  const [second] = await world.receive('one')
  expect(second).toMatchObject({ attempt: 1, offset: 1 })
  await world.ack(second === undefined ? [] : [second])
  const { machine } = sim.broker
  expect(machine.queue(machine.topic('%DLQ%g')?.queues[0] ?? 0)?.nextOffset).toBe(1)
  expect(await world.redrive()).toBe(1)
  expect(await world.take('one')).toEqual(['a1'])
})

test('dead letters that are redriven come only to the clients that subscribe to their lite topic', async () => {
  const world = await LiteWorld.start()
  await world.sync('one', ['a', 'b'])
  await world.send('a', ['a1', 'a2'])
  await world.send('b', ['b1'])
  await world.moveToDeadLetters(await world.receive('one'))
  await world.sync('one', [], { action: 'leave' })
  await world.sync('two', ['b'])
  await world.sync('three', ['c'])
  expect(await world.redrive()).toBe(3)
  expect(await world.take('three')).toEqual([])
  expect(await world.take('two')).toEqual(['b1'])
  expect(await world.take('two')).toEqual([])
  // Nobody subscribed to the others meanwhile: they are there for who does, also after a restart.
  world.sim.crash(new Prng(3))
  const later = await LiteWorld.start({ after: world.sim })
  await later.sync('four', ['a'])
  expect(await later.take('three')).toEqual([])
  expect(await later.take('four')).toEqual(['a1', 'a2'])
  expect(await later.take('four')).toEqual([])
})

test('a redrive wakes the client that waits for the lite topic of a dead letter, and so does its end with another', async () => {
  const world = await LiteWorld.start()
  const { sim } = world
  await world.sync('one', ['a'])
  await world.sync('two', ['b'])
  await world.send('a', ['a1'])
  await world.send('b', ['b1'])
  await world.moveToDeadLetters([...(await world.receive('one')), ...(await world.receive('two'))])
  const pollUntilMono = sim.clock.mono() + 20_000
  const waiting = [world.receiving('two', { pollUntilMono }), world.receiving('one', { pollUntilMono })]
  await sim.run(100)
  const before = sim.clock.mono()
  await world.redrive()
  expect((await sim.finish(Promise.all(waiting))).map((one) => one.map(bodyText))).toEqual([['b1'], ['a1']])
  expect(sim.clock.mono() - before).toBeLessThan(500)
  // Both come again at the end of their invisible time, to clients that wait then.
  await sim.run(9_000, 50)
  const again = [world.receiving('one', { pollUntilMono }), world.receiving('two', { pollUntilMono })]
  expect((await sim.finish(Promise.all(again))).map((one) => one.map(bodyText))).toEqual([['a1'], ['b1']])
  expect(sim.clock.mono() - before).toBeLessThan(10_500)
})

test('dead letters of lite topics that nobody reads keep nobody from what is his, and come to who subscribes later', async () => {
  const world = await LiteWorld.start()
  const { sim } = world
  await world.sync('one', ['a', 'b'])
  await world.send('a', ['a1'])
  await world.send('b', ['b1'])
  await world.moveToDeadLetters(await world.receive('one'))
  await world.sync('one', [], { action: 'leave' })
  await world.redrive()
  await world.sync('two', ['c'])
  const waiting = world.receiving('two', { pollUntilMono: sim.clock.mono() + 20_000 })
  await sim.run(1_000)
  await world.send('c', ['c1'])
  expect((await sim.finish(waiting)).map(bodyText)).toEqual(['c1'])
  const later = world.receiving('two', { pollUntilMono: sim.clock.mono() + 20_000 })
  await sim.run(1_000)
  const before = sim.clock.mono()
  await world.sync('two', ['b'])
  expect((await sim.finish(later)).map(bodyText)).toEqual(['b1'])
  expect(sim.clock.mono() - before).toBeLessThan(500)
})

/** The log loses what is older than an hour. */
const HOUR = { ...LONG_TICKS, segmentBytes: 1 << 17, retention: { hours: 1, bytes: undefined, awayBytes: 0 } }

/** Lets three hours pass in which other messages fill the log. */
async function passHours({ sim }: LiteWorld): Promise<void> {
  await sim.finish(sim.admin.createTopic('plain', 1, 1))
  for (let hour = 0; hour < 3; hour++) {
    for (let sent = 0; sent < 1_500; sent += 20) {
      const bodies = Array.from({ length: 20 }, (_, at) => `${hour} ${sent + at}`.padEnd(100, 'x'))
      await sim.send('plain', bodies)
    }
    await sim.run(3_600_000, 10_000)
  }
  expect(sim.broker.machine.floor).toBeGreaterThan(0)
}

test('what a client left in a lite topic stays for its return, as an absent holder', async () => {
  const world = await LiteWorld.start(HOUR)
  await world.sync('one', ['a', 'b'])
  await world.send('a', ['a1', 'a2'])
  await world.receive('one', { messagesMax: 1 })
  await world.sync('one', [], { action: 'leave' })
  await passHours(world)
  await world.sync('one', ['b'])
  await world.send('b', ['b1'])
  await world.take('one')
  await world.sim.run(11_000, 1_000)
  expect(world.sim.broker.retention.overdue.account.holdings).toMatchObject([{ messages: 2, isAbsent: true }])
  await world.sync('one', ['a'])
  expect([...(await world.take('one')), ...(await world.take('one'))]).toEqual(['a1', 'a2'])
})

test('near the limit of lite topics, what a client left goes with the retention, and then the lite topic', async () => {
  const world = await LiteWorld.start(HOUR)
  vi.spyOn(world.sim.broker.machine, 'isNearLiteLimit').mockReturnValue(true)
  await world.sync('one', ['a'])
  await world.send('a', ['a1', 'a2'])
  await world.receive('one', { messagesMax: 1 })
  await world.sync('one', [], { action: 'leave' })
  await passHours(world)
  world.sim.crash(new Prng(3))
  world.sim.clock.advance(LITE_IDLE_MS)
  const later = await LiteWorld.start({ ...HOUR, after: world.sim })
  await later.sim.run(20_000, 1_000)
  expect(later.liteTopics).toEqual([])
})

test('dead letters of lite topics that nobody subscribes to wait for a subscriber', async () => {
  const world = await LiteWorld.start(HOUR)
  const { machine } = world.sim.broker
  await world.sync('one', ['a'])
  await world.send('a', ['a1'])
  await world.moveToDeadLetters(await world.receive('one'))
  await world.sync('one', [], { action: 'leave' })
  await world.redrive()
  expect(await world.take('another')).toEqual([])
  const parked = (): number => {
    const group = machine.group('g')?.id ?? 0
    const retry = machine.retryTopic(group, machine.topic('parent')?.id ?? 0)
    return machine.orderLoad(group, retry?.id ?? 0).parked
  }
  expect(parked()).toBe(1)
  await passHours(world)
  await world.sync('one', ['a'])
  expect([await world.take('one'), parked()]).toEqual([['a1'], 0])
})

test('a message that its client puts off for a while comes again then, and that is no attempt', async () => {
  const world = await LiteWorld.start()
  const { sim } = world
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'default', 0, 2)))
  await world.sync('one', ['a'])
  await world.send('a', ['a1'])
  for (let turn = 0; turn < 4; turn++) {
    const [message] = await world.receive('one')
    expect(message).toMatchObject({ attempt: 1 })
    // Twice is once.
    for (const invisibleMs of [1_000, 2_000]) await world.putOff(message, invisibleMs)
    expect(await world.receive('one')).toEqual([])
    await sim.run(2_100, 50)
  }
  await world.receive('one')
  world.sim.crash(new Prng(5))
  const later = await LiteWorld.start({ after: world.sim })
  await later.sim.run(10_050, 50)
  expect(await later.receive('one')).toMatchObject([{ attempt: 2 }])
})

test('a client that is silent loses its subscription, one that says anything keeps it', async () => {
  const world = await LiteWorld.start()
  const { sim } = world
  const { machine } = sim.broker
  await world.sync('silent', ['a'])
  await world.sync('busy', ['a'])
  await runWith(world, 'busy', LITE_LEASE_MS + 80_000)
  expect([...machine.liteSubscriptions()]).toHaveLength(1)
  await world.send('a', ['a1'])
  expect(await world.take('silent')).toEqual([])
  expect(await world.take('busy')).toEqual(['a1'])
})

test('a client that is away for a while gets what was sent meanwhile to a lite topic that was empty', async () => {
  const world = await LiteWorld.start()
  await world.sync('one', ['a'])
  await runWith(world, 'one', LITE_EMPTY_MS + 20_000)
  await world.sync('one', [], { action: 'leave' })
  await runWith(world, 'one', LITE_EMPTY_MS + 20_000)
  await world.send('a', ['a1'])
  await world.sync('one', ['a'])
  expect(await world.take('one')).toEqual(['a1'])
})

test('a lite topic that nobody needs for a month ends, and begins anew with the next message', async () => {
  const world = await LiteWorld.start()
  await world.sync('one', ['used', 'left'])
  await world.send('full', ['f1'])
  await world.sync('one', ['left'], { action: 'remove' })
  world.sim.crash(new Prng(3))
  world.sim.clock.advance(LITE_IDLE_MS)
  const later = await LiteWorld.start({ retention: HOUR.retention, after: world.sim })
  await runWith(later, 'one', 20_000)
  expect(later.liteTopics).toEqual(['full', 'used'])
  const results = await later.send('left', ['l1'])
  expect(results).toMatchObject([{ offset: 0 }])
})

test('subscriptions and what is in flight stand in the log: a member that starts again goes on with both', async () => {
  const world = await LiteWorld.start()
  await world.sync('one', ['a'])
  await world.send('a', ['a1', 'a2', 'a3'])
  const [first, second] = await world.receive('one', { messagesMax: 2 })
  await world.ack(first === undefined ? [] : [first])
  world.sim.crash(new Prng(3))
  const later = await LiteWorld.start({ after: world.sim })
  await later.ack(second === undefined ? [] : [second])
  expect(await later.take('one')).toEqual(['a3'])
})

test('messages of lite topics leave by the retention of the parent', async () => {
  const world = await LiteWorld.start()
  const { sim } = world
  const { machine } = sim.broker
  const [sent] = await world.send('a', ['a1'])
  const messages = () => machine.liteTopic(machine.topic('parent')?.id ?? 0, 'a')?.queue ?? 0
  expect(sent).toMatchObject({ offset: 0 })
  await sim.run(20_000, 1_000)
  expect(machine.queue(messages())).toMatchObject({ minOffset: 0, nextOffset: 1 })
  const rules = { name: 'parent', queueCount: 0, permission: 0 }
  await sim.finish(sim.admin.updateTopic({ ...rules, retentionMs: 3_600_000 }))
  sim.clock.advance(3_600_000)
  await sim.run(20_000, 1_000)
  expect(machine.queue(messages())).toMatchObject({ minOffset: 1, nextOffset: 1 })
})

test('a group is set back in all lite topics of the parent, or in one', async () => {
  const world = await LiteWorld.start()
  const { sim } = world
  await world.sync('one', ['a', 'b'])
  await world.send('a', ['a1'])
  const [sent] = await world.send('b', ['b1'])
  const request = { group: 'g', topic: 'parent', to: 'earliest', value: 0 }
  const reset = (queueId: number | undefined) =>
    sim.finish(sim.broker.offsetReset.reset({ ...request, queueId, requestKey: requestKey() }))
  expect((await world.take('one')).sort()).toEqual(['a1', 'b1'])
  await reset(undefined)
  expect((await world.take('one')).sort()).toEqual(['a1', 'b1'])
  expect(await reset(sent?.queueId)).toEqual([{ queueId: sent?.queueId, offset: 0 }])
  expect(await world.take('one')).toEqual(['b1'])
})

test('a start by time is the first message of that time, and for one lite topic alone', async () => {
  const world = await LiteWorld.start()
  const { sim } = world
  const time = sim.broker.now()
  await expect(world.sync('one', ['a', 'b'], { start: { from: 'time', time } })).rejects.toMatchObject({
    code: 'BAD_REQUEST',
  })
  await world.sync('one', ['a'], { start: { from: 'time', time } })
})

test('a topic of type LITE takes messages with a lite topic only, and another topic none of them', async () => {
  const world = await LiteWorld.start()
  const { sim } = world
  await sim.finish(sim.admin.createTopic('plain', 1, 1))
  const { operations } = sim.broker
  const wrong = { code: 'WRONG_MESSAGE_TYPE' }
  const normal = operations.send(typed('parent', 'x', { messageType: 1 }))
  await expect(sim.finish(normal)).rejects.toMatchObject(wrong)
  const lite = operations.send(typed('plain', 'x', { messageType: 5 }))
  await expect(sim.finish(lite)).rejects.toMatchObject(wrong)
  await expect(world.sync('one', ['a'], { topic: 'plain' })).rejects.toMatchObject({ code: 'ILLEGAL_TOPIC' })
})

test('a group reads the lite topics of one parent, or ordinary topics', async () => {
  const world = await LiteWorld.start()
  const { sim } = world
  await sim.finish(sim.admin.createTopic('plain', 1, 1))
  await sim.finish(sim.admin.createTopic('other', 5, 0))
  await sim.finish(sim.receive({ group: 'ordinary', topic: 'plain' }))
  await expect(world.sync('one', ['a'], { group: 'ordinary' })).rejects.toMatchObject({
    code: 'ILLEGAL_GROUP',
  })
  await world.sync('one', ['a'])
  await expect(world.sync('one', ['a'], { topic: 'other' })).rejects.toMatchObject({ code: 'ILLEGAL_TOPIC' })
  await expect(sim.finish(sim.receive({ group: 'g', topic: 'plain' }))).rejects.toMatchObject({
    code: 'ILLEGAL_TOPIC',
  })
})

test('clients that ask in turns each get both new messages and those that came back', async () => {
  const world = await LiteWorld.start()
  const taken = { a: new Set<string>(), b: new Set<string>() }
  for (const name of Object.keys(taken)) {
    await world.sync(name, [name])
    await world.send(name, ['old1', 'old2', 'old3', 'old4'])
    await world.moveToDeadLetters(await world.receive(name))
    await world.send(name, ['new1', 'new2', 'new3', 'new4'])
  }
  await world.redrive()
  for (let turn = 0; turn < 4; turn++) {
    for (const [name, kinds] of Object.entries(taken)) {
      for (const body of await world.take(name, { messagesMax: 1 })) kinds.add(body.slice(0, 3))
    }
  }
  expect(taken).toEqual({ a: new Set(['old', 'new']), b: new Set(['old', 'new']) })
})
