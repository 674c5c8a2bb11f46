/** A filter has one lifetime in every protocol, which no passing absence of its consumer shortens. */
import { describe, expect, test, vi } from 'vitest'
import { FILTER_LIFETIME_MS, RUNNING_FILTERS_MAX } from '../../../src/base/limits.ts'
import { CLASSIC_SUBSCRIPTIONS_MAX } from '../../../src/broker/machine/classic/classic-group.ts'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import { LOSSY_FILTERS_LEVEL } from '../../../src/broker/machine/levels.ts'
import { filterWarnings } from '../../../src/health/status/member/filter-waits.ts'
import { filterOf, FilterWorld, memberOf } from '../support/filter-world.ts'

const WORKER = { isSessionless: true }
/** A new leader can add the slack of a lease, and ends a filter in its next round. */
const MARGIN_MS = 45_000

/** Long enough for every lease to expire and be deleted. */
const ABSENCE_MS = FILTER_LIFETIME_MS + 180_000

/** Calls `read` often enough that the group reads throughout, and at the end. */
async function keepReading(world: FilterWorld, ms: number, read: () => Promise<string[]>): Promise<string[]> {
  const bodies: string[] = []
  for (let leftMs = ms; leftMs > 0 && bodies.length === 0; leftMs -= MARGIN_MS) {
    await world.wait(Math.min(leftMs, MARGIN_MS))
    bodies.push(...(await read()))
  }
  return bodies
}

test('a busy consumer keeps its filter, although its client has another consumer', async () => {
  const world = await FilterWorld.start()
  const { operations } = world.sim.broker
  for (const tag of ['paid', 'refunded']) await world.take('client', tag, WORKER)
  await world.send('paid')
  for (let passedMs = 0; passedMs < 720_000; passedMs += 240_000) {
    await world.wait(240_000)
    expect(await world.take('client', 'refunded', WORKER)).toEqual([])
    await world.sim.finish(operations.contact('g', ['t'], 'client', true, [filterOf('paid')]))
  }
  expect(await world.take('client', 'paid', WORKER)).toEqual(['paid0'])
})

test('the messages of a new classic consumer wait while it reconnects', async () => {
  const world = await FilterWorld.start()
  await world.heartbeat('old', 'paid')
  await world.heartbeat('new', 'paid || refunded')
  await world.send('refunded')
  await world.unregister('new')
  await world.wait(1_000)
  expect(await world.pull('old', 0, { expression: 'paid' })).toEqual([[], 0])
  await world.heartbeat('new', 'paid || refunded')
  expect(await world.pull('new', 0)).toEqual([['refunded0'], 1])
})

test('a classic group from level 17 loses no message while it changes its filter', async () => {
  const world = await FilterWorld.start({ oldLevel: 17 })
  await world.heartbeat('old', 'paid')
  const { log, machine } = world.sim.broker
  await world.sim.finish(log.propose(encodeCommand({ type: 'activate', level: LOSSY_FILTERS_LEVEL })))
  expect(machine.group('g')?.policy).toMatchObject({ lossyFilters: true })
  await world.sim.upgrade()
  await world.heartbeat('new', 'paid || refunded')
  await world.send('paid', 'refunded')
  expect(await world.pull('old', 0, { expression: 'paid' })).toEqual([['paid0'], 1])
  expect(machine.group('g')?.policy).not.toHaveProperty('lossyFilters')
})

describe.each(['session', 'worker', 'classic'] as const)('the filter of a stopped %s consumer', (kind) => {
  /** Returns what the consumer of a tag gets from the start of the queue. */
  async function read(world: FilterWorld, tag: string): Promise<string[]> {
    if (kind !== 'classic') return world.take(tag, tag, { isSessionless: kind === 'worker' })
    await world.heartbeat(tag, tag)
    return (await world.pull(tag, 0))[0]
  }

  /** A message for `old` precedes one for `new`. */
  async function stalled(): Promise<FilterWorld> {
    const world = await FilterWorld.start()
    for (const tag of ['old', 'new']) await read(world, tag)
    await (kind === 'classic' ? world.unregister('old') : world.terminate('old'))
    await world.send('junk', 'old', 'new')
    return world
  }

  test.each([false, true])('lasts for its lifetime, with a leader change: %s', async (changesLeader) => {
    const world = await stalled()
    const readFor = (ms: number): Promise<string[]> => keepReading(world, ms, () => read(world, 'new'))
    expect(await readFor(70_000)).toEqual([])
    if (changesLeader) await world.changeLeader()
    expect(await readFor(FILTER_LIFETIME_MS - 70_000 - MARGIN_MS)).toEqual([])
    expect(await readFor(2 * MARGIN_MS)).toEqual(['new2'])
  })

  test('outlasts an absence of the whole group', async () => {
    const world = await stalled()
    await world.wait(ABSENCE_MS)
    expect([await read(world, 'new'), await read(world, 'old')]).toEqual([[], ['old1']])
  })

  test.each([false, true])('ends when an operator asks, with a leader change: %s', async (changesLeader) => {
    const world = await stalled()
    expect([await world.end('old'), await world.end('old')]).toEqual([true, false])
    if (changesLeader) await world.changeLeader()
    expect(await read(world, 'new')).toEqual(['new2'])
  })

  test('counts again when its consumer returns after the operator has ended it', async () => {
    const world = await FilterWorld.start()
    await read(world, 'old')
    await world.end('old')
    await read(world, 'old')
    await world.changeLeader()
    await world.send('old', 'new')
    expect(await read(world, 'new')).toEqual([])
  })
})

