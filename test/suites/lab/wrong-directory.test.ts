/** Commands from a directory that does not describe the hosts. Groups of one voter keep the scenarios short. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { copyPackage } from '../integration/package/installed-package.ts'
import { Lab } from './lab.ts'
import { Workstation } from './workstation.ts'

const lab = new Lab(['prod', 'staging', 'east', 'west'])

beforeAll(async () => {
  await lab.open()
  await lab.install(['workstation'], copyPackage)
})

afterAll(() => lab.close())

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lab.logs())
})

test("the directory of one open cluster does not change another's host", async () => {
  const staging = new Workstation(lab, 'staging')
  for (const name of ['prod', 'staging'])
    await lab.run(
      'workstation',
      `dledger init --hosts ${name} --out ${name} --cluster-id ${name}-1 --insecure`,
    )
  await staging.edit((file) => file.set('settings', { retention: { hours: 1 } }))
  await new Workstation(lab, 'prod').deploy()
  await staging.deploy()

  await staging.edit((file) => file.setIn(['hostSets', 0, 'hosts'], ['prod']))
  const output = await staging.harmlessRefusal('dledger deploy staging --yes --allow-downtime', ['prod'])
  expect(output).toMatch(/prod belongs to .*prod-1.*staging-1/)
  await Promise.all(['prod', 'staging'].map((host) => lab.powerOff(host)))
})

test('a failover from an older copy includes the group that was added since', async () => {
  const [current, copy] = [new Workstation(lab, 'conf'), new Workstation(lab, 'copy')]
  await lab.run(
    'workstation',
    'dledger init --out conf --site a --hosts east --standby-site b --standby-hosts west',
  )
  // The disks are small.
  await current.edit((file) =>
    file.set('settings', { log: { segmentBytes: '64MiB', diskReserveBytes: '64MiB' } }),
  )
  await current.deploy()
  await current.run('cp -a conf copy')
  for (const host of ['east', 'west']) await lab.asRoot(host, 'mkdir /var/lib/dledger-groups')
  await current.edit((file) => file.addIn(['hostSets', 0, 'groups'], { name: 'broker-1' }))
  await current.deploy('--allow-downtime')
  await current.send('early')
  await current.run('dledger-cli site status --wait')

  await lab.powerOff('east')
  const output = await copy.run('dledger-cli site failover copy --to b --accept-data-loss 2>&1')
  expect(output).toContain('broker-1')
  await copy.send('late')
  for (const name of ['early', 'late']) await copy.expectServed(name)
})
