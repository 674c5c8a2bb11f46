import { expect, test } from 'vitest'
import { deployedModel } from '../model-deployer.ts'

const ENFORCED = 'settings: {auth: {mode: enforce}}'

test('a weaker setting is marked once for all hosts, and needs its own answer', async () => {
  const deployer = (await deployedModel(ENFORCED)).write()
  deployer.answers = [true, false]
  await expect(deployer.deploy()).rejects.toThrow('the plan was not confirmed')
  expect(deployer.restarted).toEqual([])
  expect(deployer.lines.slice(-3)).toEqual([
    'warning: WEAKENS SECURITY: auth.mode of g0 on a, b and c goes from enforce to off: requests are no longer refused',
    'Carry out this plan?',
    'The plan weakens security. Is that intended?',
  ])

  deployer.isInteractive = false
  const { marks } = await deployer.deploy('1.0.0', { yes: true })
  expect(marks).toMatchObject([{ type: 'weakensSecurity', key: 'auth.mode', from: 'enforce', to: 'off' }])
  expect(deployer.restarted).toHaveLength(3)
})

test('a founding and a stricter setting get no mark and one question', async () => {
  const deployer = await deployedModel('settings: {retention: {hours: 1}}')
  expect(deployer.lines.filter((line) => line.endsWith('?'))).toHaveLength(1)
  expect((await deployer.write(ENFORCED).deploy()).marks).toEqual([])
  expect(deployer.lines.filter((line) => line.endsWith('?'))).toHaveLength(1)
})

test('a new host is compared with the other members of its group', async () => {
  const deployer = await deployedModel(ENFORCED)
  deployer.write(ENFORCED, { hosts: 'a, b, d', groupKeys: 'hostSettings: {d: {auth: null}}' })
  expect((await deployer.deploy('1.0.0', { dryRun: true })).marks).toMatchObject([
    { key: 'auth.mode', hosts: ['d'] },
  ])
})

test('an installed file that this version cannot read is marked as not compared', async () => {
  const deployer = await deployedModel()
  const { files } = deployer.model.host('b')
  files.set('/etc/dledger/member.yaml', `${files.get('/etc/dledger/member.yaml')}future: 1\n`)
  expect((await deployer.deploy('1.0.0', { dryRun: true })).marks).toMatchObject([
    { type: 'notCompared', group: 'g0', hosts: ['b'] },
  ])
})
