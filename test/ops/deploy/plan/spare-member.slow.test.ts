import { expect, test } from 'vitest'
import { deployedModel, ModelDeployer } from '../model-deployer.ts'

/** The disks of the model have 50 GB free. */
const TOO_LARGE = '{log: {diskReserveBytes: 100000000000}}'

async function withBrokenB(deployer: ModelDeployer, hosts?: string): Promise<ModelDeployer> {
  await expect(deployer.write(`settings: ${TOO_LARGE}`, { hosts }).deploy()).rejects.toThrow(
    'did not recover from the restart of b',
  )
  return deployer
}

test('undoing an edit restarts the member that lacks its disk reserve', async () => {
  const deployer = await withBrokenB(await deployedModel())
  await deployer.write().deploy()
  expect(deployer.restarted).toEqual(['b'])
  expect(deployer.model.faults).toEqual([])
})

test('a remedy for all hosts reaches the broken member first, wherever the file lists it', async () => {
  const deployer = await withBrokenB(await deployedModel())
  deployer.model.groups.get('g0').leaderId = 3
  await deployer.write('settings: {log: {diskReserveBytes: 1000}}').deploy()
  expect(deployer.restarted).toEqual(['b', 'a', 'c'])
  expect(deployer.model.faults).toEqual([])
})

test('a broken leader hands over before its restart', async () => {
  const deployer = await withBrokenB(await deployedModel())
  const group = deployer.model.groups.get('g0')
  group.leaderId = 2
  const leaders = new Set<number>()
  deployer.model.beforeAction = () => void leaders.add(group.leaderId)
  await deployer.write().deploy()
  expect([...leaders]).toEqual([1])
})

test('a broken member of five is restarted while another one lags', async () => {
  const hosts = 'a, b, c, d, e'
  const deployer = new ModelDeployer().write('', { hosts })
  await deployer.deploy()
  await withBrokenB(deployer, hosts)
  deployer.model.lagging.add(5)
  await expect(deployer.write('', { hosts }).deploy()).rejects.toThrow('the hosts match the file')
  expect(deployer.restarted).toEqual(['b'])
})

test('a broken member keeps running while the others cannot serve without it', async () => {
  const deployer = await withBrokenB(await deployedModel())
  deployer.model.lagging.add(3)
  await expect(deployer.write().deploy()).rejects.toThrow('b was not restarted')
  expect(deployer.restarted).toEqual([])
})
