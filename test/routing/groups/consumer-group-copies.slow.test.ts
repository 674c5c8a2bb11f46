import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import type { GroupLinks, TopicRoutes } from '../../../src/routing/groups/api.ts'
import { ConsumerGroupCopies } from '../../../src/routing/groups/consumer-group-copies.ts'
import {
  bodyText,
  groupRequest,
  message,
  SimBroker,
  type SimBrokerOptions,
} from '../../support/simulated/sim-broker.ts'
import type { Calls } from '../../../src/routing/calls/calls.ts'
import { leaderCalls } from '../../support/simulated/test-calls.ts'

/** Two brokers with the topic `t`, over an in-memory link. */
async function linked(
  optionsOfB: SimBrokerOptions = {},
): Promise<{ a: SimBroker; b: SimBroker; down: Set<string> }> {
  const sims = { a: await SimBroker.start(), b: await SimBroker.start(optionsOfB) }
  const leaders = new Map<string, Calls>()
  const down = new Set<string>()
  for (const [ownGroup, sim] of Object.entries(sims)) {
    const links = {
      ownGroup,
      directory: { groups: new Map(Object.entries(sims)), version: 1 },
      isAvailable: (group: string) => !down.has(group),
      calls: leaderCalls(leaders, ownGroup),
    } as unknown as GroupLinks
    const routes = { cached: () => undefined } as unknown as TopicRoutes
    const { broker } = sim
    const peers = new ConsumerGroupCopies(links, routes, broker.machine, () => broker.now())
    sim.host.groupPeers = () => peers
    await sim.finish(sim.admin.createTopic('t', 1, 1))
  }
  return { ...sims, down }
}

test('a later broker group copies the policy and starts where the cluster did, also after a restart', async () => {
  const { a, b } = await linked()
  await a.finish(a.admin.createGroup(groupRequest('g', 'latest', 0, 3)))
  await a.finish(a.broker.operations.contact('g', ['t'], 'client'))
  await a.run(2_000)
  await send(b, 'old')
  await b.run(5_000)
  await send(b, 'new')
  expect((await b.finish(b.receive())).map(bodyText)).toEqual(['new'])
  const group = b.broker.machine.group('g')
  expect(group).toMatchObject({ attemptsMax: 3, start: { from: 'latest' } })
  const { start } = b.broker.machine.subscriptions.find(group.id, 't').fields
  expect(start.time).toBeLessThan(group.createdAt)
  await b.finish(b.broker.close())
  const again = await SimBroker.start({ after: b })
  expect(again.broker.machine.subscriptions.find(group.id, 't').fields.start).toEqual(start)
})

test('a consumer group starts at its creation in another broker group, where it has never read', async () => {
  const { a, b } = await linked()
  await a.finish(a.admin.createGroup(groupRequest('g', 'latest', 0, 3)))
  await a.run(2_000)
  await send(b, 'old')
  await b.run(3_000)
  await send(b, 'new')
  await b.run(1_000)
  expect((await b.finish(b.receive())).map(bodyText)).toEqual(['new'])
})

test('while the group that knows the start is down, a consumer group starts at its own creation', async () => {
  const { b, down } = await linked()
  down.add('a')
  await send(b, 'old')
  await b.run(1_000)
  await b.finish(b.admin.createGroup(groupRequest('g', 'latest', 0, 3)))
  await b.run(1_000)
  await send(b, 'new')
  expect((await b.finish(b.receive())).map(bodyText)).toEqual(['new'])
})

test.each([
  [18, undefined],
  [19, true],
])('a broker group of level %i copies the attributes that it can store', async (level, unordered) => {
  const { a, b } = await linked({ peerLevels: { peers: () => [nodeId(2)], levelOf: () => level } })
  const attributes = { denyBroadcast: true, liteWildcard: true }
  await a.finish(
    a.admin.createGroup({ ...groupRequest('g', 'earliest', 0, 3), ...attributes, unordered: true }),
  )
  await send(b, 'm')
  expect((await b.finish(b.receive())).map(bodyText)).toEqual(['m'])
  const policy = b.broker.machine.group('g')?.policy
  expect([policy, policy?.unordered]).toMatchObject([{ attemptsMax: 3, ...attributes }, unordered])
})

test.each([
  [['CONSUME_FROM_TIMESTAMP'], undefined],
  [['CONSUME_FROM_LAST_OFFSET'], 0],
  [['CONSUME_FROM_TIMESTAMP', 'CONSUME_FROM_LAST_OFFSET'], 0],
])(
  'before their first heartbeat, clients that asked elsewhere for %j start at %s',
  async (starts, offset) => {
    const { a, b } = await linked()
    await send(b, 'old')
    for (const consumeFromWhere of starts) {
      const client = { clientId: consumeFromWhere, address: '', language: 'JAVA', version: 409 }
      const mode = { consumeType: 'CONSUME_PASSIVELY', consumeFromWhere, isBroadcasting: false }
      await a.finish(a.broker.classic.register('g', { ...client, ...mode }, []))
    }
    expect(await b.finish(b.broker.classic.startOffset('g', { topic: 't', queueId: 0 }))).toBe(offset)
  },
)

test.each([false, true])(
  'a copy tells another broker group whether it reads the topic: %s',
  async (readsTopic) => {
    const { a, b } = await linked()
    await a.finish(a.admin.createGroup(groupRequest('g', 'latest', 0, 3)))
    if (readsTopic) await a.finish(a.broker.operations.contact('g', ['t'], 'client'))
    const { copies } = await b.finish(b.host.groupPeers().copiesOf('g', 't'))
    expect(copies).toMatchObject([{ readsTopic, clientStarts: { hasOwn: false, hasDefault: false } }])
  },
)

test('a copy reports the start of its subscription, and for how long it has been reading', async () => {
  const { a, b } = await linked()
  await a.finish(a.admin.createGroup(groupRequest('g', 'time', 1_234, 3)))
  await a.finish(a.broker.operations.contact('g', ['t'], 'client'))
  await a.run(2_000)
  const [copy] = (await b.finish(b.host.groupPeers().copiesOf('g', 't'))).copies
  expect(copy?.subscription).toEqual({ from: 'time', ms: 1_234 })
  expect(copy?.readingMs).toBeGreaterThanOrEqual(2_000)
})

function send(sim: SimBroker, body: string): Promise<unknown> {
  return sim.finish(sim.broker.operations.send(message('t', body, '', sim.broker.storeTime())))
}
