import { once } from 'node:events'
import { connect } from 'node:net'
import { expect, test } from 'vitest'
import { call } from '../../../../harness/clients/classic-calls.ts'
import type { Logger } from '../../../../src/base/ports.ts'
import { RouteTable } from '../../../../src/namesrv/route-table.ts'
import { startNameServer } from '../../../../src/namesrv/server.ts'
import { commandOf } from '../../../../src/frontends/classic/codec/command.ts'
import { decodeFrame, encodeFrame } from '../../../../src/frontends/classic/codec/frame.ts'
import { ClassicRoutes } from '../../../../src/frontends/classic/names/classic-routes.ts'
import { nameFrontEnd } from '../../../../src/frontends/classic/names/name-front-end.ts'
import { answerNameRequest } from '../../../../src/frontends/classic/names/name-requests.ts'
import type { ClassicRegistration, RegisterRequest } from '../../../../src/rpc/generated/namesrv-types.ts'
import { steppedClock } from '../../../support/simulated/stepped-clock.ts'

type Classic = Partial<ClassicRegistration>
const ignore = (): void => undefined
const logger: Logger = { debug: ignore, info: ignore, warn: ignore, error: ignore, child: () => logger }

function member(memberId: number, leaderId: number, term: number, classic: Classic): RegisterRequest {
  return {
    clusterId: 'id',
    cluster: 'c',
    group: 'a',
    version: '1',
    memberId,
    leaderId,
    term,
    members: [1, 2, 3].map((id) => ({ id, clientEndpoint: '', peerEndpoint: '' })),
    topics: memberId === leaderId ? [{ name: 't', messageType: 1, queueCount: 4 }] : [],
    classic: {
      address: `h${memberId}`,
      stableAddress: '',
      aliasAddress: '',
      leaving: false,
      unreachableIds: [],
      autoCreateTopics: false,
      autoCreateGroups: false,
      draining: false,
      consumerGroups: ['g'],
      ...classic,
    },
  }
}

/** Member 2 leads in term 1, and then `later` registers. */
function routesOf(classic: Classic, ...later: RegisterRequest[]): ClassicRoutes {
  const table = new RouteTable()
  for (const request of [...[1, 2, 3].map((id) => member(id, 2, 1, classic)), ...later])
    table.register(request, 0)
  return new ClassicRoutes(table, () => 0)
}

test.each([
  [
    'an isolated follower removes nobody',
    member(1, 0, 1, { unreachableIds: [2, 3] }),
    { 0: 'h2', 1: 'h1', 3: 'h3' },
  ],
  ['a new leader removes the dead one', member(3, 3, 2, { unreachableIds: [2] }), { 0: 'h3', 1: 'h1' }],
  ['a route outlasts a leader that stops', member(2, 0, 2, { leaving: true }), { 0: 'h1', 3: 'h3' }],
  [
    'a stable address is id 0',
    member(2, 2, 1, { stableAddress: 'lb' }),
    { 0: 'lb', 1: 'h1', 2: 'h2', 3: 'h3' },
  ],
])('%s', (_, later, addresses) => {
  expect(
    routesOf({}, later)
      .route('t')
      .map((part) => Object.fromEntries(part.addresses)),
  ).toEqual([addresses])
})

test.each([
  ['t', { draining: true }, [4]],
  ['t', { aliasAddress: 'w' }, [6, 2]],
  ['%RETRY%g', { aliasAddress: 'w' }, [6]],
  ['%RETRY%new', {}, []],
  ['%RETRY%new', { autoCreateGroups: true }, [6]],
  ['TBW102', {}, [0]],
  ['TBW102', { autoCreateTopics: true }, [7]],
  ['c_REPLY_TOPIC', {}, [6]],
])('%s with %o has the permissions %o', (topic, classic, perms) => {
  expect(
    routesOf(classic)
      .route(topic)
      .map(({ perm }) => perm),
  ).toEqual(perms)
})

test.each([
  [1, 0],
  [2, 4],
  [3, 2],
])('a topic with the permission %i has the route permission %i', (permission, perm) => {
  const leader = {
    ...member(2, 2, 1, {}),
    topics: [{ name: 't', messageType: 1, queueCount: 4, permission }],
  }
  expect(routesOf({}, leader).route('t')).toMatchObject([{ perm }])
})

test('the topics of a cluster are those of its own brokers', () => {
  expect(['c', 'other'].map((cluster) => routesOf({}).topics(cluster))).toEqual([['%RETRY%g', 't'], []])
})

