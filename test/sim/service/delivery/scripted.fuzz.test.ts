/** Scripted situations of the delivery ring, and the delays that the manual promises. Each ends with the ring's final question. */
import { describe, expect, test, vi } from 'vitest'
import { BrokerError } from '../../../../src/base/errors.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import type { GroupInspection } from '../../../../src/rpc/generated/admin-types.ts'
import type { Group } from '../member/broker-group.ts'
import { runServiceSeed } from '../seed.ts'
import { nameOf } from './brokers.ts'
import type { GroupSettings } from './clients/commands.ts'
import type { Consumer } from './clients/protocols.ts'
import { flood } from './floods.ts'
import { drawDeliverySettings } from './plan.ts'
import type { Scene, Topic } from './scene.ts'

/** The manual gives its times as "about", and a leader acts on them in rounds. */
const SLACK_MS = 10_000

interface Stage {
  readonly scene: Scene
  readonly topic: Topic
  readonly first: Group
  /** The same as `first` if there is one broker group. */
  readonly second: Group
  readonly createGroup: (name: string, settings?: Partial<GroupSettings>) => Promise<Consumer>
  readonly send: (at: Group) => Promise<unknown>
  /** It waits for no missing message. */
  readonly drain: (consumer: Consumer, groups?: readonly Group[]) => Promise<void>
}

/** The topic keeps unconsumed messages, within the quota of the profile `subscriptions`. */
async function play(groupCount: 1 | 2, run: (stage: Stage) => Promise<void>, linkUs = 300): Promise<void> {
  const script = async (scene: Scene): Promise<void> => {
    const { brokers, commands, consumers, senders } = scene
    const topic = await commands.createTopic('orders', { keeps: true })
    await run({
      scene,
      topic,
      first: brokers.first,
      second: brokers.all.at(-1) ?? brokers.first,
      createGroup: (name, settings) => commands.createGroup({ name, topics: [topic], ...settings }),
      send: (at) => senders.send(topic, at, { count: 4, queueId: 0 }),
      drain: (consumer, groups = brokers.running) => consumers.drain(consumer, topic, groups, 0, 0),
    })
  }
  const delivery = { profile: 'subscriptions', levels: Array(groupCount).fill(NEWEST_LEVEL), script } as const
  const settings = {
    ...drawDeliverySettings('subscriptions', 1),
    nodeCount: 1,
    linkUs,
    syncUs: 1000,
    delivery,
  }
  expect((await runServiceSeed(settings)).failure).toBeNull()
}

describe.each(['receive', 'classic'] as const)('with %s', (protocol) => {
  test.each([
    ['starts at the end', { start: 'latest' }],
    ['has a filter', { filter: 'odd' }],
  ] as const)('a first reader that %s releases only what it consumes', (_, settings) =>
    play(1, async ({ scene, first, createGroup, send, drain }) => {
      await send(first)
      await scene.expire()
      await drain(await createGroup('monitor', { protocol, ...settings }))
    }),
  )

  test('a message still waits after its first reader has held it and was deleted', () =>
    play(1, async ({ scene, topic, first, createGroup, send }) => {
      const reader = await createGroup('monitor', { protocol })
      await send(first)
      await scene.consumers.poll(reader, topic, first, { handling: 'held' })
      await scene.expire()
      await scene.commands.deleteGroup(reader)
    }))

  test('later messages that match no subscription are deleted', () =>
    play(1, async ({ first, createGroup, send, drain }) => {
      await drain(await createGroup('monitor', { protocol, filter: 'odd' }))
      await send(first)
    }))

  test.each(['reachable', 'down', 'cut off'])(
    'a broker group that is %s keeps messages for a reader of the other',
    (state) =>
      play(2, async ({ scene, first, second, createGroup, send, drain }) => {
        const billing = await createGroup('billing')
        const weekly = await createGroup('weekly', { protocol })
        const subscribe = (): Promise<void> => drain(weekly, [first])
        const work = async (): Promise<void> => {
          await subscribe()
          await send(second)
          await drain(billing)
          await scene.expire()
        }
        await drain(billing)
        if (state === 'down') await scene.brokers.outage(second, subscribe)
        await (state === 'cut off' ? scene.brokers.partition(second, work) : work())
      }),
  )
})

describe.each(['classic', 'pull'] as const)('a %s client that stores its offsets', (protocol) => {
  test('releases the waiting messages that it committed just before a leader change', () =>
    play(1, async ({ first, createGroup, send, drain }) => {
      await send(first)
      await drain(await createGroup('billing', { protocol }))
      await first.disturb('crash', async () => undefined)
    }))

  test('does not release the waiting messages that it sought past just before a leader change', () =>
    play(1, async ({ scene, topic, first, createGroup, send }) => {
      const reader = await createGroup('monitor', { protocol })
      await send(first)
      await scene.consumers.poll(reader, topic, first, { messagesMax: 1 })
      await first.retain()
      await scene.consumers.seekToEnd(reader, topic, first)
      await first.disturb('crash', async () => undefined)
    }))
})

