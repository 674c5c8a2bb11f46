/** Advice must not lead an operator to stop or drop a working cluster without saying so. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { supersededReason } from '../../../../src/dledger/membership/cluster-lineage.ts'
import { type Option, optionTexts } from '../../../../src/health/advice/next-step.ts'
import { adviceIn } from '../../../../src/health/advice/table.ts'
import { interruptedSwitch } from '../../../../src/health/findings/situations.ts'
import { observeGroups } from '../../../../src/ops/deploy/deployed-cluster.ts'
import { admittedPlan } from '../../../../src/ops/deploy/plan/admitted-plan.ts'
import { hostsOf, parseDeployment, withoutSite } from '../../../../src/ops/deployment/deployment.ts'
import { dataDirectoryOf } from '../../../../src/ops/deployment/host-set.ts'
import { AdvisedError, intentOf } from '../../../../src/ops/situation/admit.ts'
import { checkedPlan, DeploymentModel, deploymentOf } from '../deployment-model.ts'
import { deployed, directoryWith, edit, Workstation } from '../workstation.ts'

const DESIRED = {
  release: { version: '1.0.0', program: '1.0.0' },
  secrets: new Map(),
  absentHosts: [],
  allowsDowntime: false,
  allowsDowngrade: false,
}

async function errorOf(run: () => unknown): Promise<AdvisedError> {
  try {
    await run()
  } catch (error) {
    if (error instanceof AdvisedError) return error
    throw error
  }
  return expect.fail('the command was not refused')
}

function textOf(options: readonly Option[]): string {
  return optionTexts(options, { cli: 'dledger-cli' }).join('\n')
}

async function factsIn(model: DeploymentModel, deployment) {
  const hosts = new Map(hostsOf(deployment).map((name) => [name, model.host(name)]))
  return { hosts, groups: await observeGroups(model), founded: model.founded, replacedClusterIds: [] }
}

test('a failover back to a superseded site is marked as a loss', async () => {
  const [model, both] = [new DeploymentModel(), deploymentOf('east: [a, b, c], west: [x, y, z]')]
  await model.deploy(both)
  for (const host of model.hosts.values()) host.active.clear()
  for (const host of ['a', 'b', 'c']) {
    const identity = model.host(host).identities.get('g0')
    identity.fenced = supersededReason(`${identity.clusterId}.r5-0123abcd`, identity.clusterId)
  }
  const deployment = withoutSite(both, 'west')
  const facts = await factsIn(model, deployment)
  const { advice, message } = await errorOf(() => checkedPlan({ ...DESIRED, deployment }, facts, 'west'))
  expect(textOf(advice.options.filter(({ losesData }) => !losesData)), message).not.toContain('--to east')
})

test('a rejected ssh key is no reason to shut a cluster down', async () => {
  const { station, conf } = await deployed()
  for (const host of ['a', 'b', 'c']) station.ports.refusing.add(host)
  const { advice, message } = await errorOf(() => station.deploy(conf))
  expect(textOf(advice.options.filter(({ condition }) => !condition)), message).not.toContain('shut down')
})

test('a mistyped location of the backups is no reason to give up a healthy group', async () => {
  const { station, conf } = await deployed()
  station.ports.openBackups = () => ({ find: () => Promise.reject(new Error('/bakups does not exist')) })
  const { advice, message } = await errorOf(() => station.restore(conf))
  expect(textOf(advice.options), message).not.toContain('cluster remove')
})

test('an edit with which no member starts can be undone', async () => {
  const { station, conf } = await deployed()
  const run = station.model.run.bind(station.model)
  station.model.run = (step) => {
    run(step)
    for (const host of station.model.hosts.values()) host.active.delete('dledger-broker')
    throw new Error('dledger-broker has failed: no space left on device')
  }
  edit(conf, 'info', 'error')
  const { advice, message } = await errorOf(() => station.deploy(conf))
  expect(textOf(advice.options), message).toMatch(/fix the cause[^]*undo the edit/)
})

test('a guest whose cluster does not answer is not told that its new group has lost its data', async () => {
  const guest = deploymentOf('x, y, z', '', 'joins: ["o:1"],')
  const { message } = await errorOf(() => new DeploymentModel().plan(guest))
  expect(message).not.toMatch(/has run before|restore conf/)
})

test('the recorded cluster is not set aside for a namesake in the cluster that it joins', async () => {
  const [own, other] = [new DeploymentModel(), new DeploymentModel()]
  await own.deploy(deploymentOf('x, y, z'))
  await other.deploy(deploymentOf('a, b, c'))
  const both = {
    check: async () => [...(await other.check()), ...(await own.check())],
    list: (verdict) => (verdict.clusterId === own.groups.get('g0').clusterId ? own : other).list(verdict),
  }
  const deployment = deploymentOf('x, y, z', '', 'joins: ["a:8081"],')
  const facts = { ...(await factsIn(own, deployment)), groups: await observeGroups(both) }
  const { message } = await errorOf(() => checkedPlan({ ...DESIRED, deployment }, facts))
  expect(message).not.toContain('set-aside')
})

test('a stopped majority is not set aside for one host with other data', async () => {
  const [model, deployment] = [new DeploymentModel(), deploymentOf('a, b, c')]
  await model.deploy(deployment)
  for (const host of model.hosts.values()) host.active.clear()
  model.host('a').identities.get('g0').clusterId = 'stray'
  const { message } = await errorOf(() => model.plan(deployment))
  expect(message).not.toMatch(/set-aside[^"]*" on b, c/)
})

test('a change of addresses is refused if a group runs on none of its hosts in the file', async () => {
  const fileOf = (first: string, second: string) =>
    parseDeployment(
      `{version: 1, cluster: c, security: open, hostSets: [{hosts: [${first}], groups: [{name: g0, layout: single}]}, {hosts: [${second}], groups: [{name: g1, layout: single}]}]}`,
      'file',
    )
  const model = new DeploymentModel()
  await model.deploy(fileOf('a, b, c', 'x, y, z'))
  model.hosts.set('d', model.host('a'))
  const deployment = fileOf('d, b, c', 'u, v, w')
  const observation = {
    desired: { ...DESIRED, deployment },
    facts: await factsIn(model, deployment),
    moves: [{ host: 'd', former: 'a', hasBoth: true }],
    absences: {},
  }
  const recorded = (): string =>
    admittedPlan(intentOf('deploy', { directory: 'conf' }), observation).sets[1].groups[0].clusterId
  const outcome = await Promise.resolve()
    .then(recorded)
    .catch((error: unknown) => error)
  expect(outcome, `g1 is ${model.groups.get('g1').clusterId}`).toBeInstanceOf(AdvisedError)
})

test('a restore of one group refuses an odd link in the store of another', async () => {
  const [station, conf] = [new Workstation(), directoryWith()]
  const file = `{version: 1, cluster: c, security: open, settings: {log: {segmentBytes: 64MiB}}, hostSets: [{hosts: [a, b, c], groups: [{name: g0, layout: single}, {name: g1}]}]}`
  writeFileSync(join(conf, 'deployment.yaml'), file)
  await station.deploy(conf)
  expect(dataDirectoryOf(parseDeployment(file, 'file').sets[0], 'g0')).toBe('/var/lib/dledger')
  station.logDisks.set('a', { mount: '/mnt/log', target: '/mnt/log/my log' })
  const { advice } = await errorOf(() => station.restore(conf, { brokerGroup: 'g1' }))
  expect(advice.code).toBe('host-unfit')
})

test('the failover of all groups after an interrupted switch is marked as a loss', () => {
  expect(adviceIn(interruptedSwitch('east', 'west'))?.options[1]).toMatchObject({ losesData: true })
})

test('a changed layout can be undone', async () => {
  const { station, conf } = await deployed()
  edit(conf, ', layout: single', '')
  const { advice, message } = await errorOf(() => station.deploy(conf))
  expect(textOf(advice.options), message).toContain('undo the edit')
})

test('a site whose members were disabled for maintenance can be started', async () => {
  const [model, both] = [new DeploymentModel(), deploymentOf('east: [a, b, c], west: [x, y, z]')]
  await model.deploy(both)
  for (const { active, enabled } of model.hosts.values()) for (const units of [active, enabled]) units.clear()
  const deployment = withoutSite(both, 'west')
  const facts = await factsIn(model, deployment)
  const { message } = await errorOf(() => checkedPlan({ ...DESIRED, deployment }, facts, 'west'))
  expect(message).toContain('systemctl enable')
})
