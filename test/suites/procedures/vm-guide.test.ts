/** Follows docs/operating/vm-guide.md from the installed package. The commands come from the page and from `init`. */
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { noNamespaces } from '../../../jepsen-like/cluster/namespaces.ts'
import { copyPackage } from '../integration/package/installed-package.ts'
import { Machines, WORKSTATION } from '../integration/machines/machines.ts'
import { blocksUnder } from '../integration/machines/manual.ts'

const GUIDE = 'docs/operating/vm-guide.md'
const START = '2. Generate the files and start the group'
const VMS = ['vm1', 'vm2', 'vm3']
const WAIT = { timeout: 120_000, interval: 1_000 }
const TEST_MS_MAX = 600_000

const why = noNamespaces()
if (why !== '') console.warn(`the test of the VM guide is left out: ${why}`)

interface Members {
  readonly leaderId: number
  readonly members: readonly { readonly id: number }[]
}

test.runIf(why === '')(
  'the guide gives a group that loses nothing in a partition, a disk replacement and a rolling restart',
  async () => {
    const installed = await copyPackage()
    onTestFinished(() => installed.remove())
    const machines = new Machines()
    await machines.boot(installed, VMS)
    await startGroup(machines)

    const [environment = '', firstMessage = '', doctor = ''] = blocksUnder(GUIDE, '3. Check the group')
    const run = (script: string): Promise<string> => machines.run(WORKSTATION, environment + script)
    expect(await run(firstMessage)).toContain('first message')
    // The verdict depends on the disk and the load of this machine, so only the configuration's finding is checked.
    expect(await run(`${doctor.trim()} || [ $? = 1 ]`)).toContain('member 1 of broker-0')
    await refuseOutsiders(machines, run)
    await reload(machines, run)

    const [command = ''] = blocksUnder(GUIDE, '4. Test it under faults')
    const verify = machines.start(WORKSTATION, `${environment}exec ${command.trim()} --max-outage 1h --json`)
    await vi.waitFor(() => expect(verify.output()).toContain('Inject faults now'), WAIT)
    await partitionLeader(run)
    await replaceDisk(machines, run)
    await restartEach(machines, run)

    expect(verify.process.exitCode).toBeNull()
    verify.process.kill('SIGINT')
    const report = JSON.parse(await verify.done) as { readonly acknowledged: number }
    expect(report).toMatchObject({ verdict: 'pass', lost: 0, reordered: 0 })
    expect(report.acknowledged).toBeGreaterThan(0)
    // The replaced member, whose disk was empty, serves what was written before and during the partition.
    await vi.waitFor(() => run('dledger-cli member transfer 4'), WAIT)
    const stored = await run('dledger-cli consume orders --group audit -n 2 -e vm3:8081')
    expect(stored).toContain('first message')
    expect(stored).toContain('during the partition')
  },
  TEST_MS_MAX,
)

type Run = (script: string) => Promise<string>

async function startGroup(machines: Machines): Promise<void> {
  const printed = await machines.run(WORKSTATION, blocksUnder(GUIDE, START).join(''))
  expect(printed).toContain('dledger deploy conf')
  await refuseForeignDirectory(machines)
  const readme = await machines.run(WORKSTATION, 'cat conf/README')
  const commands = readme.split('\n').filter((line) => line.startsWith('    '))
  await machines.run(WORKSTATION, commands.join('\n'))
}

/** The install script does not take over a directory that holds other files, and then changes nothing. */
async function refuseForeignDirectory(machines: Machines): Promise<void> {
  const data = machines.path('vm1', 'var-lib/dledger')
  mkdirSync(`${data}/photos`, { recursive: true })
  const install = machines.run(WORKSTATION, 'scp -r conf/vm1 vm1:trial\nssh vm1 sudo sh trial/install.sh')
  await expect(install).rejects.toThrow('/var/lib/dledger is not empty')
  expect(existsSync(machines.path('vm1', 'etc/dledger'))).toBe(false)
  rmSync(data, { recursive: true })
}