test('the aged backlog of the only subscription waits for a first reader when it stops keeping', () =>
  play(1, async ({ scene, topic, first, createGroup, send, drain }) => {
    const monitor = await createGroup('monitor')
    await drain(monitor)
    await send(first)
    await scene.expire()
    await scene.commands.keepNothing(monitor, topic)
    await scene.expire()
    expect(topic.model.waiting).toHaveLength(4)
    await drain(await createGroup('billing'))
  }))

test('a reset of a classic group ends with its subscription', () =>
  play(1, async ({ scene, topic, first, createGroup, send, drain }) => {
    await send(first)
    const billing = await createGroup('billing', { protocol: 'classic', start: 'earliest' })
    await scene.consumers.poll(billing, topic, first, { handling: 'held' })
    await scene.commands.reset(billing, topic, first, 'latest')
    await scene.commands.unsubscribe(billing, topic, first)
    await drain(billing)
    expect(topic.model.of('billing').delivered.size).toBe(4)
  }))

test('a filter that is used again after a pause of the leader survives a crash', () =>
  play(1, async ({ scene, topic, first, createGroup, send }) => {
    const { consumers } = scene
    const billing = await createGroup('billing', { filter: 'odd' })
    await consumers.release(billing, topic, 'even', async () => undefined)
    await scene.rest()
    await consumers.release(billing, topic, 'odd', async () => {
      await send(first)
      await first.disturb('crash', async () => undefined)
      await consumers.poll(billing, topic, first)
    })
  }))

test('two filters survive an absence of their group, and a crash of each broker group', () =>
  play(2, async ({ scene, topic, first, second, createGroup, send }) => {
    const billing = await createGroup('billing', { filter: 'odd' })
    await scene.consumers.release(billing, topic, 'even', async () => {
      for (const at of [first, second]) await send(at)
      await scene.rest()
      await scene.cluster.sleep(SLACK_MS)
      for (const at of [first, second]) await at.disturb('crash', async () => undefined)
    })
  }))

describe('a declared start', () => {
  test('is copied by a broker group that was down', () =>
    play(2, async ({ scene, topic, first, second, createGroup, send, drain }) => {
      const billing = await createGroup('billing')
      await send(second)
      await scene.expire()
      const weekly = await createGroup('weekly', { start: 'latest' })
      await scene.brokers.outage(second, () => scene.commands.declare(weekly, topic, first, 'earliest'))
      await drain(billing)
    }))

  test('stays if its consumer group was just deleted and the broker groups are apart', () =>
    play(2, async ({ scene, topic, first, second, createGroup, send, drain }) => {
      await scene.commands.deleteGroup(await createGroup('weekly'))
      await send(second)
      const weekly = await createGroup('weekly', { start: 'latest' })
      await scene.brokers.partition(second, async () => {
        await scene.commands.declare(weekly, topic, first, 'time')
        await drain(weekly)
      })
    }))

  test.each([
    ['earliest', 'receive'],
    ['time', 'classic'],
    ['time', 'pop'],
  ] as const)('at %s survives a first %s in a broker group that is cut off', (start, protocol) =>
    play(2, async ({ scene, topic, first, second, createGroup, send, drain }) => {
      await send(second)
      const weekly = await createGroup('weekly', { protocol, start: 'latest' })
      await scene.brokers.partition(second, async () => {
        await scene.commands.declare(weekly, topic, first, start)
        await send(second)
        await drain(weekly)
      })
    }),
  )
})

