import { describe, expect, test, vi } from 'vitest'
import { policyUpdateOf } from '../../../src/broker/catalog/policy-update.ts'
import { plainPolicy } from '../../../src/broker/machine/index.ts'
import { type LeaderBacklog, stepsAt, type TopicReaders } from '../../../src/cluster/growth/steps.ts'
import { World } from './world.ts'

describe('a backlog whose readers need two calls', () => {
  const names = Array.from({ length: 500 }, (_, n) => `${n}`.padEnd(120, 'g'))
  const elsewhere = Array.from({ length: 350 }, (_, n) => ({ topic: `other${n}`, consumerGroups: names }))
  const late = { topic: 't', consumerGroups: ['late'] }

  /** The topic `t` has two messages. Its only local reader starts at `start`. */
  async function withMessages(start: 'earliest' | 'latest'): Promise<World> {
    const world = await World.start('a')
    const { sim } = world.at('a')
    const policy = policyUpdateOf(plainPolicy(5, false))
    await world.finish(sim.admin.createTopic('t', 0, 1))
    await sim.send('t', ['one', 'two'])
    await world.finish(sim.admin.createGroup({ name: 'local', start, startTimeMs: 0, ...policy }))
    await world.finish(sim.admin.createGroup({ name: 'late', start: 'earliest', startTimeMs: 0, ...policy }))
    await world.finish(sim.broker.operations.contact('local', ['t'], 'client'))
    return world
  }

  function backlog(world: World, readers: readonly TopicReaders[]): Promise<LeaderBacklog> {
    return world.finish(stepsAt(world.at('a').links.calls, 'a').backlog({ readers, readsKept: true }))
  }

  test('equals that of one call', async () => {
    const world = await withMessages('earliest')
    const whole = await backlog(world, [late])
    expect(whole.messages).toBe(4)
    const served = vi.spyOn(world.at('a').steps, 'backlog')
    expect(await backlog(world, [...elsewhere, late])).toEqual(whole)
    expect(served.mock.calls.map(([{ isContinued }]) => isContinued)).toEqual([undefined, true])
  })

  test('is empty if no reader is owed a message', async () => {
    expect(await backlog(await withMessages('latest'), elsewhere)).toMatchObject({ messages: 0, largest: [] })
  })

  test('includes a reader whose subscription arrives between the calls', async () => {
    const world = await withMessages('latest')
    const { steps, sim } = world.at('a')
    const count = steps.backlog.bind(steps)
    vi.spyOn(steps, 'backlog').mockImplementation(async (request) => {
      if (request.isContinued) await sim.broker.operations.contact('late', ['t'], 'client')
      return count(request)
    })
    expect(await backlog(world, [...elsewhere, late])).toMatchObject({
      messages: 2,
      largest: [{ topic: 't', consumerGroup: 'late', messages: 2 }],
    })
  })
})
