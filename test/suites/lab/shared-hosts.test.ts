/** Several groups on hosts that run systemd, as in docs/operating/cluster.md. Each scenario leaves the groups healthy. */
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { blocksUnder } from '../integration/machines/manual.ts'
import { Lab, SERVERS } from './lab.ts'

const PAGE = 'docs/operating/cluster.md'
const WAIT = { timeout: 180_000, interval: 1_000 }
const MEMBERS = "'dledger-broker@*'"

const lab = new Lab()

function operate(script: string): Promise<string> {
  return lab.run('workstation', `export DLEDGER_PROFILE=$PWD/conf\n${script}`)
}

async function awaitLeaders(...hosts: readonly string[]): Promise<void> {
  await vi.waitFor(async () => {
    const { groups } = JSON.parse(await operate('dledger-cli status --json || true')) as {
      groups: { leaderId: number; members: { id: number; endpoint: string }[] }[]
    }
    const leaders = groups.map(({ leaderId, members }) => members.find(({ id }) => id === leaderId))
    expect(leaders.map((leader) => leader?.endpoint.split(':')[0])).toEqual(hosts)
  }, WAIT)
}

beforeAll(async () => {
  await lab.open()
  await lab.install()
  await lab.run('workstation', blocksUnder(PAGE, 'Deploying').join(''))
  // The disks are small.
  const sizes = '\\n  segmentBytes: 64MiB\\n  diskReserveBytes: 64MiB'
  await lab.run('workstation', `sed -i 's/^log:/&${sizes}/' conf/vm?/member-*.yaml`)
  const readme = await lab.run('workstation', 'cat conf/README')
  const steps = readme.split('\n').filter((line) => line.startsWith('    '))
  await lab.run('workstation', steps.join('\n')).catch(async (error: unknown) => {
    console.error(await lab.logs())
    throw error
  })
})

afterAll(() => lab.close())

beforeEach(async () => void (await operate('dledger-cli status --wait joined --timeout 3m')))

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lab.logs())
})

test('topics span the groups, each member has a third of the disk, and one timer backs up all', async () => {
  await operate('dledger-cli topic create orders\ndledger-cli produce orders kept')
  expect(await operate('dledger-cli topic list --broker-groups broker-2')).toContain('orders')
  const total = Number(await lab.asRoot('vm1', 'df --output=size -B1 /var/lib/dledger | tail -n 1'))
  expect(await operate('dledger-cli status --json')).toContain(`"diskTotalBytes": ${Math.floor(total / 3)}`)
  expect(await lab.asRoot('vm2', 'systemctl show --value -p MemoryMax dledger-broker@broker-1')).toMatch(
    /^\d+$/m,
  )
  const doctor = 'doctor -c /etc/dledger/member-broker-1.yaml --profile /etc/dledger/secrets/first-user.yaml'
  expect(await lab.run('vm1', `sudo -u dledger dledger-cli ${doctor} || [ $? = 1 ]`)).toContain(
    'member 1 of broker-1',
  )
  const backups = await lab.asRoot('vm2', 'systemctl start dledger-backup\nls /var/lib/dledger-backups')
  expect(backups).toBe('broker-0\nbroker-1\nbroker-2\n')
})

test('the leaders of a host move when it loses power and return after its boot, without a second join', async () => {
  await awaitLeaders(...SERVERS)
  await lab.powerOff('vm1')
  await awaitLeaders('vm3', 'vm2', 'vm3')
  await lab.boot('vm1')
  await awaitLeaders(...SERVERS)
  // systemd also reports `no` for a unit that does not exist.
  expect(await lab.asRoot('vm1', 'systemctl show --value -p LoadState dledger-join')).toBe('loaded\n')
  expect(await lab.asRoot('vm1', 'systemctl show --value -p ConditionResult dledger-join')).toBe('no\n')
})

test('the target and a rolling restart replace the processes', async () => {
  const pids = async (): Promise<string[]> =>
    (await lab.asRoot('vm2', `systemctl show --value -p MainPID dledger-namesrv ${MEMBERS}`)).match(
      /[1-9]\d*/g,
    ) ?? []
  const seen = await pids()
  await lab.asRoot('vm2', 'systemctl restart dledger.target')
  seen.push(...(await pids()))
  await operate(`dledger-cli status --wait healthy\n${blocksUnder(PAGE, 'Restart each member').join('')}`)
  expect(new Set([...seen, ...(await pids())]).size).toBe(12)
  await awaitLeaders(...SERVERS)
})

test('a drill and the partition scripts act on one group', async () => {
  const drill = 'dledger-cli drill --broker-group broker-1 --faults isolate-leader --hold 3 --rate 10 --json'
  expect(JSON.parse(await operate(drill))).toMatchObject({ verdict: 'pass', brokerGroup: 'broker-1' })
  await awaitLeaders(...SERVERS)
  const [setUp = ''] = blocksUnder('docs/operating/drills.md', 'Partition scripts')
  const script = (words: string): Promise<string> =>
    operate(`${setUp}export DLEDGER_NODES=nodes\n$faults/${words}`)
  await operate('dledger-cli drill --print-hosts --broker-group broker-2 >nodes')
  await script('isolate leader')
  await awaitLeaders('vm1', 'vm2', 'vm2')
  await script('heal')
})

test('the members on a replaced disk lead again', async () => {
  const [stop = '', replace = ''] = blocksUnder(PAGE, 'Replace a disk')
  await operate(stop)
  await lab.asRoot('vm3', 'find /var/lib/dledger -mindepth 1 -delete')
  await operate(replace)
  await awaitLeaders(...SERVERS)
})
