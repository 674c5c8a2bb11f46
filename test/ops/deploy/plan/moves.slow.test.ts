/** `deploy` for hosts with new addresses, on a model whose members follow the addresses in their log. */
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { pull } from '../../../../src/ops/record/pull.ts'
import { copyOf, deployed, directoryWith, edit, Workstation } from '../workstation.ts'

/** Gives machines new names. Their members stop, because they cannot bind the former addresses. */
function move(station: Workstation, moves: Record<string, string>): void {
  const { model, ports } = station
  const machines = Object.entries(moves).map(
    ([from, to]) => [to, model.host(from), ports.records.get(from)] as const,
  )
  for (const from of Object.keys(moves)) {
    station.powerOff(from)
    model.hosts.delete(from)
    ports.records.delete(from)
  }
  for (const [to, machine, record] of machines) {
    model.hosts.set(to, machine)
    ports.records.set(to, record)
    ports.off.delete(to)
  }
  for (const member of [...model.groups.values()].flatMap(({ members }) => members))
    member.host = moves[member.host] ?? member.host
}

function clone({ model, ports }: Workstation, from: string, to: string): void {
  model.hosts.set(to, { ...structuredClone(model.host(from)), active: new Set() })
  ports.records.set(to, ports.records.get(from))
}

function logged({ model }: Workstation, group = 'g0'): string[] {
  return model.groups.get(group).members.map(({ id, peerEndpoint }) => `${id} ${peerEndpoint.split(':')[0]}`)
}

async function allMoved(): Promise<{ station: Workstation; conf: string }> {
  const [station, conf] = [new Workstation(), directoryWith()]
  edit(conf, 'layout: single}', 'layout: single}, {name: g1}')
  await station.deploy(conf)
  move(station, { a: 'x', b: 'y', c: 'z' })
  edit(conf, 'a, b, c', 'x, y, z')
  return { station, conf }
}

test('all hosts of two groups move in one deploy, and keep their members and mounts', async () => {
  const { station, conf } = await allMoved()
  const { mounts, groups } = station.recordOn('x')
  await station.deploy(conf)
  expect([logged(station), logged(station, 'g1')]).toEqual([0, 1].map(() => ['1 x', '2 y', '3 z']))
  expect(station.recordOn('z')).toMatchObject({ groups, mounts: { x: mounts['a'] } })
  expect(station.recordOn('z').unfinished).toEqual({})
  expect(['a', 'x'].map((host) => existsSync(join(conf, host)))).toEqual([false, true])
  expect((await station.deploy(conf)).steps).toEqual([])
  expect(station.model.faults).toEqual([])
})

test('two groups cannot move entirely without name servers', async () => {
  const { station, conf } = await allMoved()
  edit(conf, 'cluster: c', 'cluster: c\nnameServers: []')
  await expect(station.deploy(conf)).rejects.toThrow('Deploy without "nameServers: []"')
})

test('a move that is interrupted at any point is finished by a repeat', { timeout: 120_000 }, async () => {
  let point = 0
  for (let isCut = true; isCut; point++) {
    const { station, conf } = await deployed()
    move(station, { a: 'x', b: 'y', c: 'z' })
    edit(conf, 'a, b, c', 'x, y, z')
    let count = 0
    const interrupt = (): void => {
      if (count++ >= point) throw new Error('interrupted')
    }
    station.model.beforeAction = interrupt
    station.ports.beforeCall = (method) => void (method === 'writeRecord' && interrupt())
    isCut = await station.deploy(conf).then(
      () => false,
      () => true,
    )
    station.model.beforeAction = station.ports.beforeCall = () => {}
    await station.deploy(conf)
    expect(logged(station), `point ${point}`).toEqual(['1 x', '2 y', '3 z'])
    expect(station.recordOn('y').unfinished).toEqual({})
  }
  expect(point).toBeGreaterThan(30)
})

