/** What the options of `deploy` permit, on hosts that hold a deployed group and accept every script. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { deploy } from '../../../src/ops/deploy/deploy.ts'
import { temporaryDirectory } from '../sites/two-sites.ts'
import { DeploymentModel, deploymentOf } from './deployment-model.ts'
import { FakePorts } from './fake-ports.ts'

const FILE =
  '{version: 1, cluster: c, security: open, hostSets: [{hosts: [a, b, c], groups: [{name: g0, layout: single}]}]}'
const deployed = new DeploymentModel()

beforeAll(() => deployed.deploy(deploymentOf('a, b, c')))

/** Host b needs a restart. `changed` lists the hosts that got an upload or a script that changes them. */
function setUp(version = '1.0.0') {
  const [directory, model, changed] = [temporaryDirectory(), deployed.copy(), [] as string[]]
  writeFileSync(join(directory, 'deployment.yaml'), FILE)
  model.host('b').pending.add('dledger-broker')
  const agent = {
    observe: (_set, name) => ({ ...structuredClone(model.host(name)), version: '1.0.0' }),
    run: ({ host }) => changed.push(host),
    upload: (host) => changed.push(`upload ${host}`),
  }
  const ports = new FakePorts(agent, model)
  ports.readRelease = () => ({ version, program: version })
  const run = (options = {}) => ports.finish(deploy({ directory, waitMs: 1_000, ...options }, ports))
  return { directory, model, ports, changed, run }
}

test('a dry run reports the numbered plan, and neither asks nor changes anything', async () => {
  const { directory, ports, changed, run } = setUp()
  expect(await run({ dryRun: true })).toMatchObject({
    version: '1.0.0',
    dryRun: true,
    steps: [
      { type: 'record', host: undefined, description: 'record g0 as founded in founded.json', changes: [] },
      { type: 'update', host: 'b', description: 'b: restart dledger-broker', changes: [] },
    ],
  })
  expect(ports.lines).toEqual([
    expect.stringMatching(/^Plan for cluster c \(g0: g0-\w+\), revision 1:$/),
    '1. record g0 as founded in founded.json',
    '2. b: restart dledger-broker',
  ])
  expect([changed, existsSync(join(directory, 'a'))]).toEqual([[], false])
})

test('without a terminal only --yes carries out a plan, which also updates the directory', async () => {
  const { directory, ports, changed, run } = setUp()
  Object.assign(ports.operator, { isInteractive: false })
  await expect(run()).rejects.toThrow('add --yes')
  await run({ yes: true })
  expect([changed, ports.lines.at(-1)]).toEqual([['upload b', 'b'], '[2/2] b: restart dledger-broker'])
  expect(readFileSync(join(directory, 'founded.json'), 'utf8')).toContain('"g0": "founded"')
  expect(existsSync(join(directory, 'a/member.yaml'))).toBe(true)
})

test('an empty plan needs no consent', async () => {
  const { directory, model, ports, run } = setUp()
  model.host('b').pending.clear()
  writeFileSync(join(directory, 'founded.json'), '{"g0": "founded"}')
  await run()
  expect(ports.lines).toEqual([])
})

test('consent does not cover a plan that has changed since the question', async () => {
  const { model, ports, changed, run } = setUp()
  ports.operator.confirm = async () => Boolean(model.host('c').pending.add('dledger-broker'))
  await expect(run()).rejects.toThrow('the hosts have changed since the plan was printed')
  expect(changed).toEqual([])
})

test('a downgrade needs its option, and uploads to all hosts before it restarts one', async () => {
  const { changed, run } = setUp('0.9.0')
  await expect(run({ yes: true })).rejects.toThrow('--allow-downgrade')
  await run({ yes: true, allowDowngrade: true })
  expect(changed).toEqual(['upload a', 'upload b', 'upload c', 'b', 'c', 'a'])
})

test.each([
  ['allowDowntime', (model) => (model.host('c').processes.get('g0').readyMs = Infinity)],
  ['allowDegraded', (model) => (model.host('c').processes.get('g0').config.logLevel = 'warn')],
])('a group with a fault is reported, and restarted only with %s', async (option, damage) => {
  const { model, ports, changed, run } = setUp()
  damage(model)
  await expect(run({ yes: true })).rejects.toThrow('b was not restarted')
  expect([ports.lines[0], changed]).toEqual([expect.stringMatching(/^warning: g0: member 3/), ['upload b']])
  await expect(run({ yes: true, [option]: true })).rejects.toThrow('the hosts match the file')
  expect(changed).toEqual(['upload b', 'upload b', 'b'])
})
