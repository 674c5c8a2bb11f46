/** `dledger deploy` and `dledger restore` on hosts that run systemd. The tests of a site build on each other. */
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest'
import { type Document, parseDocument } from 'yaml'
import { releaseBuild } from '../../../jepsen-like/builds/build.ts'
import { copyPackage } from '../integration/package/installed-package.ts'
import { Lab, SERVERS } from './lab.ts'
import { Workstation } from './workstation.ts'

/** The last release whose `init` wrote no deployment file. */
const RELEASE = 'a12ec7d099b18078cf292a2b95ebdb30a6e316cc'
const WAIT = { timeout: 300_000, interval: 200 }
const PROFILE = 'export DLEDGER_PROFILE=$PWD/conf\n'
const DEPLOY = 'dledger deploy conf --yes'
const SPARES = ['vm4', 'vm5', 'vm6']

interface GroupStatus {
  readonly members: readonly { readonly endpoint: string }[]
}

let lab: Lab

function operate(script: string): Promise<string> {
  return lab.run('workstation', PROFILE + script)
}

/** Rejects unless the cluster is healthy. */
async function groups(): Promise<GroupStatus[]> {
  return (JSON.parse(await operate('dledger-cli status --json')) as { groups: GroupStatus[] }).groups
}

async function edit(change: (file: Document) => void): Promise<void> {
  const file = parseDocument(await operate('cat conf/deployment.yaml'))
  change(file)
  await operate(`cat >conf/deployment.yaml <<'END'\n${file.toString()}END`)
}

function deployUnderTraffic(): Promise<void> {
  return new Workstation(lab, 'conf').runUnderTraffic(DEPLOY)
}

/** The servers' processes, and when each installed file last changed. */
function footprint(hosts: readonly string[]): Promise<string[]> {
  const script = `systemctl show --property MainPID 'dledger-broker*' dledger-namesrv | sort
find /etc/dledger /etc/systemd/system /usr/local/bin -printf '%p %C@\\n'`
  return Promise.all(hosts.map((host) => lab.asRoot(host, script)))
}

async function expectSettled(hosts: readonly string[]): Promise<void> {
  const before = await footprint(hosts)
  expect(JSON.parse(await operate(`${DEPLOY} --json`))).toMatchObject({ steps: [] })
  expect(await footprint(hosts)).toEqual(before)
}

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lab.logs())
})