describe('a broker group that has missed the replacement of a subscription', () => {
  /** Leaves a backlog in the second broker group, and returns the command that drops it. */
  async function prepare(stage: Stage, protocol: Consumer['protocol']) {
    const { scene, topic, first, second, createGroup, send, drain } = stage
    const billing = await createGroup('billing', { protocol })
    await drain(billing)
    expect(await scene.compare()).toBe(true)
    await send(second)
    const replace = async (): Promise<void> => {
      await scene.commands.unsubscribe(billing, topic, first)
      await scene.commands.declare(billing, topic, first, 'latest')
    }
    return { billing, replace }
  }

  test.each([
    ['receive', 'outage'],
    ['pull', 'outage'],
    ['classic', 'outage'],
    ['pop', 'outage'],
    ['receive', 'partition'],
  ] as const)('serves only the new one to a %s client after the %s', (protocol, fault) =>
    play(2, async (stage) => {
      const { scene, topic, second, send, drain } = stage
      const { billing, replace } = await prepare(stage, protocol)
      await scene.brokers[fault](second, replace)
      // A gRPC client that pulls chooses its first offset itself, so it gets the dropped backlog.
      expect(await scene.consumers.poll(billing, topic, second)).toBe(protocol === 'pull' ? 4 : 0)
      await send(second)
      await drain(billing, [second])
      expect(await scene.compare()).toBe(true)
      await drain(billing, [second])
    }),
  )

  test('serves only the new one after a restore, from the moment at which it reaches the others', () =>
    play(2, async (stage) => {
      const { scene, topic, second } = stage
      const { billing, replace } = await prepare(stage, 'receive')
      await scene.commands.backUp(second)
      await replace()
      expect(await scene.compare()).toBe(true)
      const isRejoining = (): boolean => {
        const { broker, groups } = scene.brokers.world.leaderOf(second.cluster)?.parts ?? {}
        return (
          broker?.brokerGroups.rejoinReason !== undefined && groups?.links.reachability()[0]?.leaderId === 1
        )
      }
      const restoring = scene.commands.restore()
      for (const endMs = scene.cluster.nowMs + 60_000; !isRejoining(); await scene.cluster.sleep(1))
        expect(scene.cluster.nowMs).toBeLessThan(endMs)
      expect(await scene.consumers.poll(billing, topic, second)).toBe(0)
      await restoring
    }))
})

test.each([
  ['answers', 50],
  ['is down', 50],
  ['is cut off', 2_050],
])('if the other broker group %s, a new leader serves a subscription within %i ms', (state, ms) =>
  play(2, async ({ scene, topic, first, second, createGroup, send, drain }) => {
    const { brokers, cluster, consumers } = scene
    const billing = await createGroup('billing')
    await drain(billing)
    const elect = async (): Promise<void> => {
      await send(first)
      for (const { member } of first.hosts) member.stop(false)
      for (const host of first.hosts) host.start()
      await first.converge()
      const startMs = cluster.nowMs
      expect(await consumers.poll(billing, topic, first)).toBe(4)
      expect(cluster.nowMs - startMs).toBeLessThan(ms)
    }
    if (state === 'answers') await elect()
    else await brokers[state === 'is down' ? 'outage' : 'partition'](second, elect)
    await brokers.untilConnected()
  }),
)

describe.each([300, 3000])('on links of %i µs, a copy that starts during a deletion', (linkUs) => {
  /** Runs `remove` once for each moment at which the first broker group can start to copy a subscription of the second. */
  async function atEveryMoment(
    stage: Stage,
    before: () => Promise<void>,
    remove: (consumer: Consumer) => Promise<void>,
  ) {
    const { scene, first, second, createGroup, drain } = stage
    for (let step = 0; step < 24; step++) {
      const consumer = await createGroup(`billing-${step}`)
      await before()
      await drain(consumer, [second])
      const copy = scene.cluster.sleep((step * linkUs) / 3000).then(() => scene.brokers.catchUp())
      await Promise.all([copy, scene.cluster.sleep(linkUs / 500).then(() => remove(consumer))])
      expect(await scene.compare()).toBe(true)
      expect(await scene.consumers.groupsIn(first)).toEqual(
        Array.from(scene.consumers.all, ({ name }) => name).sort(),
      )
    }
  }

  test('does not bring back a subscription', () =>
    play(
      2,
      (stage) =>
        atEveryMoment(
          stage,
          async () => undefined,
          (consumer) => stage.scene.commands.unsubscribe(consumer, stage.topic, stage.first),
        ),
      linkUs,
    ))

  test('does not bring back a consumer group, if the last pull from the other broker group has failed', () =>
    play(
      2,
      (stage) => {
        const { scene, first, second } = stage
        // After an outage, the new connection would bring a pull that succeeds.
        const failPull = async (): Promise<void> => {
          const digests = vi.spyOn(second.leader.subscriptionSync.own, 'digests')
          digests.mockRejectedValue(new BrokerError('BUSY', 'overloaded'))
          await first.retain()
          await first.until('a pull fails', () => digests.mock.calls.length > 0)
          digests.mockRestore()
        }
        return atEveryMoment(stage, failPull, (consumer) => scene.commands.deleteGroup(consumer))
      },
      linkUs,
    ))
})

