/**
 * The planner and the executor on a model of the hosts. In that model, a member with `logLevel: debug` never answers, and
 * one with `logLevel: warn` reports a problem.
 */
import { expect, test, vi } from 'vitest'
import { DeploymentModel, deploymentOf } from '../deployment-model.ts'
import { refusalOf } from '../../refusal.ts'

vi.setConfig({ testTimeout: 120_000 })
/** With 1, a run is interrupted after every action. */
const STRIDE = Number(process.env['DEPLOY_STRIDE'] ?? 11)
const ONE = deploymentOf('a, b, c')
const TWO = deploymentOf('a, b, c', '{name: g1}')

async function deployed(deployment = ONE): Promise<DeploymentModel> {
  const model = new DeploymentModel()
  await model.deploy(deployment)
  return model
}

function emptyDisk(model: DeploymentModel, host: string): void {
  model.host(host).identities.delete('g0')
  model.host(host).active.delete('dledger-broker')
}

test.each([
  ['a founding', undefined, ONE, () => {}],
  [
    'an upgrade with MQTT and a second group',
    ONE,
    deploymentOf('a, b, c', '{name: g1}', 'mqtt: true,'),
    () => {},
  ],
  ['the replacement of a lost host', ONE, deploymentOf('d, b, c'), (model) => model.hosts.delete('a')],
  ['the replacement of a running host', ONE, deploymentOf('a, b, d'), () => {}],
  ["the replacement of one group's disk", TWO, TWO, (model) => emptyDisk(model, 'b')],
])('%s can be interrupted and repeated', async (_, from, to, damage) => {
  const start = from ? await deployed(from) : new DeploymentModel()
  damage(start)
  const cuts: DeploymentModel[] = []
  start.beforeAction = () => cuts.push(start.copy())
  await start.deploy(to, '2.0.0')
  expect(start.faults).toEqual([])
  for (let actions = STRIDE - 1; actions < cuts.length; actions += STRIDE) {
    const model = cuts[actions]
    await model.deploy(to, '2.0.0')
    expect(model.faults, `after ${actions} actions`).toEqual([])
    expect((await model.plan(to, '2.0.0')).steps).toEqual([])
    const [{ hosts, groups }] = to.sets
    for (const { name, ports } of groups) {
      expect(new Set(model.groups.get(name).members.map(({ host }) => host))).toEqual(new Set(hosts))
      for (const host of hosts) {
        const { program, config } = model.host(host).processes.get(name)
        expect([program, config.mqtt?.listen]).toEqual(['2.0.0', ports.mqtt && `${host}:${ports.mqtt}`])
      }
    }
    expect(model.joined.has('g1')).toBe(groups.length > 1)
    for (const [name, { active }] of model.hosts)
      expect(active.has('dledger-broker')).toBe(hosts.includes(name))
  }
})

test('a change that breaks a member reaches no second one, and undoing it repairs that member', async () => {
  const model = await deployed()
  const broken = deploymentOf('a, b, c', '', 'settings: {logLevel: debug},')
  await expect(model.deploy(broken)).rejects.toThrow('did not recover from the restart of b')
  await expect(model.deploy(broken)).rejects.toThrow('c was not restarted')
  await model.deploy(ONE)
  expect(model.faults).toEqual([])
})

test('a change that degrades a member spreads only on request, and its remedy reaches all', async () => {
  const model = await deployed()
  const degrading = deploymentOf('a, b, c', '', 'settings: {logLevel: warn},')
  await expect(model.deploy(degrading)).rejects.toThrow('did not recover from the restart of b')
  await expect(model.deploy(degrading)).rejects.toThrow(/c was not restarted.*--allow-degraded/s)
  await model.copy().deploy(ONE, '2.0.0')
  model.allowsDegraded = true
  await expect(model.deploy(degrading)).rejects.toThrow('the hosts match the file')
  model.allowsDegraded = false
  await model.deploy(ONE)
  expect(model.faults).toEqual([])
})

test('a further group is not put beside the data disk', async () => {
  const model = await deployed()
  model.host('b').lacksGroupsDisk = true
  expect((await model.plan(ONE)).steps).toEqual([])
  await expect(model.plan(TWO)).rejects.toThrow(/needs a disk at \/var\/lib\/dledger-groups/)
})

test('a member that has returned since the planning is not stopped while another is down', async () => {
  const model = await deployed()
  model.host('b').active.delete('dledger-broker')
  model.onUpload = () => {
    model.host('b').active.add('dledger-broker')
    model.host('c').active.delete('dledger-broker')
  }
  await model.deploy(ONE, '2.0.0').catch(() => {})
  expect(model.faults).toEqual([])
})

test('a member is not stopped until the others have caught up', async () => {
  const model = await deployed()
  model.lagging.add(2).add(3)
  await expect(model.deploy(ONE, '2.0.0')).rejects.toThrow('was not restarted')
  expect([...model.hosts.values()].map(({ program }) => program)).toEqual(['1.0.0', '1.0.0', '1.0.0'])
  model.lagging.clear()
  await model.deploy(ONE, '2.0.0')
})

test('lost data never leads to a second founding', async () => {
  const model = await deployed()
  expect(await refusalOf(model.plan(deploymentOf('x, y, z')))).toMatchObject({
    code: 'no-member-kept',
    options: [[{ type: 'edit', remove: ['x', 'y', 'z'], add: ['a', 'b', 'c'] }, { type: 'repeat' }]],
  })
  const bare = model.copy()
  bare.hosts.clear()
  await expect(bare.plan(ONE)).rejects.toThrow('dledger restore')
  model.founded.clear()
  emptyDisk(model, 'a')
  for (const host of ['b', 'c']) {
    emptyDisk(model, host)
    await expect(model.plan(ONE)).rejects.toThrow('dledger restore')
  }
})

test('a group grows to five hosts, and a stopped cluster starts', async () => {
  const model = await deployed()
  for (const host of model.hosts.values()) host.active.clear()
  await model.deploy(ONE)
  await model.deploy(deploymentOf('a, b, c, d, e'))
  expect(model.groups.get('g0').members.map(({ id }) => id)).toEqual([1, 2, 3, 4, 5])
  await expect(model.plan(ONE)).rejects.toThrow('member remove 4')
})

test('a downgrade, a dropped group, a changed address and a renamed machine are refused', async () => {
  const model = await deployed(TWO)
  await expect(model.plan(TWO, '0.10.0')).rejects.toThrow('--allow-downgrade')
  await expect(model.plan(ONE)).rejects.toThrow('a runs dledger-broker@g1')
  await expect(model.plan(deploymentOf('a, b, c', '{name: g1, ports: {peer: 2000}}'))).rejects.toThrow(
    'peer address',
  )
  model.hosts.set('alias', model.host('c'))
  await expect(model.plan(deploymentOf('a, b, alias', '{name: g1}'))).rejects.toThrow('client address')
})

test('refused credentials end a run at once, during the steps and before them', async () => {
  const model = await deployed()
  const members = [{ endpoint: 'a:8081', error: 'wrong signature', denied: 'credentials' }]
  const check = vi.fn(async () => [{ group: '', members, findings: [] }])
  model.onUpload = () => Object.assign(model, { check })
  await expect(model.deploy(ONE, '2.0.0')).rejects.toThrow('a:8081 refuses the credentials')
  expect(check).toHaveBeenCalledOnce()
  await expect(model.plan(ONE)).rejects.toThrow('a:8081 refuses the credentials')
})