test.each([
  ['one host moves', { b: 'y' }, 'a, y, c', ['1 a', '2 y', '3 c']],
  ['a majority moves', { a: 'x', b: 'y' }, 'x, y, c', ['1 x', '2 y', '3 c']],
  ['two hosts swap their addresses', { a: 'b', b: 'a' }, 'a, b, c', ['1 b', '2 a', '3 c']],
])('%s', async (_, moves, hosts, members) => {
  const { station, conf } = await deployed()
  move(station, moves)
  edit(conf, 'a, b, c', hosts)
  await station.deploy(conf)
  expect(logged(station)).toEqual(members)
  expect((await station.deploy(conf)).steps).toEqual([])
  expect(station.model.faults).toEqual([])
})

test('standbys move with their voters', async () => {
  const [station, conf] = [new Workstation(), directoryWith()]
  edit(conf, 'hosts: [a, b, c]', 'sites: {east: [a, b, c], west: [d, e, f]}')
  await station.deploy(conf)
  move(station, { a: 'u', b: 'v', c: 'w', d: 'x', e: 'y', f: 'z' })
  edit(conf, '[a, b, c], west: [d, e, f]', '[u, v, w], west: [x, y, z]')
  await station.deploy(conf)
  expect(logged(station)).toEqual(['1 u', '2 v', '3 w', '4 x', '5 y', '6 z'])
})

test('machines that answer under both names restart one at a time', async () => {
  const { station, conf } = await deployed()
  for (const [from, to] of Object.entries({ a: 'x', b: 'y', c: 'z' })) {
    station.model.hosts.set(to, Object.assign(station.model.host(from), { bootId: from }))
    station.ports.records.set(to, station.ports.records.get(from))
  }
  edit(conf, 'a, b, c', 'x, y, z')
  await station.deploy(conf)
  expect(logged(station)).toEqual(['1 x', '2 y', '3 z'])
  expect(station.model.faults).toEqual([])
})

test('a clone is refused while its original answers over ssh, or only as a member', async () => {
  const { station, conf } = await deployed()
  clone(station, 'c', 'z')
  edit(conf, 'a, b, c', 'a, b, z')
  await expect(station.deploy(conf)).rejects.toThrow('z is a copy of c, which still answers')
  station.ports.off.add('c')
  await expect(station.deploy(conf)).rejects.toThrow(
    'z is a copy of member 3 of g0, which still runs at c:8081',
  )
  const cluster = station.ports.openCluster()
  const refusing = (one) => (one.id === 3 ? { ...one, status: undefined, denied: 'tls' } : one)
  const change = (whole, each) => ({ ...whole, members: whole.members.map(each) })
  station.ports.openCluster = () => ({
    ...cluster,
    check: async () => (await cluster.check()).map((group) => change(group, refusing)),
    list: async (group) => change(await cluster.list(group), (one) => ({ ...one, connected: true })),
  })
  await expect(station.deploy(conf)).rejects.toThrow('which still runs at c:8081')
  expect(station.recordOn('a').revision).toBe(1)
})

test('a former address that rejects ssh stops a move, until the operator declares the host gone', async () => {
  const { station, conf } = await deployed()
  move(station, { c: 'z' })
  edit(conf, 'a, b, c', 'a, b, z')
  station.ports.off.delete('c')
  station.ports.refusing.add('c')
  await expect(station.deploy(conf)).rejects.toThrow(
    /z may be a copy.*c: Permission denied.*--without-host c/s,
  )
  await station.deploy(conf, { withoutHost: ['c'] })
  expect(logged(station)).toEqual(['1 a', '2 b', '3 z'])
})

test('an empty machine is a replacement, and the replaced one does not return by a move', async () => {
  const { station, conf } = await deployed()
  station.powerOff('c')
  edit(conf, 'a, b, c', 'a, b, d')
  await station.deploy(conf)
  expect(logged(station)).toEqual(['1 a', '2 b', '4 d'])
  move(station, { a: 'x', b: 'y', c: 'z', d: 'w' })
  edit(conf, 'a, b, d', 'x, y, z')
  await expect(station.deploy(conf)).rejects.toThrow('nothing was changed: z has the former member 3 of g0')
})

