/** The rule of keeping on a whole broker: no reader's start position or filter ends a message for another. */
import { describe, expect, test, vi } from 'vitest'
import { HOUR_MS } from '../../../src/base/units.ts'
import { queueLag } from '../../../src/broker/consume/offsets/group-lags.ts'
import { parseFilter } from '../../../src/broker/filter/parse-filter.ts'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import { groupRequest, LONG_TICKS, message, requestKey } from '../../support/simulated/sim-broker.ts'
import { AmqpWorld, settleOf } from '../support/amqp-world.ts'
import { numbered, QUEUE, RetentionWorld } from '../support/retention-world.ts'
import { COMMAND_KINDS } from '../../../src/broker/machine/codec/command-encode.ts'

const OPTIONS = { retention: { hours: 20_000 / HOUR_MS, awayBytes: 0 } }
const PAID = numbered('paid', 6)
const PLACE = { topic: 't', queueId: 0 }
const tag = (expression) => parseFilter('tag', expression)

async function start({ keeps = true, options = OPTIONS } = {}) {
  const world = await RetentionWorld.start(options)
  const run = (promise) => world.sim.finish(promise)
  const broker = () => world.sim.broker
  if (keeps) await run(world.sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  return Object.assign(world, {
    run,
    age: async () => {
      await world.sim.run(45_000, 1_000)
      expect(world.machine.faults()).toEqual([])
    },
    left: () => world.machine.queue(QUEUE).nextOffset - world.machine.queue(QUEUE).minOffset,
    create: (group, from) => run(world.sim.admin.createGroup(groupRequest(group, from, 0, 9))),
    declare: (group) => run(broker().names.declare(group, world.machine.topic('t'), {})),
    reset: (group, to) =>
      run(broker().offsetReset.reset({ requestKey: requestKey(), group, topic: 't', to, value: 0 })),
    pullAs: (group, offset, filter = ALL_MESSAGES, messagesMax = 32) =>
      run(
        broker().classic.pull({
          ...PLACE,
          group,
          offset,
          filter,
          messagesMax,
          pollUntilMono: 0,
          signal: new AbortController().signal,
        }),
      ),
    commit: (group, offset) =>
      run(broker().classic.commitOffset({ ...PLACE, requestKey: requestKey(), group, offset })),
    heartbeat: (group, topics, member = {}) =>
      run(
        broker().classic.register(
          group,
          {
            clientId: 'c',
            address: 'a',
            language: 'JAVA',
            version: 1,
            consumeType: 'CONSUME_PASSIVELY',
            consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
            isBroadcasting: false,
            ...member,
          },
          topics.map((topic) => ({ topic, expressionType: 'TAG', expression: '*', version: 1 })),
        ),
      ),
    record: (group, topic = 't') =>
      world.machine.subscriptions.find(world.machine.group(group).id, topic)?.fields,
  })
}

describe('messages that arrived without a subscription', () => {
  test.each(
    Object.entries({
      'starts at the latest': async (world) => {
        await world.create('other', 'latest')
        await world.consume({ group: 'other' })
      },
      'filters on another tag': (world) => world.consume({ group: 'other', filter: tag('refund') }),
      'filters with SQL': (world) =>
        world.consume({ group: 'other', filter: parseFilter('sql', "TAGS = 'refund'") }),
      'has a filter that is too long to record': (world) =>
        world.consume({ group: 'other', filter: tag(numbered('tag', 900).join('||')) }),
      'drops its filter after passing them': async (world) => {
        await world.consume({ group: 'other', filter: tag('refund') })
        await world.consume({ group: 'other' })
      },
      'is reset past them': async (world) => {
        await world.run(world.sim.receive({ group: 'other' }))
        await world.reset('other', 'latest')
      },
      'looks and is deleted': async (world) => {
        await world.run(world.sim.receive({ group: 'other' }))
        await world.age()
        await world.run(world.sim.admin.deleteGroup('other'))
      },
      'commits without a pull': (world) => world.commit('other', 6),
      'pulls another tag': async (world) =>
        world.commit('other', (await world.pullAs('other', 0, tag('refund'))).nextOffset),
      'pulls one and seeks to the end': async (world) => {
        await world.pullAs('other', 0, ALL_MESSAGES, 1)
        await world.commit('other', 6)
      },
      'skips them and then pulls without a commit': async (world) => {
        await world.commit('other', 6)
        await world.pullAs('other', 0)
      },
      'is a forward from the end': (world) =>
        world.propose({ type: 'startForward', from: 1, to: 2, start: 'latest' }),
    }),
  )('wait although another reader %s', async (_name, intervene) => {
    const world = await start()
    await world.sim.send('t', PAID, 'paid')
    await intervene(world)
    await world.age()
    await world.restart(OPTIONS)
    expect(await world.consume({ group: 'billing' })).toEqual(PAID)
    await world.age()
    expect([world.left(), world.machine.unmatched(1), world.machine.losses().size]).toEqual([0, 0, 0])
  })

  test.each(
    Object.entries({
      'two filters': async (world) => {
        await world.consume({ group: 'a', filter: tag('paid') })
        await world.age()
        await world.consume({ group: 'b', filter: parseFilter('sql', "TAGS = 'refund'") })
      },
      'a filter that was corrected after a reset': async (world) => {
        await world.consume({ filter: tag('typo') })
        await world.reset('g', 'earliest')
        await world.consume({ filter: tag('refund || paid') })
      },
      'pulls before the first heartbeat': async (world) =>
        world.commit('c', (await world.pullAs('c', 0)).nextOffset),
      'pulls across a restart': async (world) => {
        await world.heartbeat('c', ['t'])
        await world.pullAs('c', 0, ALL_MESSAGES, 3)
        await world.commit('c', 2)
        await world.age()
        await world.restart(OPTIONS)
        await world.commit('c', (await world.pullAs('c', 3)).nextOffset)
      },
      'a forward': (world) => world.propose({ type: 'startForward', from: 1, to: 2, start: 'earliest' }),
    }),
  )('go once they are consumed by %s', async (_name, consume) => {
    const world = await start()
    for (const [at, body] of PAID.entries())
      await world.sim.send('t', [body], at % 2 === 0 ? 'paid' : 'refund')
    await consume(world)
    await world.age()
    expect(world.left()).toBe(0)
  })

  test('stay for every late subscription that is owed them, and take only their own quota', async () => {
    const world = await start()
    await world.sim.send('t', PAID)
    const bytes = world.machine.storedBytes(1)
    await world.create('monitor', 'latest')
    await world.declare('monitor')
    await world.sim.send('t', ['later'])
    expect(await world.consume({ group: 'monitor' })).toEqual(['later'])
    await world.retain()
    expect(world.sim.broker.retention.keptBytes.total).toBe(bytes)
    await world.declare('billing')
    await world.consume()
    await world.age()
    expect((await world.consume({ group: 'billing' })).slice(0, 6)).toEqual(PAID)
  })

  test.each([ALL_MESSAGES, tag('paid')])(
    'are released from the end if a reader starts among them',
    async (filter) => {
      const world = await start()
      await world.sim.send('t', PAID, 'paid')
      await world.commit('c', (await world.pullAs('c', 2, filter)).nextOffset)
      await world.age()
      expect(world.machine.queue(QUEUE).unowned).toMatchObject({ start: 0, end: 2 })
    },
  )
})

test('a later message that matches no subscription goes, and is counted once', async () => {
  const world = await start()
  const readAll = async () => [
    await world.consume({ filter: tag('a') }),
    await world.consume({ group: 'h', filter: tag('b') }),
  ]
  await readAll()
  for (const name of ['a', 'b', 'c', 'd']) await world.sim.send('t', [name], name)
  expect(await readAll()).toEqual([['a'], ['b']])
  await world.age()
  await world.restart(OPTIONS)
  expect([world.left(), world.machine.unmatched(1)]).toEqual([0, 2])
})

test.each(['a declaration', 'a heartbeat', 'the deleted topic of that name'])(
  'a subscription from %s is owed messages that another group consumes',
  async (origin) => {
    const world = await start()
    await (origin === 'a heartbeat' ? world.heartbeat('billing', ['t']) : world.declare('billing'))
    if (origin.includes('deleted')) {
      await world.propose({ type: 'deleteTopic', name: 't' })
      await world.restart(OPTIONS)
      await world.propose({ type: 'createTopic', name: 't', messageType: 1, queueCount: 1 })
      await world.run(world.sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
    }
    await world.sim.send('t', PAID)
    await world.consume()
    await world.age()
    const [{ id }, [queue]] = [world.machine.group('billing'), world.machine.topic('t').queues]
    expect([queueLag(world.machine, id, queue), world.machine.balance(id).waiting]).toEqual([6, 6])
    await world.run(world.sim.admin.leaveTopic('billing', 't'))
    await world.age()
    expect([world.machine.queue(queue).minOffset, world.machine.balance(id).skipped]).toEqual([6, 6])
  },
)

test('a broadcasting consumer gets no subscription, even if it pulls before its heartbeat', async () => {
  const world = await start()
  await world.pullAs('b', 0)
  await world.heartbeat('b', ['t'], { isBroadcasting: true })
  expect(world.machine.subscriptions.count).toBe(0)
})

test('a subscription that has never received counts its loss from its start', async () => {
  const retention = { ...OPTIONS.retention, hoursMax: OPTIONS.retention.hours }
  const world = await start({ keeps: false, options: { retention } })
  await world.sim.send('t', ['before'])
  await world.create('billing', 'latest')
  await world.declare('billing')
  await world.sim.send('t', PAID)
  const { id } = world.machine.group('billing')
  expect(queueLag(world.machine, id, QUEUE)).toBe(6)
  await world.age()
  expect(world.machine.losses().get(id).undelivered).toBe(6)
})

test('polls with changing filters write only a lease for each, and an idle subscription still counts as used', async () => {
  const world = await start({ options: { ...LONG_TICKS, tickMs: 50 } })
  await world.consume({ filter: tag('a') })
  await world.consume({ filter: tag('b') })
  const { usedAt } = world.record('g')
  const propose = vi.spyOn(world.sim.broker.log, 'propose')
  for (const name of ['a', 'b', 'c']) await world.consume({ filter: tag(name) })
  // While a lease exists, the leader also stamps an idle log.
  const kinds = propose.mock.calls.map(([{ chunks }]) => chunks[0][0])
  expect(kinds.filter((kind) => kind !== COMMAND_KINDS.advance)).toEqual([COMMAND_KINDS.setLeases])
  expect([world.machine.leases.size, world.record('g').filter.expression]).toEqual([3, 'b'])
  await world.sim.run(HOUR_MS + 60_000, 60_000)
  await world.consume({ filter: tag('b') })
  expect(world.record('g')).toMatchObject({ firstUsedAt: usedAt })
  expect(world.record('g').usedAt).toBeGreaterThan(usedAt + HOUR_MS)
})

test.each([
  ['starts on both topics', undefined, ['fill', 't'], 1],
  ['adds the topic at once', 1_000, ['fill', 't'], 1],
  ['adds the topic later', 11_000, ['fill', 't'], 3],
  ['starts a second consumer', 11_000, ['t'], 1],
  ['changes its topic much later', 601_000, ['t'], 3],
])(
  'a classic group that %s begins at the right offset of an old topic',
  async (_name, readingMs, topics, offset) => {
    const world = await start({ keeps: false, options: {} })
    await world.create('c', 'default')
    await world.send(['a', 'b', 'c'].map((body) => message('t', body, '', world.sim.broker.now())))
    await world.propose({ type: 'purge', queues: [{ queue: QUEUE, minOffset: 1 }] })
    if (readingMs !== undefined) await world.heartbeat('c', ['fill'])
    await world.sim.run(readingMs ?? 700_000, 1_000)
    await world.heartbeat('c', topics)
    await world.send([message('t', 'after', '', world.sim.broker.now())])
    expect(await world.run(world.sim.broker.classic.startOffset('c', PLACE))).toBe(offset)
  },
)

test('a second consumer with a topic of its own gets what was sent since the creation of its group', async () => {
  const world = await start({ keeps: false, options: {} })
  await world.create('c', 'default')
  await world.send(['a', 'b', 'c'].map((body) => message('t', body, '', world.sim.broker.now())))
  await world.propose({ type: 'purge', queues: [{ queue: QUEUE, minOffset: 1 }] })
  await world.heartbeat('c', ['fill'])
  await world.sim.run(11_000, 1_000)
  await world.heartbeat('c', ['t'], { clientId: 'second' })
  expect(await world.run(world.sim.broker.classic.startOffset('c', PLACE))).toBe(1)
})

test('the heartbeat of a tool leaves no subscription', async () => {
  const world = await start()
  await world.heartbeat('TOOLS_CONSUMER', ['t'], { consumeType: 'CONSUME_ACTIVELY' })
  expect(world.machine.subscriptions.count).toBe(0)
})

test('counting the unmatched messages of tag filters reads no message', async () => {
  const world = await start({ options: {} })
  await world.consume({ filter: tag('paid') })
  await world.sim.send('t', numbered('paid', 100), 'paid')
  await world.sim.send('t', ['other'], 'other')
  await world.consume({ filter: tag('paid') })
  const read = vi.spyOn(world.sim.broker.reader, 'read')
  await world.retain()
  expect([world.machine.unmatched(1), read.mock.calls.length]).toEqual([1, 0])
})

describe('on a disk whose reserve is exhausted', () => {
  const diskReserveBytes = 1 << 23
  const exhaust = async ({ sim }) => {
    sim.disk.capacityBytes = sim.disk.usedBytes + diskReserveBytes / 8 - 1
    await sim.run(3_000, 1_000)
  }

  test('a pull that cannot be recorded is served, and stops no release', async () => {
    const world = await start({ options: { diskReserveBytes } })
    await world.sim.send('t', PAID)
    await world.commit('c', (await world.pullAs('c', 0, ALL_MESSAGES, 3)).nextOffset)
    await exhaust(world)
    await world.retain()
    expect(world.machine.queue(QUEUE).keptFrom).toBe(3)
    expect((await world.pullAs('c', 3)).messages).toHaveLength(3)
  })

  test('clients add no group and no subscription', async () => {
    const world = await start({ options: { diskReserveBytes } })
    await world.heartbeat('c', [])
    await world.propose({ type: 'setProtocol', groupId: world.machine.group('c').id, isClassic: true })
    await exhaust(world)
    await expect(world.consume({ group: 'new' })).rejects.toMatchObject({ code: 'DISK_FULL' })
    await world.pullAs('c', 0)
    expect([world.machine.group('new'), world.machine.subscriptions.count]).toEqual([undefined, 0])
  })
})

test.each([
  ['has never committed', false, () => undefined, true],
  ['is owed kept messages', true, () => undefined, false],
  [
    'has pulled a topic that was then deleted',
    false,
    async (world) => {
      await world.commit('c', 0)
      await world.propose({ type: 'deleteTopic', name: 't' })
    },
    true,
  ],
])(
  'an idle automatic group that %s is reclaimed unless that loses messages',
  async (_name, keeps, use, isReclaimed) => {
    const world = await start({ keeps })
    await world.heartbeat('c', ['t'])
    await use(world)
    await world.run(world.sim.broker.classic.unregister('c', 'c'))
    await world.propose({ type: 'reclaimGroups', idleMs: 0, groupIds: [world.machine.group('c').id] })
    expect(world.machine.group('c') === undefined).toBe(isReclaimed)
  },
)

test('released history stays released when the only group is created again', async () => {
  const world = await start()
  for (const round of [1, 2, 3]) {
    await world.sim.send('t', [`early${round}`])
    await world.create('monitor', 'latest')
    await world.declare('monitor')
    await world.sim.send('t', numbered(`history${round}`, 20))
    await world.consume({ group: 'monitor' })
    await world.run(world.sim.broker.retention.deleteExpired())
    if (round < 3) await world.run(world.sim.admin.deleteGroup('monitor'))
  }
  expect(world.sim.broker.retention.keptBytes.total).toBe(3 * message('t', 'early1').bytes)
  await world.restart(OPTIONS)
  await world.age()
  expect(await world.consume()).toEqual(['early1', 'early2', 'early3'])
  await world.age()
  expect(world.left()).toBe(0)
})

test('a hold from the last round charges nothing to a topic that now keeps only for a JMS subscription', async () => {
  const world = await AmqpWorld.start()
  const { sim } = world
  const subscription = { name: 's', isDurable: true, isGlobal: true }
  const consumer = await world.attach({ mode: 'subscription', subscription })
  await sim.finish(sim.broker.names.declare('lagging', sim.broker.machine.topic('q'), {}))
  await world.send(consumer.connection, PAID)
  await world.submit(settleOf(consumer, (await world.drain(consumer)).receipts))
  vi.spyOn(sim.broker.subscriptionSync, 'holdOn').mockReturnValue('a broker group is silent')
  await sim.run(25_000, 1_000)
  expect([sim.broker.machine.queue(QUEUE).keptFrom, sim.broker.retention.keptBytes.total]).toEqual([0, 0])
})

test('unowned messages that one group has consumed stay while another has them in flight', async () => {
  const world = await start()
  await world.sim.send('t', PAID)
  const received = await world.run(world.sim.receive({ group: 'slow', invisibleMs: HOUR_MS }))
  await world.ack(received.slice(0, 2))
  await world.consume()
  await world.age()
  expect(world.machine.queue(QUEUE).unowned).toMatchObject({ start: 2, end: 6 })
  await world.ack(received.slice(2))
  await world.age()
  expect(world.left()).toBe(0)
})

describe('a consumer that stores its offsets itself', () => {
  const keptFrom = (world) => world.machine.queue(QUEUE).keptFrom
  async function pullAgainAfter(world, ms) {
    await world.sim.run(ms, 10_000)
    await world.pullAs('own', 4)
    await world.sim.run(12_000, 1_000)
  }
  async function startPulling() {
    const world = await start()
    await world.consume({ group: 'live' })
    await world.heartbeat('own', ['t'], { consumeType: 'CONSUME_ACTIVELY' })
    await world.sim.send('t', PAID)
    await world.consume({ group: 'live' })
    await world.pullAs('own', 0, ALL_MESSAGES, 4)
    await world.pullAs('own', 4)
    return world
  }

  test('is owed only what follows its last request, and still starts where it subscribed', async () => {
    const world = await startPulling()
    await pullAgainAfter(world, 500_000)
    expect(keptFrom(world)).toBe(0)
    await pullAgainAfter(world, 100_000)
    expect([keptFrom(world), world.record('own').offsets]).toEqual([4, [0]])
    await world.pullAs('own', 6)
    await world.age()
    expect([world.left(), world.machine.losses().size]).toEqual([0, 0])
  })

  test('is owed its backlog while it starts over again and again', async () => {
    const world = await startPulling()
    for (let count = 0; count < 3; count++) {
      await world.pullAs('own', 0)
      await pullAgainAfter(world, 300_000)
    }
    expect(keptFrom(world)).toBe(0)
  })

  test('is recognized sooner while kept data fills its quota', async () => {
    const world = await startPulling()
    vi.spyOn(world.sim.broker.room, 'quotaBytes', 'get').mockReturnValue(1_000)
    await pullAgainAfter(world, 10_000)
    expect(keptFrom(world)).toBe(4)
  })

  test.each([
    ['stops no sender while it is connected', { count: Infinity, stays: true }, true],
    ['is owed its backlog once it has left', { count: Infinity, stays: false }, false],
    ['is owed its backlog while sends are accepted', { count: 10, stays: true }, false],
  ])('and pauses within seconds of its first pull %s', async (_, { count, stays }, isReleased) => {
    const world = await start({ options: { retention: { ...OPTIONS.retention, bytes: 1 << 20 } } })
    let sent = 0
    const isSent = () =>
      world.sim.send('t', [`${++sent}`.padEnd(20_000, '.')]).then(
        () => true,
        () => false,
      )
    await world.heartbeat('own', ['t'], { consumeType: 'CONSUME_ACTIVELY' })
    for (let offset = 0; offset < count && (await isSent()); offset++) await world.pullAs('own', offset)
    const { classic, machine } = world.sim.broker
    if (!stays) await world.run(classic.unregister('own', machine.group('own').classic.members[0].clientId))
    await world.sim.run(25_000, 1_000)
    expect(keptFrom(world) > 0).toBe(isReleased)
    expect(await isSent()).toBe(stays)
  })

  test('is owed all that it has not committed, once it commits', async () => {
    const world = await startPulling()
    await world.commit('own', 2)
    await pullAgainAfter(world, 700_000)
    expect([keptFrom(world), world.record('own').readOffsets]).toEqual([2, []])
  })
})

test.each([
  ['that never had a position is deleted', false],
  ['with a position stays', true],
])('the subscription of a broadcasting group %s', async (_, commits) => {
  const world = await start()
  await world.heartbeat('caches', ['t'])
  if (commits) await world.commit('caches', 0)
  await world.heartbeat('caches', ['t'], { isBroadcasting: true })
  await world.age()
  expect(world.record('caches') !== undefined).toBe(commits)
})
