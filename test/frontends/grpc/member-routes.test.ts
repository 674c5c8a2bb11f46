import { expect, test } from 'vitest'
import { assignmentRequests, routeRequests } from '../../../src/frontends/grpc/codecs.ts'
import { MemberRoutes } from '../../../src/frontends/grpc/member-routes.ts'
import { addressOf } from '../../../src/config/address-of.ts'

const ALL = '10.0.0.1:8081;10.0.0.2:8081;10.0.0.3:8081'
const CALL = { language: 'JAVA', version: '5.2.0', peer: '10.0.0.9:4000', localAddress: '10.0.0.1:8081' }

function world(standbys: number[] = []) {
  const state = {
    mono: 0,
    timers: [] as (() => void)[],
    resolve: async (host: string) => [`fd00::${host.at(-1)}`, `10.0.0.${host.at(-1)}`],
  }
  const timer = (_ms: number, run: () => void) => {
    state.timers.push(run)
    return () => {}
  }
  const routes = new MemberRoutes({
    ownId: 1,
    members: () => [1, 2, 3].map((id) => ({ id, client: `vm${id}:8081`, isActive: !standbys.includes(id) })),
    resolve: (host) => state.resolve(host),
    clock: { mono: () => state.mono, timer },
  })
  async function ask(asked: string, changes: Partial<typeof CALL> = {}, name = 'QueryRoute') {
    const { language, version, ...ends } = { ...CALL, ...changes }
    const codec = name === 'QueryRoute' ? routeRequests : assignmentRequests
    const method = routes.wrap({ type: 'unary', path: `/service/${name}`, handle: async (_, bytes) => bytes })
    if (method.type !== 'unary') throw new Error('the method changed its type')
    const metadata = (key: string) => (key === 'x-mq-language' ? language : version)
    const call = { ...ends, metadata, deadlineMono: Infinity, signal: new AbortController().signal }
    const endpoints = { scheme: 3, addresses: asked.split(';').map(addressOf) }
    const request = Buffer.from(codec.encode({ topic: { name: 'orders' }, endpoints }))
    const passed = codec.decode(await method.handle(call, request))
    expect(passed.topic?.name).toBe('orders')
    return passed.endpoints?.addresses.map(({ host, port }) => `${host}:${port}`).join(';')
  }
  return { state, ask }
}

test.each([
  ['10.0.0.1:8081', { peer: '192.0.2.7:4000' }],
  ['vm1:8081', { localAddress: '[::ffff:10.0.0.1]:8081' }],
  ['vm3:8081;vm2:8081;vm1:8081', { language: 'GO', version: '5.1.10' }],
])('a client that reaches %s directly gets every member', async (asked, call) => {
  expect(await world().ask(asked, call)).toBe(ALL)
  expect(await world().ask(asked, call, 'QueryAssignment')).toBe(ALL)
})

test.each([
  ['behind a balancer', 'mq:8081', {}],
  ['behind a balancer on another member', '10.0.0.2:8081', {}],
  ['behind NAT', '192.0.2.1:8081', {}],
  ['behind a mapped port', '10.0.0.1:8081', { localAddress: '10.0.0.1:9081' }],
  ['of a container', 'vm1:8081', { localAddress: '172.17.0.2:8081', peer: '172.17.0.1:4000' }],
  ['that resolves the name elsewhere', 'vm1:8081', { peer: '192.0.2.7:4000' }],
  ['in a tunnel', 'vm1:8081', { localAddress: '127.0.0.1:8081', peer: '127.0.0.1:4000' }],
  ['of several groups', '10.0.0.1:8081;10.0.0.4:8081', {}],
  ['with all addresses', '10.0.0.3:8081;10.0.0.2:8081;10.0.0.1:8081', {}],
  ['in Python', 'vm1:8081', { language: 'PYTHON' }],
  ['in an older Go', 'vm1:8081', { language: 'GO', version: '5.0.1-rc.6' }],
])('a client %s keeps its endpoints', async (_, asked, call) => {
  expect(await world().ask(asked, call)).toBe(asked)
})

test('an assignment lists every member whichever member of the route Java asks for it', async () => {
  const { ask } = world()
  const remote = { peer: '192.0.2.7:4000' }
  expect(await ask('vm2:8081', {}, 'QueryAssignment')).toBe(ALL)
  expect(await ask('10.0.0.2:8081', remote, 'QueryAssignment')).toBe(ALL)
  expect(await ask('vm2:8081', remote, 'QueryAssignment')).toBe('vm2:8081')
  expect(await ask('mq:8081', {}, 'QueryAssignment')).toBe('mq:8081')
})

test('a member whose own name resolves to loopback lists the address that the client reached', async () => {
  const { state, ask } = world()
  state.resolve = async (host) => [host === 'vm1' ? '127.0.1.1' : `10.0.0.${host.at(-1)}`]
  expect(await ask('vm1:8081')).toBe(ALL)
})

test('a route survives a failed lookup, and follows a changed address', async () => {
  const { state, ask } = world()
  const later = () => {
    state.mono += 30_000
    return ask('vm1:8081').then(() => ask('vm1:8081'))
  }
  await later()
  state.resolve = () => Promise.reject(new Error('SERVFAIL'))
  expect(await later()).toBe(ALL)
  state.resolve = async (host) => [host === 'vm3' ? '10.0.0.7' : `10.0.0.${host.at(-1)}`]
  expect(await later()).toBe(ALL.replace('.3:', '.7:'))
})

test('a resolver that never answers does not block routes', async () => {
  const { state, ask } = world()
  state.resolve = () => new Promise(() => {})
  const first = ask('vm1:8081')
  for (const run of state.timers) run()
  expect([await first, await ask('vm1:8081')]).toEqual(['vm1:8081', 'vm1:8081'])
})

test.each(['10.0.0.1:8081', ALL])(
  'a standby leads a client that names %s to the active site',
  async (asked) => {
    expect(await world([1]).ask(asked)).toBe('10.0.0.2:8081;10.0.0.3:8081')
    expect(await world([1, 2]).ask(asked)).toBe('10.0.0.3:8081')
  },
)
