/** How the leader admits, converts and deduplicates the requests of a batch. */
import { expect, test, vi } from 'vitest'
import { describeQueues } from '../../../src/admin/amqp-totals.ts'
import { logIndex } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { Prng } from '../../../src/base/prng.ts'
import { proposeSteps } from '../../../src/broker/amqp/amqp-maintenance.ts'
import type { Request } from '../../../src/broker/machine/amqp/operations.ts'
import {
  encodeCommand,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
  PERMISSION_READ,
  PERMISSION_WRITE,
  TOPIC_TYPE_MIXED,
} from '../../../src/broker/machine/index.ts'
import { SMALL_RETENTION, SEGMENT_BYTES } from '../../support/simulated/derived-data.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import {
  AmqpWorld,
  attachOf,
  resultAs,
  sendOf,
  settleOf,
  SIGNAL,
  takeOf,
  transferOf,
} from '../support/amqp-world.ts'
import { knownGroup } from '../machine/support/cluster.ts'

const WITH_ID = { body: 'once', message_id: 'ID:1' }
const resolveOf = (connection: number, address: string): Request => ({ type: 'resolve', connection, address })
const like = (pattern: RegExp): unknown => expect.stringMatching(pattern)

function queueLengths({ sim: { broker } }: AmqpWorld, name = 'q'): number[] | undefined {
  return broker.machine.topic(name)?.queues.map((queue) => broker.machine.queue(queue)?.nextOffset ?? 0)
}

function delayedBy({ sim }: AmqpWorld, ms: number, body = 'later'): object {
  return { body, message_annotations: { 'x-opt-delivery-time': new Date(sim.broker.now() + ms) } }
}

test('a missing topic is created as MIXED with one queue, if the setting and the user allow it', async () => {
  const world = await AmqpWorld.start()
  const { broker } = world.sim
  world.sim.host.mayUseTopic = ({ user }, _, topic = '') => topic.startsWith(user)
  const [connection, confined] = [await world.open(), await world.open({ user: 'ann' })]
  expect(
    await world.outcomes(
      resolveOf(connection, 'a.b'),
      resolveOf(confined, 'ann1'),
      sendOf(confined, 'x', 'bob1'),
    ),
  ).toEqual(['done', 'done', like(/^notFound: this user has no Create permission/)])
  expect(broker.machine.topic('a|2Eb')).toMatchObject({ messageType: TOPIC_TYPE_MIXED, queueCount: 1 })
  await world.setAutoCreate(false)
  expect(await world.outcomes(attachOf(connection))).toEqual([like(/^notFound: .*amqp queue create q/)])
})

test('the remedy for a missing destination creates a topic that AMQP clients can use', async () => {
  const world = await AmqpWorld.start()
  const connection = await world.open()
  await world.setAutoCreate(false)
  expect(await world.outcomes(attachOf(connection))).toEqual([like(/amqp queue create q$/)])
  const join = encodeCommand({ type: 'setBrokerGroup', group: knownGroup('a'), isOwn: true })
  await world.sim.finish(world.sim.broker.log.propose(join))
  expect(await world.outcomes(attachOf(connection, { mode: 'topic' }))).toEqual([
    like(/amqp topic create q$/),
  ])
})

test('a refused request names its cause, and does not affect the others', async () => {
  const world = await AmqpWorld.start()
  const { sim } = world
  await sim.finish(sim.admin.createTopic('lite', MESSAGE_TYPE_LITE, 0))
  for (const [name, permission] of [
    ['readable', PERMISSION_READ],
    ['writable', PERMISSION_WRITE],
  ] as const) {
    await sim.finish(sim.admin.createTopic(name, MESSAGE_TYPE_NORMAL, 1))
    await sim.finish(sim.admin.updateTopic({ name, permission }))
  }
  const connection = await world.open()
  const cases: [Request, RegExp][] = [
    [sendOf(connection, 'x', 'lite'), /^notAllowed: .*LITE/],
    [sendOf(connection, 'x', 'readable'), /^notAllowed: .*closed for sending/],
    [attachOf(connection, { address: 'writable' }), /^notAllowed: .*closed for receiving/],
    [attachOf(connection, { selector: 'a = = 1' }), /^invalid: .*selector/],
    [resolveOf(connection, ''), /^invalid: an address has 1 to 255 bytes/],
    [resolveOf(connection, 'x'.repeat(256)), /^invalid: an address has 1 to 255 bytes/],
    [resolveOf(connection, 'SCHEDULE_TOPIC_XXXX'), /^invalid: .*reserves the name/],
    [resolveOf(connection, '$temporary/1/1'), /^notFound: the temporary/],
    [{ type: 'send', connection, message: { address: 'q', bytes: Uint8Array.of(1, 2) } }, /^invalid: /],
    [sendOf(connection, '.'.repeat(5 << 20)), /^tooLarge: /],
    [sendOf(connection, delayedBy(world, 1e11)), /^invalid: .*delayed by at most/],
    [sendOf(connection + 100, 'x'), /^ended: /],
    [
      { type: 'commit', connection, messages: [transferOf('x'), transferOf('x', 'lite')], settlements: [] },
      /LITE/,
    ],
    [sendOf(connection, 'x'), /^done$/],
  ]
  expect(await world.outcomes(...cases.map(([request]) => request))).toEqual(
    cases.map(([, pattern]) => like(pattern)),
  )
  expect(queueLengths(world)).toEqual([1])
})