describe('after all consumers have stopped', () => {
  async function absent(tags = ['a', 'b']): Promise<FilterWorld> {
    const world = await FilterWorld.start()
    for (const tag of tags) await world.take(tag, tag)
    await world.send('b', 'a')
    await world.wait(ABSENCE_MS)
    return world
  }

  test('the log rests, and new leaders keep the filters for the rest of their lifetime', async () => {
    const world = await absent()
    for (const _ of [1, 2]) {
      const { machine } = world.sim.broker
      const index = machine.appliedIndex
      await world.wait(180_000)
      expect(machine.appliedIndex).toBe(index)
      await world.changeLeader()
    }
    const read = (): Promise<string[]> => world.take('a', 'a')
    expect(await read()).toEqual([])
    expect(await keepReading(world, FILTER_LIFETIME_MS - 60_000 - MARGIN_MS, read)).toEqual([])
    expect(await keepReading(world, 2 * MARGIN_MS, read)).toEqual(['a1'])
    await world.wait(ABSENCE_MS)
    expect(world.sim.broker.machine.leases.size).toBe(0)
  })

  test('a leader change after the first return ends no filter', async () => {
    const world = await absent()
    await world.take('a', 'a')
    await world.changeLeader()
    expect([await world.take('a', 'a'), await world.take('b', 'b')]).toEqual([[], ['b0']])
  })

  test('an operator ends a filter for good', async () => {
    const world = await absent(['a', 'b', 'c'])
    expect(await world.end('b')).toBe(true)
    await world.wait(ABSENCE_MS)
    await world.changeLeader()
    expect(await world.take('a', 'a')).toEqual(['a1'])
  })

  test('a filter beyond the limit is refused for at most a lifetime', async () => {
    const world = await absent(Array.from({ length: RUNNING_FILTERS_MAX }, (_, at) => `tag${at}`))
    await expect(world.take('a', 'a')).rejects.toMatchObject({ code: 'LIMIT_REACHED' })
    const read = (): Promise<string[]> => world.take('a', 'a').catch(() => [])
    expect(await keepReading(world, FILTER_LIFETIME_MS, read)).toEqual(['a1'])
  })

  test('the filters go with their subscription', async () => {
    const world = await absent()
    const { machine, filters } = world.sim.broker
    await world.sim.finish(world.sim.admin.leaveTopic('g', 't'))
    await world.wait(MARGIN_MS)
    expect([machine.leases.size, filters.of(machine.group('g')?.id ?? 0)]).toEqual([0, undefined])
  })
})

test('an operator cannot end a filter with which a receive waits', async () => {
  const world = await FilterWorld.start()
  void world.poll('a', 'a', { pollUntilMono: world.sim.clock.mono() + 20_000 })
  await world.wait(500)
  await expect(world.end('a')).rejects.toMatchObject({ code: 'BAD_REQUEST' })
})

test('only the leader ends a filter, or reports that it is not running', async () => {
  const world = await FilterWorld.start()
  vi.spyOn(world.sim.broker.log, 'leading', 'get').mockReturnValue(false)
  await expect(world.end('a')).rejects.toMatchObject({ code: 'NOT_LEADER' })
})

test('a heartbeat starts the lifetime anew', async () => {
  const world = await FilterWorld.start()
  for (const _ of [1, 2]) {
    await world.heartbeat('busy', 'a')
    await world.wait(FILTER_LIFETIME_MS / 2 + MARGIN_MS)
  }
  await world.heartbeat('other', 'b')
  await world.send('a', 'b')
  expect(await world.pull('other', 0)).toEqual([[], 0])
})

