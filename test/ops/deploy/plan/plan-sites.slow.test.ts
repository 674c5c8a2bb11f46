/** The planner and the executor with a standby site, on a model of the hosts. */
import { readFileSync } from 'node:fs'
import { beforeAll, expect, test, vi } from 'vitest'
import { parseDeployment, withoutSite } from '../../../../src/ops/deployment/deployment.ts'
import { DeploymentModel, deploymentOf } from '../deployment-model.ts'

vi.setConfig({ testTimeout: 120_000 })
/** With 1, a run is interrupted after every action. */
const STRIDE = Number(process.env['DEPLOY_STRIDE'] ?? 29)
const SITES = 'east: [a, b, c], west: [x, y, z]'
const BOTH = deploymentOf(SITES)
const founded = new DeploymentModel()

beforeAll(() => founded.deploy(BOTH))

/** The hosts of a group, with its voters in upper case. */
function rolesOf(model: DeploymentModel, group = 'g0'): string {
  const { members } = model.groups.get(group)
  return members
    .map(({ host, role }) => (role === 'voter' ? host.toUpperCase() : host))
    .sort()
    .join('')
}

function switched(): DeploymentModel {
  const model = founded.copy()
  model.switchTo('west')
  return model
}

async function earlierRelease(): Promise<DeploymentModel> {
  const model = new DeploymentModel()
  await model.deploy(deploymentOf('a, b, c'), '0.2.0')
  return model
}

function emptiedDisks(): DeploymentModel {
  const model = switched()
  for (const host of ['a', 'y']) model.hosts.delete(host)
  return model
}

test.each([
  ['a founding', () => new DeploymentModel(), BOTH, 'ABCxyz'],
  [
    'an upgrade that adds a site, listed first',
    earlierRelease,
    deploymentOf('west: [x], east: [a, b, c]'),
    'ABCx',
  ],
  ['a new group after a switch', switched, deploymentOf(SITES, '{name: g1}'), 'XYZabc'],
  [
    'the replacement of a host at each site',
    switched,
    deploymentOf('east: [d, b, c], west: [w, y, z]'),
    'WYZbcd',
  ],
  ['the replacement of a disk at each site', emptiedDisks, BOTH, 'XYZabc'],
  ['the removal of the standby site', switched, deploymentOf('x, y, z'), 'XYZ'],
  ['a move of the standby site', switched, deploymentOf('north: [n], west: [x, y, z]'), 'XYZn'],
])('%s can be interrupted and repeated', async (_, create, to, roles) => {
  const start = await create()
  const cuts: DeploymentModel[] = []
  let actions = 0
  start.beforeAction = () => ++actions % STRIDE === 0 && cuts.push(start.copy())
  await start.deploy(to)
  for (const model of [start, ...cuts]) {
    if (model !== start) await model.deploy(to)
    expect(model.faults).toEqual([])
    expect((await model.plan(to)).steps).toEqual([])
    for (const { name } of to.sets[0].groups) expect(rolesOf(model, name)).toBe(roles)
    for (const [name, { active }] of model.hosts)
      expect(active.has('dledger-broker')).toBe(to.sets[0].hosts.includes(name))
  }
})

test('a file of version 1 with sites keeps its meaning', () => {
  expect(parseDeployment(readFileSync('test/formats/deployment-1-sites.yaml', 'utf8'), 'file')).toMatchObject(
    {
      backupHosts: ['a', 'x'],
      sets: [{ hosts: ['a', 'b', 'c', 'x'], sites: [{ name: 'east' }, { name: 'west', hosts: ['x'] }] }],
    },
  )
})

test('a switch leaves nothing to change, and the active site cannot be removed or divided', async () => {
  const model = switched()
  expect((await model.plan(BOTH)).steps).toEqual([])
  for (const hosts of ['a, b, c', 'east: [a, b, c]'])
    await expect(model.plan(deploymentOf(hosts))).rejects.toThrow('lacks the active site')
  await expect(model.plan(deploymentOf('east: [a, b, x], west: [c, y, z]'))).rejects.toThrow('voters at both')
})

test('a site that becomes active during its removal keeps running', async () => {
  const model = founded.copy()
  model.beforeAction = () => model.switchTo('west')
  await expect(model.deploy(deploymentOf('a, b, c'))).rejects.toThrow('the active site has changed')
  expect(model.host('x').active).toContain('dledger-broker')
})

test('after a failover, the old site is left alone, and a member that was absent gets its vote', async () => {
  const model = switched()
  const group = model.groups.get('g0')
  group.clusterId += '.r1-0123abcd'
  for (const host of 'xyz') model.host(host).identities.get('g0').clusterId = group.clusterId
  for (const host of 'abc') model.host(host).active.clear()
  await expect(model.plan(BOTH)).rejects.toThrow(/site return.*--without-site east/s)
  const west = withoutSite(BOTH, 'east')
  expect((await model.plan(west)).steps).toEqual([])
  Object.assign(group.members.at(-1), { role: 'learner', standby: true })
  await model.deploy(west, '2.0.0')
  expect([rolesOf(model), model.host('a').program, model.host('x').program]).toEqual([
    'XYZabc',
    '1.0.0',
    '2.0.0',
  ])
})

test('a change that breaks a standby reaches no second member', async () => {
  const model = switched()
  const broken = deploymentOf(SITES, '', 'settings: {logLevel: debug},')
  await expect(model.deploy(broken)).rejects.toThrow('did not recover from the restart of a')
  await expect(model.deploy(broken)).rejects.toThrow('b was not restarted')
  await model.deploy(BOTH)
})

test.each([
  [SITES, 'backupHost: a,', 'one host of each site'],
  ['east: [a], west: [a]', '', 'a is listed twice'],
  ['east: [a], west: [b], north: [c]', '', 'at most two sites'],
  ['2: [a], 1: [b]', '', 'not a site name'],
])('the sites %s %s are refused', (hosts, keys, reason) => {
  expect(() => deploymentOf(hosts, '', keys)).toThrow(reason)
})

test("the manual's five voters on three sites are founded", async () => {
  const page = readFileSync(new URL('../../../../docs/operating/second-site.md', import.meta.url), 'utf8')
  const example = /```yaml\n([^`]*priorities[^`]*)/.exec(page)?.[1]
  const model = new DeploymentModel()
  await model.deploy(parseDeployment(`version: 1\ncluster: c\nsecurity: open\n${example}`, 'page'))
  expect(rolesOf(model, 'broker-0')).toBe('EAST1EAST2NORTH1WEST1WEST2')
})
