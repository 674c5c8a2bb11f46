/** A consumer that is busy in one broker group keeps its filter running in the others. */
import { expect, test, vi } from 'vitest'
import { FILTER_LIFETIME_MS } from '../../../src/base/limits.ts'
import { filterId } from '../../../src/broker/filter/message-filter.ts'
import { parseFilter } from '../../../src/broker/filter/parse-filter.ts'
import { bodyText, message } from '../../support/simulated/sim-broker.ts'
import { ROUND_MS, start } from './subscription-scene.ts'

async function startReleasing() {
  const scene = await start()
  const { world, a, b } = scene
  for (const group of [a, b]) await group.declare('g')
  const send = ({ sim }, body, tag) =>
    world.finish(sim().broker.operations.send(message('t', body, tag, sim().broker.storeTime())))
  const receive = async ({ sim }, tag) => {
    const request = { group: 'g', clientId: tag, isSessionless: true, filter: parseFilter('tag', tag) }
    return (await world.finish(sim().receive({ ...request, invisibleMs: 120_000 }))).map(bodyText)
  }
  return { ...scene, send, receive }
}

test.each([
  ['the old one', ['old', 'new']],
  ['the new one', ['new', 'old']],
])(
  'no group skips a message of a consumer that holds one elsewhere, if %s starts first',
  async (_, order) => {
    const { a, b, pass, send, receive } = await startReleasing()
    await send(a, 'held', 'new')
    for (const tag of order) await receive(tag === 'new' ? a : b, tag)
    await send(b, 'wanted', 'new')
    for (let round = 0; round < 5; round++) {
      expect(await receive(b, 'old')).toEqual([])
      await pass(ROUND_MS)
    }
    expect(await receive(b, 'new')).toEqual(['wanted'])
  },
)

const FAULTS = {
  'changes its leader': ({ a }) => {
    a.sim().broker.filters.stop()
    a.sim().broker.filters.start()
  },
  'is down': ({ world, a }) => {
    world.down.add('a')
    a.sim().broker.filters.stop()
  },
}

/** The consumer `new` holds a message of group `a`, beside the consumer `old`, which reads group `b`. */
async function holdThrough(fault) {
  const scene = await startReleasing()
  const { a, b, pass, send, receive } = scene
  await send(a, 'held', 'new')
  await receive(b, 'old')
  await receive(a, 'new')
  await pass(ROUND_MS)
  FAULTS[fault](scene)
  await send(b, 'wanted', 'new')
  await send(b, 'behind', 'old')
  const receiveFor = async (ms) => {
    const received = []
    for (let passed = 0; passed < ms; passed += ROUND_MS) {
      received.push(...(await receive(b, 'old')))
      await pass(ROUND_MS)
    }
    return received
  }
  return { ...scene, receiveFor }
}

test.each(Object.keys(FAULTS))(
  'no group skips a message of a consumer that holds one in a group that %s',
  async (fault) => {
    const { b, receive, receiveFor } = await holdThrough(fault)
    expect(await receiveFor(90_000)).toEqual([])
    expect(await receive(b, 'new')).toEqual(['wanted'])
  },
)

test.each(Object.keys(FAULTS))(
  'the filter of a consumer that never returns ends, if its group %s',
  async (fault) => {
    const { receiveFor } = await holdThrough(fault)
    expect(await receiveFor(FILTER_LIFETIME_MS - 60_000)).toEqual([])
    expect(await receiveFor(120_000)).toEqual(['behind'])
  },
)

test('no group ends a filter or writes to its log while all consumers are absent', async () => {
  const { a, b, pass, receive } = await holdThrough('changes its leader')
  await pass(FILTER_LIFETIME_MS + 180_000)
  FAULTS['changes its leader']({ a })
  const indexes = () => [a, b].map(({ view }) => view().appliedIndex)
  const before = indexes()
  await pass(180_000)
  expect(indexes()).toEqual(before)
  expect([await receive(a, 'old'), await receive(b, 'old')]).toEqual([[], []])
  expect(await receive(b, 'new')).toEqual(['wanted'])
})

test('a filter that an operator has ended is not learnt again from another group, and the groups then exchange nothing', async () => {
  const { world, a, b, pass, send, receive } = await startReleasing()
  await receive(b, 'old')
  await receive(a, 'new')
  await send(b, 'unwanted', 'new')
  await send(b, 'behind', 'old')
  const end = ({ sim, view }) =>
    world.finish(sim().broker.filters.end(view().group('g'), 't', filterId(parseFilter('tag', 'new'))))
  expect([await receive(b, 'old'), await end(b)]).toEqual([[], true])
  await pass(ROUND_MS)
  expect([await receive(b, 'old'), await end(a)]).toEqual([['behind'], true])
  const calls = [a, b].map(({ sim }) => vi.spyOn(sim().broker.filters, 'exchange'))
  await pass(ROUND_MS)
  expect(calls.flatMap(({ mock }) => mock.calls)).toEqual([])
})

test('a silent group stops no consumer', async () => {
  const { world, b, send, receive } = await startReleasing()
  world.down.add('a')
  await send(b, 'm', 'new')
  expect(await receive(b, 'new')).toEqual(['m'])
})

test('the filter that a copied subscription records does not run once it has ended in its own group', async () => {
  const { world, a, b, pass } = await start()
  const [former, filter] = ['old', 'new'].map((tag) => parseFilter('tag', tag))
  await a.consume('g', { filter: former })
  await pass(ROUND_MS)
  await world.finish(a.sim().broker.filters.end(a.view().group('g'), 't', filterId(former)))
  expect(b.fields('g').filter).toEqual(former.text)
  for (const tag of ['old', 'new'])
    await world.finish(b.sim().broker.operations.send(message('t', tag, tag, b.sim().broker.storeTime())))
  expect(await b.consume('g', { filter })).toEqual(['new'])
})
