/** An operator's mistakes and the ways back from them, on one group of hosts that run systemd. The tests build on each other. */
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import { releaseBuild } from '../../../jepsen-like/builds/build.ts'
import { copyPackage } from '../integration/package/installed-package.ts'
import { Lab, SERVERS } from './lab.ts'
import { Workstation } from './workstation.ts'

/** The last release that kept no record on the hosts. */
const RELEASE = '5635660f1aeea828444b446138d22a584eae96ef'
const WAIT = { timeout: 180_000, interval: 500 }
const HEALTHY = 'dledger-cli status --wait healthy --timeout 3m'
const DEPLOY = 'dledger deploy conf --yes'
const RESTORE = 'dledger restore conf --from backups --yes'
const DATA = '/var/lib/dledger'
/** The disks are small. */
const LOG = { segmentBytes: '64MiB', diskReserveBytes: '64MiB' }

const lab = new Lab([...SERVERS, 'vm4', 'vm5'])
const operator = new Workstation(lab, 'conf')

async function reboot(hosts: readonly string[], state: 'online' | 'unmounted' = 'online'): Promise<void> {
  await Promise.all(hosts.map((host) => lab.powerOff(host)))
  await Promise.all(hosts.map((host) => lab.boot(host, state)))
}

/** Sends a batch whose topic the backup has, but not its messages. */
async function sendAfterBackup(name: string): Promise<void> {
  await operator.run(`dledger-cli topic create ${name}\nrm -rf backups\ndledger-cli snapshot backup backups`)
  await operator.send(name)
}

/** The copy that a command has reported for `host`. */
function copyOn(host: string, output: string): string {
  const pattern = new RegExp(`^${host}: the former data of broker-0 is in (\\S+)`, 'm')
  return pattern.exec(output)?.[1] ?? expect.fail(`${host} has set nothing aside:\n${output}`)
}

/** Sends the messages of the copy on `host` that the cluster lacks, and deletes the copy, as `status` advises. Resolves with the export's summary. */
async function resend(host: string, copy: string): Promise<string> {
  const lines = (await operator.run('dledger-cli status')).split('\n')
  const at = lines.findIndex((line) => line.includes(`data export ${copy} `) && line.includes(`-e ${host}:`))
  const commands = lines.slice(at, at + 3).map((line) => line.slice(line.indexOf('dledger-cli')))
  return lab.asRoot(host, `cd "$(mktemp -d)"\n${commands.join('\n')} --yes`)
}

beforeAll(async () => {
  await lab.open()
  await lab.install(['workstation'], () => copyPackage(releaseBuild(RELEASE)))
  await lab.run('workstation', 'dledger init --hosts vm1,vm2,vm3 --out conf')
  await operator.edit((file) =>
    file.set('settings', { log: LOG, auth: { auditFile: '/var/log/dledger/audit.log' } }),
  )
  await operator.deploy()
  await operator.send('early')
  await lab.install(['workstation'], copyPackage)
})

afterAll(() => lab.close())

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lab.logs())
})

test('the directory and the stopped hosts of an earlier release are adopted by a plain deploy', async () => {
  for (const host of SERVERS) await lab.asRoot(host, 'systemctl stop dledger-broker dledger-namesrv')
  const { clusterId } = JSON.parse(await lab.asRoot('vm1', `cat ${DATA}/identity.json`))
  expect(await operator.deploy()).toContain(`(broker-0: ${clusterId}), revision 1`)
  for (const host of SERVERS) {
    const record = JSON.parse(await lab.asRoot(host, 'cat /etc/dledger/applied.json'))
    expect(record).toMatchObject({ revision: 1, mounts: { [host]: { [DATA]: DATA } } })
  }
  await operator.expectServed('early')
  await operator.expectSettled()
})

test('a section that has lost its only line leaves access control on', async () => {
  await operator.run("sed -i 's/auditFile:/# &/' conf/deployment.yaml")
  expect(await operator.deploy()).toContain('auditFile')
  for (const host of SERVERS) {
    const anonymous = `env -u DLEDGER_PROFILE dledger-cli produce early x -e ${host}:8081 --ca conf/vm1/ca.crt`
    expect(await operator.refusal(anonymous)).toMatch(/credentials/)
  }
})

test('an edit that stops the first member from replicating is undone without a flag', async () => {
  await operator.run('cp conf/deployment.yaml good.yaml')
  await operator.edit((file) => file.setIn(['settings', 'log', 'diskReserveBytes'], '100GiB'))
  expect(await operator.refusal(`${DEPLOY} --wait 15`)).toContain('undo the edit')
  await operator.send('meanwhile')
  await operator.run('cp good.yaml conf/deployment.yaml')
  await operator.deploy()
  await operator.expectServed('meanwhile')
})

