/** A new leader raises its group to `SERVED_LEVEL` before it serves, and does not wait for an absent member. */
import { expect, test } from 'vitest'
import { TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { logIndex, nodeId, queueOffset, term } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { ignoresClassicNamespaces, NEWEST_LEVEL, SERVED_LEVEL } from '../../../src/broker/machine/levels.ts'
import { MetaStore } from '../../../src/dledger/log/files/meta-store.ts'
import { LogStore } from '../../../src/dledger/log/log-store.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import { entryOf } from '../../broker/machine/support/harness.ts'
import { sendOf } from '../../broker/machine/support/messages.ts'
import { callContext } from '../../frontends/grpc/support/facade-world.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'
import { storedFor } from '../../support/stored.ts'
import { MemberClock, WALL_START_MS } from '../node/member-clock.ts'
import { LOG_SHAPE } from '../service/settings.ts'
import { type Machine, World } from './world.ts'

const TOPIC = { name: 'orders', messageType: TOPIC_TYPES.NORMAL, queueCount: 1 }
/** Each member's sends, by term. Messages 1 and 2 are committed, and the other tails conflict. */
const TAILS = [
  [[1, 3, 4], []],
  [[1], [2, 5]],
  [[1], [2]],
]
/** A stored level, and the entries of its term that the first leader applies before it crashes. */
const CRASHES = [
  [4, 1],
  [8, 1],
  [8, 2],
  [8, 3],
  [16, 1],
  [16, 2],
  [17, 1],
]

test.each(CRASHES.flatMap((crash) => [1, 2, 3].map((absent) => [...crash, absent])))(
  'a group of level %i loses nothing if its leader crashes after entry %i of the opening, while member %i is absent',
  async (level, applied, absent) => {
    const world = await World.install(100 * level + 10 * applied + absent)
    // Groups that have ignored classic namespaces then need several entries to open.
    world.config = { namespaces: { isolate: true } }
    for (const [at, machine] of world.members.entries()) await storeLog(world, machine, level, TAILS[at])
    const present = world.members.filter(({ id }) => id !== absent)
    const acknowledged = new Map([
      [0, 1],
      [1, 2],
    ])
    let serial = 10
    /** Sends to every elected member each millisecond. */
    const sendUntil = async (isDone: () => boolean): Promise<void> => {
      for (let waitedMs = 0; ; waitedMs++, await world.run(1)) {
        const servedLevel = world.leader?.parts.broker.machine.level ?? SERVED_LEVEL
        expect(servedLevel, 'the level of a serving leader').toBe(SERVED_LEVEL)
        if (isDone()) return
        expect(waitedMs, 'two members serve').toBeLessThan(20_000)
        for (const { parts } of present.filter(isElected)) {
          const key = ++serial
          const stored = storedOf(key)
          const messages = { count: 1, messages: [stored], bytes: stored.length, messageTypes: new Set([1]) }
          parts.broker.operations
            .send({ topic: TOPIC.name, ...messages })
            .then(([{ offset }]) => {
              expect(parts.broker.machine.level).toBe(SERVED_LEVEL)
              expect(acknowledged.get(offset), 'an offset is acknowledged once').toBeUndefined()
              return acknowledged.set(offset, key)
            })
            .catch((error: unknown) => error instanceof BrokerError || world.scheduler.fail(error))
        }
      }
    }

    for (const machine of present) machine.start()
    await sendUntil(() => present.some(isElected))
    const first = present.find(isElected)
    const crashIndex = 1 + TAILS[first.id - 1].flat().length + applied
    await sendUntil(() => first.parts.broker.machine.appliedIndex >= crashIndex)
    expect(first.parts.broker.machine.level, 'the crash interrupts the opening').toBeLessThan(SERVED_LEVEL)
    // A power cut could leave the member in doubt, and the next election would need the absent one.
    first.restart()
    await sendUntil(() => acknowledged.size > 5)
    await world.run(100)

    world.members[absent - 1].start()
    await world.until('all members reach the newest level with one digest', () => {
      const machines = world.members.map(({ service }) => service?.broker.machine)
      const digests = new Set(machines.map((machine) => JSON.stringify(machine?.digests().applied)))
      return digests.size === 1 && machines[0]?.level === NEWEST_LEVEL
    })
    for (const { parts } of world.members) {
      expect(parts.broker.settings.isOn('namespaces.isolateClassic')).toBe(!ignoresClassicNamespaces(level))
      const [queue] = parts.broker.machine.topic(TOPIC.name).queues
      const reads = acknowledged.keys().map((offset) => parts.broker.reader.read(queue, queueOffset(offset)))
      const texts = (await world.finish(Promise.all(reads))).map((stored) => Buffer.from(stored).toString())
      expect(texts).toEqual([...acknowledged.values()].map((key) => expect.stringContaining(`<${key}>`)))
    }
  },
)

test('a new group with two of three members serves subscriptions, at the newest level', async () => {
  const world = await World.install(1)
  for (const machine of world.members.slice(0, 2)) machine.start()
  await world.write(1)
  const { core, clock, broker } = world.leader.service
  expect(broker.machine.level).toBe(NEWEST_LEVEL)
  const ask = async (name: string, fields: object): Promise<object> => {
    const { path, request, response } = callsOf('dledger.v1.Admin')[name]
    const { handle } = core.methods.find((one) => one.path === path)
    const context = callContext(clock.mono() + 5_000, {})
    return response.decode(await world.finish(handle(context, Buffer.from(request.encode(fields)))))
  }
  const subscription = { group: 'billing', topic: world.acknowledged[0] }
  await ask('CreateGroup', { name: subscription.group })
  await ask('CreateSubscription', { ...subscription, start: 'earliest' })
  expect(await ask('ListSubscriptions', {})).toMatchObject({ subscriptions: [subscription] })
})

/** Gives a stopped member the log that a release of `level` has left. */
async function storeLog(world: World, machine: Machine, level: number, sends: number[][]): Promise<void> {
  const directory = machine.snapshot()
  const [clock, logger] = [new MemberClock(world.scheduler, 1), new QuietLogger()]
  const meta = await MetaStore.open(directory.disk, { create: false }, logger)
  await meta.save({ term: term(sends.length), votedFor: nodeId(2) })
  const log = await LogStore.open(directory.disk, { ...LOG_SHAPE, clock, create: false }, logger)
  const entries = [
    {
      at: 0,
      commands: [
        { type: 'activate', level },
        { type: 'createTopic', ...TOPIC },
      ],
    },
    ...sends.flatMap((keys, at) => keys.map((key) => ({ at, commands: [sendOf(1, [storedOf(key)])] }))),
  ]
  const records = entries.map(({ at, commands }, before) =>
    log.prepareRecord(term(at + 1), logIndex(before + 1), [entryOf(WALL_START_MS, commands)]),
  )
  await log.write([{ cut: null, records }])
  await Promise.all([log.close(), meta.close()])
  machine.revert(directory)
}

function storedOf(key: number): Uint8Array {
  return storedFor({ messageId: String(key) }, {}, `<${key}>`, WALL_START_MS)
}

function isElected({ service }: Machine): boolean {
  return service?.broker.log.role.role === 'leader'
}