test('a topic with queues in another broker group refuses consumers, and is not created again', async () => {
  const world = await AmqpWorld.start()
  const connection = await world.open()
  await world.send(connection, ['a'])
  const peers = {
    isJoined: true,
    copiesOf: async () => ({ copies: [], isComplete: true }),
    withdraw: async () => false,
    otherHoldersOf: async (topic) => {
      if (topic === 'unknown') throw new BrokerError('NO_LEADER', 'no answer from b')
      return ['b']
    },
  }
  world.sim.host.groupPeers = () => peers
  const requests = [
    attachOf(connection),
    sendOf(connection, 'b'),
    resolveOf(connection, 'far'),
    resolveOf(connection, 'unknown'),
  ]
  expect(await world.outcomes(...requests)).toEqual([
    like(/^notAllowed: topic q also has queues in broker group b/),
    'done',
    like(/^notFound: topic far is in broker group b/),
    'unavailable: no answer from b',
  ])
})

test('a client keeps one queue through a reconnect, and a group id keeps one among clients', async () => {
  const world = await AmqpWorld.start()
  for (const name of ['q', 'groups'])
    await world.sim.finish(world.sim.admin.createTopic(name, TOPIC_TYPE_MIXED, 8))
  for (const containerId of ['x', 'y', 'z']) {
    await world.send(await world.open({ containerId: 'same' }), ['a', 'b'])
    await world.send(await world.open({ containerId }), [{ body: 'g', group_id: 'g' }], 'groups')
  }
  expect(queueLengths(world)?.filter(Boolean)).toEqual([6])
  expect(queueLengths(world, 'groups')?.filter(Boolean)).toEqual([3])
})

test('a resent message is stored once, from any member and under a new leader', async () => {
  const world = await AmqpWorld.start()
  const other = world.member('g/2')
  const [one, two] = [await world.open({ containerId: 'c' }), await other.open({ containerId: 'c' })]
  await world.submit(sendOf(one, WITH_ID), { type: 'close', connection: one, isLost: true })
  await other.send(two, [WITH_ID])
  world.sim.crash(new Prng(1))
  world.sim = await SimBroker.start({ after: world.sim })
  await world.send(await world.open({ containerId: 'c' }), [WITH_ID, 'other'])
  expect(queueLengths(world)).toEqual([2])
})

test('equal messages are all stored if they have no JMS id or are sent in a transaction', async () => {
  const world = await AmqpWorld.start()
  const connection = await world.open()
  await world.send(connection, [WITH_ID, { body: 'x', message_id: '1' }, { body: 'x', message_id: '1' }])
  const commit: Request = {
    type: 'commit',
    connection,
    messages: [transferOf(WITH_ID), transferOf(WITH_ID)],
    settlements: [],
  }
  expect(await world.outcomes(commit, commit)).toEqual(['done', 'done'])
  expect(queueLengths(world)).toEqual([7])
})

test('a repeated batch gets its results without being converted again, even while the original is in progress', async () => {
  const world = await AmqpWorld.start()
  const consumer = await world.attach()
  await world.send(consumer.connection, ['a'])
  const batch = [sendOf(consumer.connection, '.'.repeat(100_000)), takeOf(consumer)]
  const { span } = world.sim.broker.log.retained
  const sequence = world.sequence++
  const [original, repeat] = await world.sim.finish(
    Promise.all([1, 2].map(() => world.propose(batch, sequence))),
  )
  expect(repeat).toEqual(original)
  expect(world.sim.broker.log.retained.span.end - span.end).toBeLessThan(150_000)
  expect(queueLengths(world)).toEqual([2])
})