describe('a site of an earlier release', () => {
  const hosts = ['vm1', 'vm4', 'vm3']

  beforeAll(async () => {
    lab = new Lab([...SERVERS, 'vm4'])
    await lab.open()
    await lab.install([...SERVERS, 'workstation'], () => copyPackage(releaseBuild(RELEASE)))
    const printed = await lab.run('workstation', 'dledger init --hosts vm1,vm2,vm3 --out conf')
    // The disks are small.
    await operate(
      "echo 'log: { segmentBytes: 64MiB, diskReserveBytes: 64MiB }' | tee -a conf/vm?/member.yaml",
    )
    await operate(printed.match(/^ {4}.*/gm)?.join('\n') ?? '')
    await operate('dledger-cli topic create orders\ndledger-cli produce orders order-old')
    await lab.install(['workstation'])
  })

  afterAll(() => lab.close())

  test('is adopted with its edits, and upgraded once its servers are stopped', async () => {
    await expect(operate(DEPLOY)).rejects.toThrow('systemctl stop')
    for (const host of SERVERS) await lab.asRoot(host, 'systemctl stop dledger-broker dledger-namesrv')
    await operate(DEPLOY)
    expect(await operate('cat conf/deployment.yaml')).toContain('segmentBytes: 64MiB')
    const version = (await operate('dledger --version')).trim()
    expect(await groups()).toMatchObject([{ members: SERVERS.map(() => ({ version })) }])
    await expectSettled(SERVERS)
  })

  test('gets MQTT and scheduled backups', async () => {
    await edit((file) => {
      file.set('mqtt', true)
      file.set('backupHost', 'vm1')
    })
    await deployUnderTraffic()
    for (const host of SERVERS) await operate(`: </dev/tcp/${host}/8883`)
    await operate('dledger-cli mqtt summary\nssh vm1 systemctl is-active dledger-backup.timer')
  })

  test('gets a second group', async () => {
    await edit((file) => file.addIn(['hostSets', 0, 'groups'], { name: 'broker-1' }))
    await expect(operate(DEPLOY)).rejects.toThrow('would not be on the data disk')
    for (const host of [...SERVERS, 'vm4']) await lab.asRoot(host, 'mkdir /var/lib/dledger-groups')
    await deployUnderTraffic()
    expect(await operate('dledger-cli topic list --broker-groups broker-1')).toContain('orders')
  })

  test('has a lost host replaced', async () => {
    await lab.powerOff('vm2')
    await edit((file) => file.setIn(['hostSets', 0, 'hosts'], hosts))
    await deployUnderTraffic()
    const placed = (await groups()).map(({ members }) =>
      members.map(({ endpoint }) => endpoint.split(':')[0]),
    )
    expect(placed).toEqual([hosts.toSorted(), hosts.toSorted()])
    await expectSettled(hosts)
  })

  test('is restored to a point in time, although the command is killed once', async () => {
    const backUp = 'ssh vm1 sudo systemctl start dledger-backup'
    const send = (name: string): string => `seq -f order-${name}%g 32 | dledger-cli produce orders --lines`
    await operate(`${backUp}\n${send('kept')}`)
    const restore = `dledger restore conf --from vm1:/var/lib/dledger-backups --time ${Date.now()} --yes`
    await operate(`${send('late')}\n${backUp}`)

    const killed = lab.start('workstation', `echo $$ >restore.pid; exec ${restore}`)
    await Promise.race([
      killed.done,
      vi.waitFor(() => expect(killed.output()).toContain('Restoring broker-1'), WAIT),
    ])
    await Promise.allSettled([killed.done, operate('kill -KILL $(cat restore.pid)')])
    await expect(operate(DEPLOY)).rejects.toThrow('unfinished')
    await operate(restore)

    expect(await groups()).toHaveLength(2)
    const read = await operate('dledger-cli consume orders --group readers -n 33 --timeout 2m')
    expect(new Set(read.match(/order-(?:old|kept\d+)/g)).size).toBe(33)
    expect(
      await operate('dledger-cli consume orders --group readers -n 1 --timeout 5s || true'),
    ).not.toContain('order-')
    for (const host of hosts) await lab.asRoot(host, 'test -f /var/lib/dledger/before-*/identity.json')
    await operate('ssh vm1 systemctl is-active dledger-backup.timer')
  })

  test('is not changed by another deploy', async () => {
    const before = await footprint(hosts)
    await deployUnderTraffic()
    await expectSettled(hosts)
    expect(await footprint(hosts)).toEqual(before)
  })
})

describe('bare hosts', () => {
  beforeAll(async () => {
    lab = new Lab([...SERVERS, ...SPARES])
    await lab.open()
    await lab.install(['workstation'])
  })

  afterAll(() => lab.close())

  test('take a first message after three commands', async () => {
    await lab.run('workstation', 'dledger init --hosts vm1,vm2,vm3 --out conf')
    await lab.run('workstation', DEPLOY)
    expect(await lab.run('workstation', 'dledger-cli produce hello first --create --profile conf')).toContain(
      'Sent to hello',
    )
    await expectSettled(SERVERS)
  })

  test('keep running when the backup to restore is damaged', async () => {
    await operate(`dledger-cli snapshot backup backups; cp -r backups damaged
echo damage | dd of="$(ls damaged/broker-0/*.records)" bs=1 seek=200 conv=notrunc`)
    const before = await footprint(SERVERS)
    await expect(operate('dledger restore conf --from damaged --yes')).rejects.toThrow(/checksum/)
    expect(await footprint(SERVERS)).toEqual(before)
  })

  test('take the backup of a lost site', async () => {
    for (const host of SERVERS) await lab.powerOff(host)
    await edit((file) => file.setIn(['hostSets', 0, 'hosts'], SPARES))
    await expect(operate(DEPLOY)).rejects.toThrow('restore')
    await operate('dledger restore conf --from backups --yes')
    expect(await operate('dledger-cli consume hello --group readers -n 1 --timeout 2m')).toContain('first')
    await expectSettled(SPARES)
  })
})