test('a member does not start without its disk, and deploy founds none on the root file system', async () => {
  await reboot(['vm3'], 'unmounted')
  await expect(lab.asRoot('vm3', 'systemctl start dledger-broker')).rejects.toThrow('Assertion failed')
  expect(await operator.harmlessRefusal(DEPLOY, SERVERS)).toContain(`vm3: ${DATA} is not mounted`)
  expect(await lab.asRoot('vm3', `ls -A ${DATA}`)).toBe('')
  await reboot(['vm3'])
  await operator.run(HEALTHY)
})

test('a deploy leaves out a host that is off, and the next one updates it', async () => {
  await lab.powerOff('vm3')
  await operator.edit((file) => file.setIn(['settings', 'logLevel'], 'warn'))
  expect(await operator.refusal(DEPLOY)).toContain('--without-host vm3')
  expect(await operator.refusal(`${DEPLOY} --without-host vm3`)).toContain('--allow-downtime')
  await operator.deploy('--without-host vm3 --allow-downtime')
  await operator.send('without')
  await lab.boot('vm3')
  await operator.run(HEALTHY)
  expect(await operator.deploy()).not.toMatch(/vm[12]: /)
  for (const host of SERVERS) await lab.asRoot(host, "grep 'logLevel: warn' /etc/dledger/member.yaml")
  await operator.expectServed('without')
})

test('a restore to the wrong time is undone from the data that it set aside', async () => {
  await sendAfterBackup('dropped')
  const copy = copyOn('vm1', await operator.run(RESTORE))
  await operator.send('since')
  expect(await operator.run('dledger-cli status')).toContain(`data export ${copy}`)
  expect(await resend('vm1', copy)).toContain('Wrote 20 messages')
  for (const name of ['early', 'dropped', 'since']) await operator.expectServed(name)
})

test('a restore leaves out a host that is off, and deploy sets its data aside when it returns', async () => {
  await sendAfterBackup('missed')
  await lab.powerOff('vm3')
  expect(await operator.refusal(RESTORE)).toContain('--without-host vm3')
  await operator.run(`${RESTORE} --without-host vm3`)
  await operator.send('restored')
  await lab.boot('vm3')
  await vi.waitFor(() => lab.asRoot('vm3', 'systemctl is-active dledger-broker'), WAIT)
  const copy = copyOn('vm3', await operator.deploy())
  await operator.expectSettled()
  expect(await resend('vm3', copy)).toContain('Wrote 20 messages')
  for (const name of ['missed', 'restored']) await operator.expectServed(name)
})

test('a restore that was begun while the disks were not mounted deletes nothing when it is repeated', async () => {
  await sendAfterBackup('mounted')
  await reboot(SERVERS, 'unmounted')
  expect(await operator.harmlessRefusal(RESTORE, SERVERS)).toContain('--allow-new-mount')
  await operator.interrupt(`${RESTORE} --allow-new-mount`, 'Stopping')
  await reboot(SERVERS)
  await operator.run(HEALTHY)
  await operator.expectServed('mounted')

  const { clusterId } = JSON.parse(await lab.asRoot('vm1', `cat ${DATA}/identity.json`))
  const output = await operator.run(RESTORE)
  expect(output).toContain(`(broker-0: ${clusterId})`)
  expect(output).not.toContain('has no data')
  expect(await resend('vm2', copyOn('vm2', output))).toContain('Wrote 20 messages')
  await operator.expectServed('mounted')
  await operator.deploy()
  for (const host of SERVERS)
    expect(await lab.asRoot(host, 'systemctl cat dledger-broker')).toContain(`AssertPathIsMountPoint=${DATA}`)
})

test('a restore that another copy of the directory has finished deletes nothing when it is repeated', async () => {
  await operator.run('cp -a conf copy')
  for (const host of SERVERS)
    await lab.asRoot(host, `systemctl stop dledger-broker\nfind ${DATA} -mindepth 1 -delete`)
  await operator.interrupt(RESTORE, 'Stopping')
  await operator.run(RESTORE.replace('conf', 'copy'))
  await operator.send('mounted')
  await operator.expectSettled()

  const output = await operator.run(RESTORE)
  expect(output).not.toContain('has no data')
  expect(await resend('vm3', copyOn('vm3', output))).toContain('Wrote 20 messages')
  await operator.expectServed('mounted')
})

test('a copy from before two hosts were replaced can neither deploy nor restore', async () => {
  await operator.run('cp -a conf stale')
  await operator.edit((file) => file.setIn(['hostSets', 0, 'hosts'], ['vm1', 'vm4', 'vm5']))
  await operator.deploy()
  const hosts = [...SERVERS, 'vm4', 'vm5']
  for (const command of [DEPLOY, RESTORE]) {
    const output = await operator.harmlessRefusal(command.replace('conf', 'stale'), hosts)
    expect(output).toContain('dledger pull stale')
    expect(output).toContain('vm4')
  }
  await operator.expectServed('early')
  await operator.expectSettled()
})