test('a member that leads again inherits the filters of its earlier term', async () => {
  const world = await FilterWorld.start()
  for (const tag of ['a', 'b']) await world.take(tag, tag)
  world.sim.broker.filters.stop()
  world.sim.broker.filters.start()
  await world.send('a', 'b')
  expect([await world.take('b', 'b'), await world.take('a', 'a')]).toEqual([[], ['a0']])
  await world.send('a')
  expect(await world.take('a', 'a')).toEqual([])
})

test('a new leader does not judge the remaining filter by the lease that it no longer renews', async () => {
  const world = await FilterWorld.start()
  for (const tag of ['a', 'b']) await world.take(tag, tag)
  await world.end('b')
  await world.wait(FILTER_LIFETIME_MS - MARGIN_MS)
  await world.take('a', 'a')
  await world.changeLeader()
  await world.take('c', 'c')
  await world.wait(3 * MARGIN_MS)
  await world.send('a', 'c')
  expect(await world.take('c', 'c')).toEqual([])
})

test('a new leader keeps the filter of a push consumer that has yet to pull from a declared subscription', async () => {
  const world = await FilterWorld.start()
  const { names, machine } = world.sim.broker
  await world.sim.finish(names.declare('g', machine.topic('t'), {}))
  await world.heartbeat('old', 'a')
  await world.changeLeader()
  await world.heartbeat('new', 'b')
  await world.send('a', 'b')
  expect(await world.pull('new', 0)).toEqual([[], 0])
})

test('a new leader skips nothing for a filter that is too long to record, until its consumer returns', async () => {
  const world = await FilterWorld.start()
  const [x = '', y = ''] = ['x', 'y'].map((tag) => `${'a'.repeat(5_000)} || ${tag}`)
  for (const expression of [x, y]) await world.take('client', expression)
  await world.changeLeader()
  await world.send('y', 'junk', 'x')
  expect([await world.take('x', x), await world.take('y', y), await world.take('x', x)]).toEqual([
    [],
    ['y0'],
    ['x2'],
  ])
})

describe('no message waits for', () => {
  test('a consumer that announces a filter and never receives with it', async () => {
    const world = await FilterWorld.start()
    await world.take('a', 'a')
    await world.sim.finish(world.sim.broker.operations.contact('g', ['t'], 'b', false, [filterOf('b')]))
    await world.send('b', 'a')
    expect(await world.take('a', 'a')).toEqual(['a1'])
  })

  test('a hung consumer whose filter an operator has ended, although it goes on announcing that', async () => {
    const world = await FilterWorld.start()
    const announce = (): Promise<void> =>
      world.sim.finish(world.sim.broker.operations.contact('g', ['t'], 'hung', false, [filterOf('b')]))
    await world.take('hung', 'b')
    await world.send('b', 'a')
    expect(await world.take('a', 'a')).toEqual([])
    expect(filterWarnings(world.sim.broker)[0]?.text).toContain('[b] (hung), which the message waits for')
    await world.end('b')
    await announce()
    expect(await world.take('a', 'a')).toEqual(['a1'])
    await world.changeLeader()
    await announce()
    await world.send('b', 'a')
    expect(await world.take('a', 'a')).toEqual(['a3'])
  })

  test('a classic consumer that the group refuses', async () => {
    const world = await FilterWorld.start()
    const register = (clientId: string, expression: string, topics: readonly string[]): Promise<void> => {
      const all = topics.map((topic) => ({ topic, expressionType: 'TAG', expression, version: 9 }))
      return world.sim.finish(world.sim.broker.classic.register('g', memberOf(clientId), all))
    }
    await register('a', 'a', ['t', 'other'])
    const tooMany = ['t', ...Array.from({ length: CLASSIC_SUBSCRIPTIONS_MAX - 1 }, (_, at) => `t${at}`)]
    await expect(register('b', 'b', tooMany)).rejects.toMatchObject({ code: 'LIMIT_REACHED' })
    await world.send('b', 'a')
    expect(await world.pull('a', 0)).toEqual([['a1'], 2])
  })

  test('consumers without a filter, if the leader changes before the first receive', async () => {
    const world = await FilterWorld.start()
    await world.sim.finish(world.sim.broker.operations.contact('g', ['t'], 'a', false, [filterOf('a')]))
    await world.changeLeader()
    await world.send('junk', 'a')
    expect(await world.take('a', 'a')).toEqual(['a1'])
  })
})
