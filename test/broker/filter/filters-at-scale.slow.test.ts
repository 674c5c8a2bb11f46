/** Running filters, where they meet many members and a second broker group. */
import { expect, test, vi } from 'vitest'
import { FilterRecord } from '../../../src/broker/filter/filter-record.ts'
import { start } from '../../cluster/growth/subscription-scene.ts'
import { message } from '../../support/simulated/sim-broker.ts'
import { filterOf, FilterWorld, memberOf } from '../support/filter-world.ts'

const WORKER = { isSessionless: true }
const subscription = (topic, expression) => ({ topic, expressionType: 'TAG', expression, version: 1 })

test('a worker that holds a message of one broker group keeps its filter in the other', async () => {
  const { world, a, b, pass } = await start()
  const [paid, refunded] = ['paid', 'refunded'].map((tag) => ({
    ...WORKER,
    clientId: tag,
    filter: filterOf(tag),
  }))
  for (const group of [a, b]) for (const worker of [paid, refunded]) await group.consume('g', worker)
  const send = ({ sim }, body = 'm') =>
    world.finish(sim().broker.operations.send(message('t', body, 'refunded')))
  await send(a, 'long job')
  expect(await world.finish(a.sim().receive({ ...refunded, invisibleMs: 300_000 }))).toHaveLength(1)
  for (const group of [a, b]) await send(group)
  await pass(60_000)
  for (const group of [a, b]) await group.consume('g', paid)
  expect([await a.consume('g', refunded), await b.consume('g', refunded)]).toEqual([['m'], ['m']])
})

test('the first heartbeats of many members with one filter make a new leader check its record at most once', async () => {
  const world = await FilterWorld.start()
  const members = Array.from({ length: 100 }, (_, at) => memberOf(`10.0.0.1@instance-${at}`))
  const beat = ({ sim } = world) =>
    sim.finish(
      Promise.all(
        members.map((member) => sim.broker.classic.register('g', member, [subscription('t', 'a')])),
      ),
    )
  await beat()
  await world.changeLeader()
  const checked = vi.spyOn(FilterRecord.prototype, 'needsLeases')
  await beat()
  expect(checked.mock.calls.length).toBeLessThanOrEqual(1)
})