test.each([103, 318])('request %i, which would change a name server, is refused', (code) => {
  expect(answerNameRequest({ routes: routesOf({}), listenPort: 1 }, commandOf({ code })).code).toBe(3)
})

test('the port answers Remoting, and an oversized frame closes its connection', async () => {
  await using server = await startNameServer(
    { listen: '127.0.0.1:0' },
    { clock: steppedClock, logger, remoting: nameFrontEnd },
  )
  const socket = connect(server.port, '127.0.0.1')
  for (const encoding of ['json', 'binary'] as const) {
    socket.write(encodeFrame({ code: 105, fields: { topic: 't' } }, 7, 0, encoding))
    const answer = await new Promise<Buffer>((resolve) => socket.once('data', resolve))
    expect(decodeFrame(answer)).toMatchObject({ code: 17, opaque: 7, encoding })
  }
  socket.write(Buffer.from([0, 16, 0, 0, 0, 0, 0, 2]))
  await once(socket, 'close')
})

test('a name server answers clients in zone mode, and warns about the first one', async () => {
  const warnings: object[] = []
  const noting: Logger = { ...logger, warn: (fields) => void warnings.push(fields), child: () => noting }
  await using server = await startNameServer(
    { listen: '127.0.0.1:0' },
    { clock: steppedClock, logger: noting, remoting: nameFrontEnd },
  )
  for (const [mode, zone] of [
    ['false', 'a'],
    ['true', ' '],
    ['TRUE', 'b'],
    ['true', 'c'],
  ] as const) {
    const fields = { topic: 't', __ZONE_MODE: mode, __ZONE_NAME: zone }
    expect((await call(`127.0.0.1:${server.port}`, { code: 105, fields })).code).toBe(17)
  }
  expect(warnings).toEqual([{ zone: 'b' }])
})

test('the route of a static topic has its latest mapping and no alias', () => {
  const leader = member(2, 2, 1, { aliasAddress: 'alias' })
  const registrations = [1, 2].map((epoch) => {
    const queueMapping = { epoch, totalQueues: 4, logicalIds: [3, 1] }
    return { ...leader, topics: [{ name: 't', messageType: 1, queueCount: 2, queueMapping }] }
  })
  const facts = { routes: routesOf({ aliasAddress: 'alias' }, ...registrations), listenPort: 1 }
  const reply = answerNameRequest(facts, commandOf({ code: 105, version: 513, fields: { topic: 't' } }))
  expect(JSON.parse(commandOf(reply).body.toString())).toMatchObject({
    queueDatas: [{ brokerName: 'a' }],
    topicQueueMappingByBroker: { a: { bname: 'a', epoch: 2, totalQueues: 4, currIdMap: { 3: 0, 1: 1 } } },
  })
})

test('routes and topic lists follow the namespace only where the broker group isolates it', () => {
  const topics = ['t', 'live%t'].map((name, at) => ({ name, messageType: 1, queueCount: 2 + at }))
  const ask = (isolatesNamespaces: boolean, ns: string, topic: string, code = 105): string => {
    const routes = routesOf({}, { ...member(2, 2, 1, { isolatesNamespaces }), topics })
    const reply = commandOf(
      answerNameRequest({ routes, listenPort: 1 }, commandOf({ code, fields: { ns, topic } })),
    )
    return reply.remark + reply.body.toString()
  }
  expect(ask(true, 'live', 't')).toContain('"readQueueNums":3')
  expect(ask(true, '', 't')).toContain('"readQueueNums":2')
  expect(ask(false, 'a.b', 't')).toContain('"readQueueNums":2')
  expect(ask(true, 'a.b', 't')).toContain('may contain only')
  expect(ask(true, 'staging', 't')).toContain('No topic route')
  expect(ask(true, 'live', '%RETRY%g')).toContain('No topic route')
  for (const common of ['TBW102', 'c_REPLY_TOPIC']) expect(ask(true, 'live', common)).toContain('queueDatas')
  expect(ask(true, 'live', '', 206)).toBe('{"topicList":["t"]}')
})

test('a broker group that ignores namespaces stays in the route beside one that isolates them', () => {
  const routes = routesOf({}, { ...member(2, 2, 1, { isolatesNamespaces: true }), group: 'b' })
  expect(routes.route('t')).toHaveLength(2)
  expect(routes.routeIn('live', 't')).toEqual(routesOf({}).route('t'))
})

test('a registration with an oversized direct address is refused', () => {
  expect(() => routesOf({ directAddress: 'h'.repeat(10_000) })).toThrow('the length of an endpoint')
})
