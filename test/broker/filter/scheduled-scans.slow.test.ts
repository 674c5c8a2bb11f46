import { expect, test } from 'vitest'
import type { Message } from 'rhea'
import { parseFilter } from '../../../src/broker/filter/parse-filter.ts'
import { message, SimBroker } from '../../support/simulated/sim-broker.ts'
import { storedFor } from '../../support/stored.ts'
import { AmqpWorld, type Consumer, resultAs, SIGNAL, sendOf, takeOf } from '../support/amqp-world.ts'

const turnUnits = 1_024
const numbers = (length: number): number[] => Array.from({ length }, (_, n) => n)
const forCustomer = (n: number, text = ''): Partial<Message> => ({
  body: `${n}`,
  application_properties: { customer: `${n}`, text },
})

/** The work took many turns, and no turn exceeded its budget by more than its last steps. */
function expectSpread({ broker: { scheduler } }: SimBroker): void {
  expect(scheduler.unitsTotal).toBeGreaterThan(4 * turnUnits)
  expect(scheduler.turnUnitsMax).toBeLessThan(2 * turnUnits)
}

/** Topic `t` has 200 messages, of which only the last has the tag `last`. */
async function withBacklog(): Promise<SimBroker> {
  const sim = await SimBroker.start({ turnUnits })
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  await sim.send('t', numbers(199).map(String))
  const stored = storedFor({ messageId: 'm', tag: 'last' }, {}, 'x')
  await sim.finish(
    sim.broker.operations.send({ ...message('t', ''), messages: [stored], bytes: stored.length }),
  )
  return sim
}

const FILTERS = [
  ['tag', parseFilter('tag', 'last')],
  ['SQL', parseFilter('sql', "TAGS = 'last'")],
] as const

test.each(FILTERS)('receivers of many groups with a %s filter share the budget', async (_, filter) => {
  const sim = await withBacklog()
  const pollUntilMono = sim.clock.mono() + 60_000
  const receives = numbers(30).map((n) => sim.receive({ group: `g${n}`, filter, pollUntilMono }))
  const received = await sim.finish(Promise.all(receives))
  expect(received.flat().map(({ offset }) => offset)).toEqual(Array(30).fill(199))
  expectSpread(sim)
})

test('a poll does not end empty while its plan waits for the scheduler', async () => {
  const sim = await withBacklog()
  const request = { filter: FILTERS[0][1], pollUntilMono: sim.clock.mono() }
  const received = await sim.finish(
    Promise.all(numbers(30).map((n) => sim.receive({ ...request, group: `g${n}` }))),
  )
  expect(received.flat()).toHaveLength(30)
})

test.each(FILTERS)('pulls with a %s filter share the budget by user', async (_, filter) => {
  const sim = await withBacklog()
  const request = { group: 'g', topic: 't', queueId: 0, offset: 0, messagesMax: 1, filter, signal: SIGNAL }
  const pollUntilMono = sim.clock.mono() + 60_000
  const served: string[] = []
  const pulls = [...Array<string>(30).fill('greedy'), 'modest'].map(async (user) => {
    const { messages } = await sim.broker.queueReads.pull({ ...request, user, pollUntilMono })
    expect(messages).toMatchObject([{ offset: 199 }])
    served.push(user)
  })
  await sim.finish(Promise.all(pulls))
  expect(served.indexOf('modest')).toBeLessThan(8)
  expectSpread(sim)
})

test('a receive without a filter does not use the scheduler', async () => {
  const sim = await withBacklog()
  expect(await sim.finish(sim.receive())).toHaveLength(32)
  expect(sim.broker.scheduler.turnUnitsMax).toBe(0)
})

test('many subscribers with selectors share the budget, and each gets its message of a burst', async () => {
  const world = await AmqpWorld.start({ turnUnits })
  const connection = await world.open()
  const links: Consumer[] = []
  for (const n of numbers(40))
    links.push(await world.attach({ mode: 'topic', selector: `customer = '${n}'` }, connection))
  await world.send(
    connection,
    numbers(40).map((n) => forCustomer(n)),
  )
  const countFrom = async (link: Consumer): Promise<number> => {
    const page = await world.store.scan({ ...link, index: world.index, countMax: 256 }, SIGNAL)
    return page.messages.length + (page.isExhausted ? 0 : await countFrom({ ...link, cursor: page.cursor }))
  }
  expect(await world.sim.finish(Promise.all(links.map(countFrom)))).toEqual(Array(40).fill(1))
  expectSpread(world.sim)
})

test("costly selectors hold up neither another user's requests in their batch nor a later link for long", async () => {
  const world = await AmqpWorld.start()
  await world.sim.finish(world.sim.admin.createTopic('q', 0, 1))
  const [greedy, modest] = [await world.open({ user: 'greedy' }), await world.open({ user: 'modest' })]
  const selector = `text LIKE '${'b'.repeat(2_000)}'`
  const links: Consumer[] = []
  for (const _ of numbers(3)) links.push(await world.attach({ selector }, greedy))
  links.push(await world.attach({ selector: "customer = '0'" }, greedy))
  links.push(await world.attach({ selector: "customer = '1'" }, modest))
  await world.send(
    modest,
    numbers(30).map((n) => forCustomer(n, 'a'.repeat(4_000))),
  )
  const granted: number[][] = []
  for (const _ of numbers(4)) {
    const results = await world.submit(...links.map((link) => takeOf(link)), sendOf(modest, 'x'))
    expect(results.at(-1)?.type).toBe('done')
    granted.push(results.slice(3, 5).map((result) => resultAs(result, 'taken').receipts.length))
  }
  expect(granted.join(' ')).toBe('0,1 0,0 0,0 1,0')
})
