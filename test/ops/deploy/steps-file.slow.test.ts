/** The README of a deployment directory, from `init` through deploys on a model of the hosts. */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseDeployment } from '../../../src/ops/deployment/deployment.ts'
import { hostSetFiles, writeFiles } from '../../../src/ops/deployment/output-directory.ts'
import { remainingSteps } from '../../../src/ops/deployment/remaining-steps.ts'
import { directoryWith, edit, Workstation } from './workstation.ts'

async function founded() {
  const [station, conf] = [new Workstation(), directoryWith('vm1, vm2, vm3')]
  edit(conf, 'layout: single', 'layout: single, classicName: mq.example.com')
  const [file, path] = [join(conf, 'deployment.yaml'), join(conf, 'README')]
  const yaml = readFileSync(file, 'utf8')
  const [set] = parseDeployment(yaml, file).sets
  rmSync(file)
  const files = await hostSetFiles(set, undefined, remainingSteps(set, conf, 'dledger-cli', 'dledger'))
  writeFiles(conf, [...files, { name: 'deployment.yaml', text: yaml, access: 'public' }])
  const original = readFileSync(path, 'utf8')
  await station.deploy(conf)
  const retired = (): string[] =>
    readdirSync(join(conf, 'RETIRED'))
      .filter((name) => name.startsWith('README'))
      .map((name) => readFileSync(join(conf, 'RETIRED', name), 'utf8'))
  return { station, conf, path, original, retired, text: () => readFileSync(path, 'utf8') }
}

test('the README is untouched while the hosts stay the same, and by a dry run', async () => {
  const { station, conf, original, text } = await founded()
  edit(conf, 'info', 'error')
  await station.deploy(conf)
  edit(conf, 'vm1', 'vm4')
  await station.deploy(conf, { dryRun: true })
  expect(text()).toBe(original)
})

test('the README follows a replacement, and its former text is kept once', async () => {
  const { station, conf, original, retired, text } = await founded()
  edit(conf, 'vm1', 'vm4')
  await station.deploy(conf)
  expect(text()).not.toContain('vm1')
  expect(text()).toContain('setEndpoints("vm4:8081;vm2:8081;vm3:8081")')
  expect(text(), 'a DNS record has the id of the member').toMatch(/^ns4\.\S+ IN A ADDRESS-OF-vm4$/m)
  expect(text(), 'a running group is not founded again').not.toContain('member init')
  await station.deploy(conf)
  expect(retired()).toEqual([original])
})

test('the README names the hosts of an added host set', async () => {
  const { station, conf, text } = await founded()
  edit(conf, '}]}]', '}]}, {hosts: [vm4, vm5, vm6], groups: [{name: g1}]}]')
  await station.deploy(conf)
  expect(text()).toMatch(/vm1, vm2, vm3.*vm4, vm5, vm6/s)
})

test('a README that has missed a replacement is corrected, and a deleted one stays deleted', async () => {
  const { station, conf, path, original, text } = await founded()
  rmSync(path)
  edit(conf, 'vm1', 'vm4')
  await station.deploy(conf)
  expect(existsSync(path)).toBe(false)
  writeFileSync(path, original)
  await station.deploy(conf)
  expect(text()).not.toContain('vm1')
})

test('the README names the port of the name servers only while the hosts run them', async () => {
  const { station, conf, text } = await founded()
  edit(conf, 'vm1', 'vm4')
  await station.deploy(conf)
  expect(text()).toContain('TCP ports 8081, 40911, 9876 from')
  edit(conf, 'hostSets:', 'nameServers: []\nhostSets:')
  await station.deploy(conf)
  expect(text()).toContain('TCP ports 8081, 40911 from')
})