test('a large transaction starts a batch', async () => {
  const world = await AmqpWorld.start()
  const connection = await world.open()
  const commit: Request = {
    type: 'commit',
    connection,
    messages: [transferOf('.'.repeat(2 << 20))],
    settlements: [],
  }
  expect(await world.outcomes(sendOf(connection, 'a'), commit)).toEqual(['done'])
  expect(await world.outcomes(commit)).toEqual(['done'])
})

test('without memory or disk space, sends are refused and consumers go on', async () => {
  const admit = vi.fn<() => BrokerError | null>(() => null)
  const memory = { admit, homeStateBytesMax: Number.POSITIVE_INFINITY }
  const world = await AmqpWorld.start({ memory, diskReserveBytes: 1 << 22 })
  const consumer = await world.attach()
  const { connection } = consumer
  await world.send(connection, ['a', 'b'])
  admit.mockReturnValue(new BrokerError('BUSY', 'exhausted'))
  const { receipts } = await world.take(consumer, 1)
  const commit: Request = { ...settleOf(consumer, receipts), type: 'commit', messages: [] } as Request
  expect(await world.outcomes(sendOf(connection, 'c'), commit)).toEqual(['limit: exhausted', 'done'])
  admit.mockReturnValue(null)
  memory.homeStateBytesMax = 1
  expect(await world.outcomes(attachOf(connection))).toEqual([like(/^limit: .*memory/)])
  world.sim.disk.capacityBytes = world.sim.disk.usedBytes + (1 << 21)
  await world.sim.run(3_000, 100)
  expect(await world.outcomes(sendOf(connection, 'c'), takeOf(consumer))).toEqual([
    like(/^limit: .*disk/),
    'taken',
  ])
})

test('a delayed message wakes the link when it is due, and such messages are limited by the retention size', async () => {
  const world = await AmqpWorld.start(SMALL_RETENTION)
  const consumer = await world.attach()
  await world.send(consumer.connection, [delayedBy(world, 1_000)])
  expect((await world.take(consumer)).bodies).toEqual([])
  expect(await world.woken(() => world.sim.run(1_100, 100))).toEqual([consumer.link])
  expect((await world.take(consumer)).bodies).toEqual(['later'])
  const large = sendOf(consumer.connection, delayedBy(world, 60_000, '.'.repeat(SEGMENT_BYTES / 4 - 1_000)))
  for (let count = 0; count < 6; count++) expect(await world.outcomes(large)).toEqual(['done'])
  expect(await world.outcomes(large, large)).toEqual(['done', like(/^limit: .*retention size/)])
})

test('other protocols cannot receive in a JMS group, whether or not it exists', async () => {
  const world = await AmqpWorld.start()
  await world.attach()
  for (const group of ['JMS_QUEUE_q', 'JMS_SUB_1'])
    await expect(world.sim.finish(world.sim.receive({ group, topic: 'q' }))).rejects.toThrow(
      'reserved for AMQP',
    )
})

test('a group with a JMS name keeps working until AMQP is first used', async () => {
  const { sim } = await AmqpWorld.start()
  await sim.finish(sim.admin.createTopic('q', MESSAGE_TYPE_NORMAL, 1))
  await sim.send('q', ['one'])
  expect(await sim.finish(sim.receive({ group: 'JMS_QUEUE_q', topic: 'q' }))).toHaveLength(1)
  expect(await describeQueues(sim.broker.machine, sim.broker.scheduler)).toEqual([])
})

test('the connections of a silent member are ended, and their messages return', async () => {
  const world = await AmqpWorld.start()
  const silent = world.member('g/2')
  const [staying, lost] = [await world.attach(), await silent.attach()]
  await world.send(staying.connection, ['a'])
  await silent.take(lost)
  for (let seconds = 0; seconds < 12; seconds++) {
    await world.sim.run(1_000, 100)
    await world.submit()
  }
  expect([...world.sim.broker.machine.amqp.connections.keys()]).toEqual([staying.connection])
  expect((await world.take(staying)).bodies).toEqual(['a'])
  await expect(silent.submit()).rejects.toThrow('the lease has ended')
})

test('a member learns that an operator has disconnected its client', async () => {
  const world = await AmqpWorld.start()
  const { connection, link } = await world.attach()
  const changes = world.store.changes({ index: world.index, member: world.name }, SIGNAL)
  await world.sim.finish(proposeSteps(world.sim.broker.log, [{ type: 'disconnect', connection }]))
  expect(await changes).toMatchObject({ ready: [], ended: [link, connection] })
})

