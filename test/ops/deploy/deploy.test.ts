/** The whole procedure, on a model that interprets the scripts for the hosts. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { deploy, type DeployResult } from '../../../src/ops/deploy/deploy.ts'
import { parseDeployment } from '../../../src/ops/deployment/deployment.ts'
import { temporaryDirectory } from '../sites/two-sites.ts'
import { DeploymentModel } from './deployment-model.ts'
import { FakePorts } from './fake-ports.ts'

const FILE =
  '{version: 1, cluster: c, security: open, hostSets: [{hosts: [a, b, c], groups: [{name: g0, layout: single}]}]}'
const [SET] = parseDeployment(FILE, 'file').sets

function factsText(host: ReturnType<DeploymentModel['host']>): string {
  const encoded = (text: string): string => Buffer.from(text).toString('base64')
  return [
    ...(host.program === '' ? [] : [`program ${host.program}`, 'version 1.0.0']),
    ...[...host.files].map(([path, text]) => `file ${path} ${encoded(text)}`),
    ...[...host.identities.values()]
      .map((one) => ({ ...one, members: one.members.map(({ id }) => id) }))
      .map((one) => `identity ${one.group} ${encoded(JSON.stringify(one))}`),
    ...['active', 'enabled', 'pending'].flatMap((state) =>
      [...host[state]].map((unit) => `${state} ${unit}`),
    ),
    'end facts',
  ].join('\n')
}

function stepOf(script: string): object {
  const all = (pattern: RegExp): string[] => Array.from(script.matchAll(pattern), ([, word]) => word)
  const [clusterId] = all(/member init .* --cluster-id (\S+)/g)
  if (clusterId !== undefined) return { type: 'found', group: 'g0', clusterId }
  return {
    type: 'update',
    files: Array.from(script.matchAll(/^echo (\S+) \| base64 -d >(\S+)\.new;/gm), ([, text, path]) => ({
      path,
      text: Buffer.from(text, 'base64').toString(),
    })),
    program: all(/^ln -sfn (\S+\/dledger) /gm)[0],
    restarts: all(/^systemctl start (\S+) /gm),
    enables: all(/^systemctl --quiet enable (\S+)$/gm),
  }
}

function setUp(): {
  model: DeploymentModel
  ports: FakePorts
  path: string
  run: () => Promise<DeployResult>
} {
  const directory = temporaryDirectory()
  const path = join(directory, 'deployment.yaml')
  writeFileSync(path, FILE)
  const model = new DeploymentModel()
  const ports = new FakePorts(async (host, script) => {
    if (script.includes('echo end facts')) return factsText(model.host(host))
    expect(ports.locked.size).toBe(3)
    model.run({ ...stepOf(script), set: SET, host })
    return ''
  }, model)
  const run = (): Promise<DeployResult> =>
    ports.finish(deploy({ directory, waitMs: 60_000 }, ports), (ms) => model.advance(ms))
  return { model, ports, path, run }
}

test('a deploy founds the group, a repeat changes nothing, and an edit reaches every member', async () => {
  const { model, ports, path, run } = setUp()
  expect((await run()).steps.filter(({ type }) => type === 'found')).toHaveLength(3)
  expect(ports.lines).toContain('Carry out this plan?')
  expect(await model.check()).toMatchObject([{ group: 'g0', verdict: 'healthy' }])
  expect(await run()).toEqual({ version: '1.0.0', steps: [], dryRun: false })

  writeFileSync(path, readFileSync(path, 'utf8').replace('open,', 'open, settings: {logLevel: error},'))
  await run()
  expect(SET.hosts.map((host) => model.host(host).processes.get('g0').config.logLevel)).toEqual(
    Array(3).fill('error'),
  )
  expect(model.faults).toEqual([])
  expect([ports.locked.size, ports.clock.timers]).toEqual([0, 0])
})

test('a plan that the operator declines changes no host', async () => {
  const { model, ports, run } = setUp()
  ports.answer = false
  await expect(run()).rejects.toThrow('the plan was not confirmed')
  expect(SET.hosts.map((host) => model.host(host).files.size)).toEqual([0, 0, 0])
  expect(ports.locked.size).toBe(0)
})