/** Each missing setting ends a command with its cause and its remedy. */
async function refuseOutsiders(machines: Machines, run: Run): Promise<void> {
  const bare = (command: string): Promise<string> =>
    machines.run(WORKSTATION, `${command} -e vm1:8081,vm2:8081`)
  await expect(bare('dledger-cli topic list')).rejects.toThrow('The server requires TLS')
  await expect(bare('dledger-cli status --tls')).rejects.toThrow('certificate is not trusted')
  await expect(bare('dledger-cli produce orders x --ca conf/ca.crt')).rejects.toThrow('requires credentials')
  const wrong =
    'DLEDGER_ACCESS_KEY=admin DLEDGER_SECRET_KEY=wrong dledger-cli snapshot save backup -e vm1:8081'
  await expect(run(wrong)).rejects.toThrow('were refused')
  await vi.waitFor(
    async () => expect(await run('dledger-cli topic list -n vm2:9876')).toContain('orders'),
    WAIT,
  )
}

async function reload(machines: Machines, run: Run): Promise<void> {
  for (const unit of ['dledger-broker', 'dledger-namesrv']) {
    const log = (): string => readFileSync(machines.path('vm1', `${unit}.log`), 'utf8')
    await vi.waitFor(() => expect(log()).toContain('boot success'), WAIT)
    await run(`ssh vm1 sudo systemctl reload ${unit}`)
    await vi.waitFor(() => expect(log()).toContain('configuration reloaded'), WAIT)
  }
}

async function partitionLeader(run: Run): Promise<void> {
  const [cut = '', heal = ''] = blocksUnder(GUIDE, 'Partition the leader')
  // A transfer can time out on a loaded machine. After this one, the guide's own has nothing to do.
  await vi.waitFor(() => run('dledger-cli member transfer 1'), WAIT)
  await run(cut)
  await vi.waitFor(async () => expect([2, 3]).toContain((await membersAt(run, 'vm2')).leaderId), WAIT)
  await run('dledger-cli produce orders "during the partition" -e vm2:8081,vm3:8081')
  await vi.waitFor(() => expect(run('dledger-cli status')).rejects.toThrow(/degraded/i), WAIT)
  await run(heal)
}

async function replaceDisk(machines: Machines, run: Run): Promise<void> {
  const [stop = '', replace = ''] = blocksUnder(GUIDE, 'Replace a disk')
  await run(stop)
  const data = machines.path('vm3', 'var-lib/dledger')
  rmSync(data, { recursive: true })
  mkdirSync(`${data}/lost+found`, { recursive: true, mode: 0o700 })

  // Neither installing again nor starting the unit founds a group on the new disk.
  await run('scp -r conf/vm3 vm3:dledger-prod-1')
  const install = 'ssh vm3 sudo sh dledger-prod-1/install.sh'
  await run(`${install}\nssh vm3 sudo systemctl start dledger-broker`)
  const status = machines.path('vm3', 'dledger-broker.status')
  await vi.waitFor(() => expect(readFileSync(status, 'utf8')).toBe('78\n'), WAIT)
  expect(existsSync(`${data}/identity.json`)).toBe(false)

  await run(replace)
  expect((await membersAt(run, 'vm3')).members.map(({ id }) => id)).toEqual([1, 2, 4])
  // The old configuration does not come back by accident.
  await expect(run(install)).rejects.toThrow('/etc/dledger/member.yaml exists and differs')
}

async function restartEach(machines: Machines, run: Run): Promise<void> {
  const pids = (): string[] => VMS.map((vm) => readFileSync(machines.path(vm, 'dledger-broker.pid'), 'utf8'))
  const before = pids()
  await run(blocksUnder(GUIDE, 'Restart each member').join(''))
  expect(pids().filter((pid) => before.includes(pid))).toEqual([])
  // A name server is enough to find the group.
  await run('dledger-cli status --wait healthy -e vm3:9876')
}

async function membersAt(run: Run, vm: string): Promise<Members> {
  return JSON.parse(await run(`dledger-cli member list --json -e ${vm}:8081`)) as Members
}
