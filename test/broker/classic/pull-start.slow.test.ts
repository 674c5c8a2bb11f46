/** Where a classic consumer group without an offset starts while another broker group is unreachable. */
import { randomUUID } from 'node:crypto'
import { describe, expect, test, vi } from 'vitest'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import type { Calls } from '../../../src/routing/calls/calls.ts'
import type { GroupLinks, TopicRoutes } from '../../../src/routing/groups/api.ts'
import { ConsumerGroupCopies } from '../../../src/routing/groups/consumer-group-copies.ts'
import { groupRequest, message, SimBroker } from '../../support/simulated/sim-broker.ts'
import { leaderCalls } from '../../support/simulated/test-calls.ts'

type Name = 'a' | 'b' | 'c'

const NAMES: readonly Name[] = ['a', 'b', 'c']
/** The offsets of topic `t` in each broker group. Its first message is deleted, so a new group does not read all of it. */
const [OLDEST, END] = [1, 3]
/** After this time, a classic group does not get the history of a topic that it adds. */
const ESTABLISHED_MS = 10_000

describe.each(['known to be down', 'failing its calls'] as const)(
  'with a broker group that is %s',
  (outage) => {
    /** Three broker groups with the topics `t` and `u`. The route of `t` is unknown unless `holders` is given. */
    async function start(holders?: readonly Name[]) {
      const sims = { a: await SimBroker.start(), b: await SimBroker.start(), c: await SimBroker.start() }
      const leaders = new Map<string, Calls>()
      const down = new Set<string>()
      const route = holders && { shards: holders.map((group) => ({ group })) }
      for (const [ownGroup, sim] of Object.entries(sims)) {
        const links = {
          ownGroup,
          directory: { groups: new Map(Object.entries(sims)), version: 1 },
          isAvailable: (group: string) => outage === 'failing its calls' || !down.has(group),
          calls: leaderCalls(leaders, ownGroup, { isAvailable: (group) => !down.has(group) }),
        } as unknown as GroupLinks
        const routes = { cached: () => route } as unknown as TopicRoutes
        const peers = new ConsumerGroupCopies(links, routes, sim.broker.machine, () => sim.broker.now())
        sim.host.groupPeers = () => peers
        await createTopics(sim)
      }
      const pass = async (ms: number): Promise<void> => {
        for (const name of NAMES) await sims[name].run(ms, 500)
      }
      await pass(1_000)
      return { ...sims, down, pass }
    }

    test.each([
      ['the end if all broker groups answer', [], undefined, END],
      ['the oldest message if the route is unknown', ['c'], undefined, OLDEST],
      ['the oldest message if that broker group has the topic', ['c'], NAMES, OLDEST],
      ['the end if that broker group lacks the topic', ['c'], ['a', 'b'], END],
    ] as const)('a new group starts at %s', async (_, silent, holders, offset) => {
      const { a, down } = await start(holders)
      for (const name of silent) down.add(name)
      await heartbeat(a, ['t'])
      expect(await startIn(a)).toBe(offset)
    })

    test.each([
      ['the end if all broker groups answer', [], END],
      ['the oldest message, because it may have read the topic there', ['c'], OLDEST],
    ])('an established group that adds a topic starts at %s', async (_, silent, offset) => {
      const { a, down, pass } = await start()
      await heartbeat(a, ['u'])
      await pass(ESTABLISHED_MS + 1_000)
      for (const name of silent) down.add(name)
      await heartbeat(a, ['u', 't'])
      expect(await startIn(a)).toBe(offset)
    })

    test('a group that reads the topic only there skips nothing here', async () => {
      const { a, c, down, pass } = await start()
      await heartbeat(c, ['t'])
      await pass(1_000)
      await send(a, 't')
      await pass(1_000)
      down.add('c')
      await heartbeat(a, ['t'])
      expect(await startIn(a)).toBe(OLDEST)
    })

    test('a query before the first heartbeat gets the oldest message', async () => {
      const { a, down } = await start()
      down.add('c')
      expect(await startIn(a)).toBe(OLDEST)
    })

    test('a group takes the start that a reachable broker group has recorded', async () => {
      const { a, b, down, pass } = await start()
      await heartbeat(b, ['t'])
      await pass(1_000)
      await send(a, 't')
      await pass(1_000)
      down.add('c')
      await heartbeat(a, ['t'])
      expect(await startIn(a)).toBe(END)
    })

    test('a group that an operator created at the latest message gets no history', async () => {
      const { a, down, pass } = await start()
      down.add('c')
      await a.finish(a.admin.createGroup(groupRequest('g', 'latest', 0, 3)))
      await send(a, 't')
      await pass(1_000)
      await heartbeat(a, ['t'])
      expect(await startIn(a)).toBe(END)
    })

    test('a client that starts at a time still chooses its own start', async () => {
      const { a, down } = await start()
      down.add('c')
      await heartbeat(a, ['t'], 'CONSUME_FROM_TIMESTAMP')
      expect(await startIn(a)).toBeUndefined()
    })

    test('the start that was chosen meanwhile stays, and does not bind the broker group that returns', async () => {
      const { a, c, down, pass } = await start()
      // The clocks of broker groups need not agree.
      await c.run(2_000, 500)
      down.add('c')
      await heartbeat(a, ['t'])
      await pass(1_000)
      await send(c, 't')
      await pass(1_000)
      down.clear()
      await heartbeat(c, ['t'])
      expect([await startIn(a), await startIn(c)]).toEqual([OLDEST, END])
    })

    test('a query for a topic that has all its messages does not wait for that broker group', async () => {
      const { a, down } = await start()
      await send(a, 'u')
      down.add('c')
      await heartbeat(a, [])
      const copiesOf = vi.spyOn(a.host.groupPeers(), 'copiesOf')
      expect(await startIn(a, 'u')).toBe(0)
      expect(copiesOf).not.toHaveBeenCalled()
    })
  },
)

async function createTopics(sim: SimBroker): Promise<void> {
  for (const name of ['t', 'u']) await sim.finish(sim.admin.createTopic(name, 0, 1))
  await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: false }))
  for (let offset = 0; offset < END; offset++) await send(sim, 't')
  const queues = [{ queue: sim.broker.machine.topic('t').queues[0], minOffset: OLDEST }]
  await sim.finish(sim.broker.log.propose(encodeCommand({ type: 'purge', queues })))
}

function send(sim: SimBroker, topic: string): Promise<unknown> {
  const body = randomUUID()
  return sim.finish(sim.broker.operations.send(message(topic, body, '', sim.broker.storeTime())))
}

function heartbeat(
  sim: SimBroker,
  topics: readonly string[],
  consumeFromWhere = 'CONSUME_FROM_LAST_OFFSET',
): Promise<void> {
  const client = { clientId: 'client', address: '', language: 'JAVA', version: 409 }
  const mode = { consumeType: 'CONSUME_PASSIVELY', consumeFromWhere, isBroadcasting: false }
  const subscriptions = topics.map((topic) => ({ topic, expressionType: 'TAG', expression: '*', version: 1 }))
  return sim.finish(sim.broker.classic.register('g', { ...client, ...mode }, subscriptions))
}

function startIn(sim: SimBroker, topic = 't'): Promise<number | undefined> {
  return sim.finish(sim.broker.classic.startOffset('g', { topic, queueId: 0 }))
}