describe('a former filter stops holding messages back', () => {
  /** Leaves the new consumer behind a message that only the former filter matches, and returns how many it lacks. */
  async function stall(
    { scene, topic, first, createGroup, send, drain }: Stage,
    protocol: Consumer['protocol'],
  ) {
    const consumer = await createGroup('monitor', { protocol, filter: 'even' })
    await scene.consumers.release(consumer, topic, 'odd', async () => undefined)
    await send(first)
    const lacking = async (): Promise<number> => {
      await drain(consumer, [first])
      return topic.model.of(consumer.name).owed.size
    }
    expect(await lacking()).toBeGreaterThan(0)
    return lacking
  }

  /** The manual's 10 minutes count from the last use, which `stall` has just made, while the group reads. */
  async function expectEnd({ scene }: Stage, lacking: () => Promise<number>, lateMs = 0): Promise<void> {
    const readFor = async (ms: number): Promise<void> => {
      for (let passedMs = 0; passedMs < ms; passedMs += 30_000) {
        await scene.skip(30_000)
        await lacking()
      }
    }
    await readFor(540_000)
    await scene.cluster.sleep(SLACK_MS)
    expect(await lacking()).toBeGreaterThan(0)
    await readFor(60_000 + lateMs)
    await scene.cluster.sleep(SLACK_MS)
    expect(await lacking()).toBe(0)
  }

  test.each(['receive', 'pop', 'classic'] as const)('10 minutes after its last use by %s', (protocol) =>
    play(1, async (stage) => expectEnd(stage, await stall(stage, protocol))),
  )

  test('at most 30 s later after a leader change', () =>
    play(1, async (stage) => {
      const lacking = await stall(stage, 'receive')
      await stage.first.disturb('crash', async () => undefined)
      await expectEnd(stage, lacking, 30_000)
    }))

  test('at the same time while the other broker group is unreachable', () =>
    play(2, async (stage) => {
      const lacking = await stall(stage, 'receive')
      await stage.scene.brokers.partition(stage.second, () => expectEnd(stage, lacking))
    }))

  test('in every broker group when an operator ends it, also under a new leader', () =>
    play(2, async (stage) => {
      const { topic, first, second } = stage
      const lacking = await stall(stage, 'receive')
      const { queues } = await first.rpc<GroupInspection>('Admin', 'InspectGroup', { group: 'monitor' })
      const awaited = queues
        .flatMap(({ filterWait }) => filterWait?.filters ?? [])
        .find((one) => one.isAwaited)
      const request = { group: 'monitor', topic: topic.name, filterId: awaited?.id }
      expect(await second.rpc('Admin', 'EndFilter', request)).toMatchObject({ ended: true })
      await first.disturb('crash', async () => undefined)
      expect(await lacking()).toBe(0)
    }))
})

describe('the quota for kept data', () => {
  const warehouse = { protocol: 'ownOffsets', start: 'earliest' } as const

  test('is released by a reader that has pulled for 10 s without a commit', () =>
    play(1, async ({ scene, topic, first, createGroup, drain }) => {
      await drain(await createGroup('warehouse', warehouse))
      expect(await flood(scene, topic, first, () => scene.skip(10_000))).toBe(true)
    }))

  test.each([
    ['a reader that commits', {}, false],
    ['a reader without commits, under a new leader', warehouse, true],
  ] as const)(
    'fills within seconds under a hold that status names, until the operator ends it: %s',
    (_, settings, crashes) =>
      play(2, async ({ scene, topic, first, second, createGroup, drain }) => {
        const reader = await createGroup('billing', settings)
        const sendLarge = () => scene.senders.send(topic, first, { bodyBytes: 30_000 })
        await drain(reader)
        expect(await scene.compare()).toBe(true)
        await scene.brokers.outage(second, async () => {
          expect(await flood(scene, topic, first, () => scene.skip(1000))).toBe(false)
          if (crashes) await first.disturb('crash', async () => undefined)
          await first.retain()
          // Only a refusal tells a new leader that senders wait.
          expect(await sendLarge()).toBe('LIMIT_REACHED')
          await drain(reader)
          await scene.skip(10_000)
          await drain(reader)
          await scene.commands.endHold(first, nameOf(second))
          await first.retain()
          expect(await sendLarge()).toBe('accepted')
        })
      }),
  )
})

test('a short-lived classic group is reclaimed after a day where it is unused, and is not copied back', () =>
  play(2, async ({ scene, first, second }) => {
    const topic = await scene.commands.createTopic('events')
    const job = await scene.consumers.runJob(topic, [first, second], [second])
    await scene.cluster.sleep(SLACK_MS)
    for (const _ of [1, 2]) await scene.compare()
    expect(await scene.consumers.groupsIn(first)).not.toContain(job)
    expect(await scene.consumers.groupsIn(second)).toContain(job)
  }))