test('a take finds a message that is committed but not yet applied on the leader', async () => {
  const world = await AmqpWorld.start()
  const consumer = await world.attach()
  const sender = world.member('g/2')
  const connection = await sender.open()
  // One member cannot commit ahead of its own disk, so the commit of the next entry is reported early.
  const next = logIndex(world.index + 1)
  const early = vi.spyOn(world.sim.broker.log, 'commitIndex', 'get').mockReturnValue(next)
  const taking = world.propose([takeOf(consumer)])
  await sender.send(connection, ['committed'])
  early.mockRestore()
  const [result] = await world.sim.finish(taking)
  expect((await world.taken(result)).bodies).toEqual(['committed'])
})

test('a user that creates all the temporaries it can leaves memory for another', async () => {
  const world = await AmqpWorld.start({ memory: { admit: (): null => null, homeStateBytesMax: 200_000 } })
  const create = (connection: number): Request => ({ type: 'createTemporary', connection, kind: 'queue' })
  for (const holder of ['client ".*" of user', 'and user']) {
    const greedy = await world.open({ user: 'nobody' })
    const outcomes = await world.outcomes(...Array.from({ length: 50 }, () => create(greedy)))
    expect(outcomes.at(-1)).toMatch(new RegExp(`${holder} "nobody" has used its share`))
  }
  expect(await world.outcomes(create(await world.open({ user: 'app' })))).toEqual(['created'])
})

test('sends to temporaries are bounded in each retention period, except replies to requests', async () => {
  const world = await AmqpWorld.start({
    retention: { hours: 0.001, bytes: 1_000_000, awayBytes: 0 },
    segmentBytes: 1 << 17,
  })
  world.sim.host.mayUseTopic = ({ user }, action, topic) =>
    action === 'Create' || (user === action && topic !== 'other')
  const [nobody, requester, responder] = [
    await world.open({ user: 'nobody' }),
    await world.open({ user: 'Pub' }),
    await world.open({ user: 'Sub' }),
  ]
  const accepted = async (sender: number, connection: number, requestTopic?: string): Promise<number> => {
    const { address } = resultAs(
      (await world.submit({ type: 'createTemporary', connection, kind: 'topic' }))[0],
      'created',
    )
    if (requestTopic !== undefined)
      await world.send(connection, [{ body: '', reply_to: address }], requestTopic)
    const outcomes = await world.outcomes(
      ...Array.from({ length: 5 }, () => sendOf(sender, 'x'.repeat(4_000), address)),
    )
    return outcomes.filter((outcome) => outcome === 'done').length
  }
  expect(await accepted(nobody, nobody)).toBe(2)
  expect([await accepted(nobody, requester), await accepted(responder, responder)]).toEqual([0, 0])
  expect([await accepted(responder, requester), await accepted(responder, requester, 'other')]).toEqual([
    0, 0,
  ])
  expect([await accepted(responder, requester, 'q'), await accepted(requester, responder)]).toEqual([5, 5])
  await world.sim.run(4_000, 100)
  expect(await accepted(nobody, nobody)).toBe(2)
})

test('names that break the shared rules do not reach the log', async () => {
  const world = await AmqpWorld.start()
  const { connection } = await world.attach()
  const long = 'n'.repeat(30_000)
  const subscription = { name: long, isGlobal: false, isDurable: true }
  const requests: Request[] = [
    { type: 'open', containerId: long, isSole: false, user: '', peerAddress: 'h:1' },
    { type: 'lookup', connection, subscription },
    attachOf(connection, { mode: 'subscription', subscription }),
    attachOf(connection, { address: `$temporary/${long}` }),
  ]
  const propose = vi.spyOn(world.sim.broker.log, 'propose')
  expect(await world.outcomes(...requests)).toEqual(requests.map(() => like(/^invalid/)))
  expect(Buffer.concat(propose.mock.calls.flatMap(([{ chunks }]) => chunks)).length).toBeLessThan(1_000)
})

test('the leader authorizes dead letters again, because a member of another broker group knows no origin', async () => {
  const world = await AmqpWorld.start()
  const address = '%DLQ%JMS_QUEUE_q'
  await world.attach({ address })
  const connection = await world.open({ user: 'shop' })
  expect(await world.outcomes(attachOf(connection, { address }), sendOf(connection, 'x', address))).toEqual([
    like(/lacks the permission Sub/),
    like(/lacks the permission Pub/),
  ])
})

test('a selector can have a prefix', async () => {
  const world = await AmqpWorld.start()
  const attach = attachOf(await world.open(), { selector: 'hyphenated_props:a-b = 1' })
  expect(await world.outcomes(attach)).toEqual([like(/^attached/)])
})