test('a lost host is left out of the move, and replaced afterwards', async () => {
  const { station, conf } = await deployed()
  move(station, { a: 'x', b: 'y' })
  station.powerOff('c')
  edit(conf, 'a, b, c', 'x, y, n')
  await expect(station.deploy(conf)).rejects.toThrow(/put c in place of n .*--without-host c/)
  edit(conf, 'x, y, n', 'x, y, c')
  await station.deploy(conf, { withoutHost: ['c'] })
  edit(conf, 'x, y, c', 'x, y, n')
  await station.deploy(conf)
  expect(logged(station)).toEqual(['1 x', '2 y', '4 n'])
})

test('a moved host whose disk is not mounted is refused', async () => {
  const { station, conf } = await allMoved()
  for (const host of ['x', 'y', 'z']) station.unmounted.add(host)
  await expect(station.deploy(conf)).rejects.toThrow('y: /var/lib/dledger is not mounted')
})

test('an outdated or foreign directory cannot move hosts, and a pull from a moved host can', async () => {
  const { station, conf } = await deployed()
  const [old, foreign] = [copyOf(conf), (await deployed()).conf]
  edit(conf, 'logLevel: info', 'logLevel: error')
  await station.deploy(conf)
  move(station, { a: 'x', b: 'y', c: 'z' })
  for (const directory of [old, foreign]) edit(directory, 'a, b, c', 'x, y, z')
  await expect(station.deploy(old)).rejects.toThrow('the hosts have revision 2')
  await expect(station.deploy(foreign)).rejects.toThrow('did not deploy')
  const { warnings } = await pull({ directory: old }, station.ports)
  expect(warnings.at(-1)).toContain('If hosts have new addresses')
  edit(old, 'a, b, c', 'x, y, z')
  await station.deploy(old)
  expect(logged(station)).toEqual(['1 x', '2 y', '3 z'])
})

test('a replaced host that still answers is stopped, and gets the record', async () => {
  const { station, conf } = await deployed()
  edit(conf, 'a, b, c', 'a, b, d')
  await station.deploy(conf)
  expect(station.model.host('c').active).not.toContain('dledger-broker')
  expect(station.recordOn('c').revision).toBe(2)
})

test('the record shows a deploy as unfinished between its move and its second plan', async () => {
  const { station, conf } = await deployed()
  move(station, { a: 'x' })
  edit(conf, 'a, b, c', 'x, b, c')
  station.ports.beforeCall = (method) => {
    if (method === 'observe' && logged(station)[0] === '1 x') throw new Error('interrupted')
  }
  await expect(station.deploy(conf)).rejects.toThrow('interrupted')
  expect(station.recordOn('b').unfinished).toEqual({ deploy: true })
})

test('hosts without a record move only while one of them keeps its address', async () => {
  for (const moves of [
    { a: 'x', b: 'y' },
    { a: 'x', b: 'y', c: 'z' },
  ]) {
    const { station, conf } = await deployed()
    station.forgetRecords()
    rmSync(join(conf, 'applied.json'))
    move(station, moves)
    edit(conf, 'a, b, c', `x, y, ${moves.c ?? 'c'}`)
    const outcome = await station.deploy(conf).then(() => logged(station).join(), String)
    expect(outcome).toContain(moves.c ? 'x is configured as a, but no host has a record' : '1 x,2 y,3 c')
  }
})

test('an unmoved voter that the move needs is not downgraded', async () => {
  const { station, conf } = await deployed()
  move(station, { a: 'x' })
  station.powerOff('c')
  edit(conf, 'a, b, c', 'x, b, c')
  const agent = { ...station.ports.agent }
  station.ports.agent.observe = async (set, host) => ({
    ...(await agent.observe(set, host)),
    ...(host === 'b' && { version: '2.0.0' }),
  })
  await expect(station.deploy(conf, { withoutHost: ['c'] })).rejects.toThrow('b has version 2.0.0')
  expect(station.recordOn('b').revision).toBe(1)
})
