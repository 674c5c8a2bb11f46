import { expect, test } from 'vitest'
import { BrokerError } from '../../src/base/errors.ts'
import { MEMORY_LIMIT_BYTES_MIN } from '../../src/base/limits.ts'
import { planMemory } from '../../src/base/memory/memory-plan.ts'
import { budgetWarnings } from '../../src/broker/memory-budgets.ts'
import { groupRequest, half, message } from '../support/simulated/sim-broker.ts'
import { AmqpWorld, attachOf, sendOf } from './support/amqp-world.ts'
import { GROUP, RetentionWorld } from './support/retention-world.ts'
import { CreationShares } from '../../src/auth/creation-shares.ts'
import { catalogLimits } from '../../src/broker/catalog/catalog-limits.ts'
import { MESSAGE_TYPE_LITE } from '../../src/broker/machine/index.ts'
import { World } from '../auth/support/world.ts'

const PLAN = planMemory(MEMORY_LIMIT_BYTES_MIN)

test('a full catalog refuses only new names, until one is deleted', async () => {
  const world = await RetentionWorld.start()
  const { sim, machine } = world
  machine.memory.plan = { ...PLAN, catalogBytes: 100_000 }
  await sim.finish(sim.admin.createTopic('wide', 1, 32))
  await expect(sim.finish(sim.admin.createTopic('new', 1, 1))).rejects.toThrow('memory limit')
  await expect(sim.finish(sim.admin.createGroup(groupRequest('h', 'earliest', 0, 9)))).rejects.toThrow(
    'memory limit',
  )
  expect(budgetWarnings(machine)).toEqual([expect.stringContaining('consumer groups use')])
  await world.send([message('t', 'm')])
  expect(await world.consume()).toEqual(['m'])
  await sim.finish(sim.admin.deleteTopic('wide'))
  await sim.finish(sim.admin.createTopic('new', 1, 1))
  expect(budgetWarnings(machine)).toEqual([])
})

test.each(['delayed', 'transactional'] as const)(
  '%s messages beyond their budget stop no other send',
  async (kind) => {
    const world = await RetentionWorld.start()
    world.machine.memory.plan = { ...PLAN, pendingBytes: 100 }
    const enqueue = await world.sendLate(kind, ['first'])
    await expect(world.sendLate(kind, ['second'])).rejects.toThrow('memory limit')
    await world.send([message('t', 'plain')])
    await enqueue()
    await world.sendLate(kind, ['third'])
    expect(await world.consume()).toEqual(['plain', 'first'])
  },
)

test('no more messages are parked than can have a moved row', async () => {
  const { machine } = await RetentionWorld.start()
  machine.memory.plan = PLAN
  expect(machine.parkedRoom(GROUP)).toBe(Math.floor(PLAN.parkedMessages / 2))
})

test('one topic cannot use all memory for open transactions', async () => {
  const world = await RetentionWorld.start()
  world.machine.memory.plan = { ...PLAN, pendingBytes: 12_000 }
  const flood = async (): Promise<void> => {
    for (let sent = 0; sent < 100; sent++) await world.send([half('t', `m${sent}`)])
  }
  await expect(flood()).rejects.toThrow('memory limit')
  expect(await world.send([half('fill', 'other')])).toHaveLength(1)
})

test('a full catalog refuses only the JMS consumers that need a new group', async () => {
  const world = await AmqpWorld.start()
  const { sim } = world
  const { connection } = await world.attach()
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  sim.broker.machine.memory.plan = { ...PLAN, catalogBytes: 1 }
  const subscription = { name: 's', isDurable: true, isGlobal: true }
  const refused = expect.stringMatching(/^limit: .*memory limit/)
  expect(
    await world.outcomes(
      attachOf(connection, { address: 't' }),
      attachOf(connection, { address: 't', mode: 'subscription', subscription }),
      attachOf(connection, { address: 'a.*', mode: 'subscription', subscription }),
      attachOf(connection, { address: 't', mode: 'topic' }),
      attachOf(connection),
    ),
  ).toEqual([refused, refused, refused, 'attached', 'attached'])
})

test('the lite topics of one topic leave catalog memory for others', async () => {
  const { sim, machine } = await RetentionWorld.start()
  await sim.finish(sim.admin.createTopic('lite', MESSAGE_TYPE_LITE, 0))
  machine.memory.plan = { ...PLAN, catalogBytes: 100_000 }
  const flood = async (): Promise<void> => {
    for (let at = 0; at < 100; at++)
      await sim.finish(sim.broker.lite.open(machine.topic('lite').id, [`l${at}`]))
  }
  await expect(flood()).rejects.toThrow('memory limit')
  await sim.finish(sim.admin.createTopic('new', 1, 1))
})

test.each(['subscription', 'queue'] as const)(
  "the %s groups of one JMS user leave room for another's",
  async (mode) => {
    const world = await AmqpWorld.start()
    const { sim } = world
    const view = sim.broker.machine
    const names = Array.from({ length: 40 }, (_, at) => `a${at}`)
    await sim.finish(Promise.all([...names, 'b'].map((name) => sim.admin.createTopic(name, 1, 1))))
    const users = new World()
    for (const user of ['a', 'b']) users.put(user, [`Sub Topic:${user}*`])
    const [a, b] = [await world.open({ user: 'a' }), await world.open({ user: 'b' })]
    const state = { view, ledgers: sim.ledgers, memory: { catalogBytesMax: view.catalogBytes() + 70_000 } }
    // Each decision counts anew, as after a restart.
    sim.host.creationRefusal = ({ user }, creation) =>
      new CreationShares((one) => catalogLimits(state, one), sim.clock).refusal(
        users.control.principalOf(user, '127.0.0.1'),
        creation,
      )
    const attach = (connection: number, name: string) => {
      const subscription = mode === 'queue' ? undefined : { name, isDurable: true, isGlobal: true }
      return attachOf(connection, { address: name, mode, subscription })
    }
    const outcomes = []
    for (const name of names) outcomes.push(...(await world.outcomes(attach(a, name))))
    expect(outcomes.at(-1)).toMatch(/^limit: .*share of user "a"/)
    expect(await world.outcomes(attach(b, 'b'))).toEqual(['attached'])
  },
)

test('the retry of a creation in progress needs no room of its own', async () => {
  const users = new World()
  users.put('a', ['Create Topic:*'])
  const limit = { noun: 'topics', capacity: 1, total: 0, growth: 1, items: () => [] }
  const shares = new CreationShares(() => [limit], { mono: () => 0 })
  const create = (name: string) =>
    shares
      .during(users.control.principalOf('a', '127.0.0.1'), { type: 'Topic', name }, async () => name)
      .catch(({ code }) => code)
  expect(await Promise.all(['t', 't', 'u'].map(create))).toEqual(['t', 't', 'LIMIT_REACHED'])
  expect(await create('u')).toBe('u')
})

test("a new JMS priority queue needs room in the sender's share", async () => {
  const world = await AmqpWorld.start()
  await world.attach()
  const connection = await world.open({ user: 'a' })
  world.sim.host.creationRefusal = (_, { name }) => new BrokerError('LIMIT_REACHED', `no share for ${name}`)
  const sends = [4, 9].map((priority) => sendOf(connection, { body: 'x', priority }))
  expect(await world.outcomes(...sends)).toEqual(['done', 'limit: no share for q'])
})
