/** Follows the manual on hosts that run systemd. The scenarios share one group, and each leaves it healthy. */
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { blocksUnder } from '../integration/machines/manual.ts'
import { CHECKOUT_PATH, Lab, SERVERS } from './lab.ts'

const GUIDE = 'docs/operating/vm-guide.md'
const DRILLS = 'docs/operating/drills.md'
const BACKUPS = 'docs/operating/backups.md'
const RECOVERY = 'docs/operating/recovery.md'
const RETENTION = 'docs/operating/retention.md'
const WAIT = { timeout: 180_000, interval: 1_000 }
const HEALTHY = 'dledger-cli status --wait healthy --timeout 3m'
const [PROFILE = ''] = blocksUnder(GUIDE, '3. Check the group')

const lab = new Lab()

/** Runs commands as the operator does, on the workstation. */
function operate(script: string): Promise<string> {
  return lab.run('workstation', PROFILE + script)
}

async function faultRules(): Promise<string[]> {
  const rules = await Promise.all(SERVERS.map((host) => lab.asRoot(host, 'ip rule')))
  return rules.flatMap((text) => text.match(/^7[789]:.*/gm) ?? [])
}

beforeAll(async () => {
  await lab.open()
  await lab.install()
  await lab.run('workstation', blocksUnder(GUIDE, '2. Generate the files and start the group').join(''))
  // The disks are small, and only whole segments can be freed.
  await lab.run('workstation', "echo 'log: { segmentBytes: 64MiB }' | tee -a conf/vm?/member.yaml")
  const readme = await lab.run('workstation', 'cat conf/README')
  const steps = readme.split('\n').filter((line) => line.startsWith('    '))
  await lab.run('workstation', steps.join('\n')).catch(async (error: unknown) => {
    console.error(await lab.logs())
    throw error
  })
})

afterAll(() => lab.close())

beforeEach(async () => void (await operate(HEALTHY)))

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lab.logs())
})

test('the drill passes over ssh, and leaves no rule behind', async () => {
  const [drill = ''] = blocksUnder(DRILLS, 'The drill')
  const report = JSON.parse(await lab.run('workstation', `${drill.trim()} --hold 3 --rate 10 --json`)) as {
    readonly steps: readonly unknown[]
  }
  expect(report).toMatchObject({ verdict: 'pass', healed: true, verify: { lost: 0, cleanedUp: true } })
  expect(report.steps).toHaveLength(6)
  expect(await faultRules()).toEqual([])
})

test('the installed scripts find the leader, spare ssh, and heal by their timers after every session is killed', async () => {
  const [setUp = '', example = ''] = blocksUnder(DRILLS, 'Partition scripts')
  const withScripts = (script: string): Promise<string> => lab.run('workstation', setUp + script)
  expect(await withScripts(example)).toMatch(/^vm\d: heals itself in \d+ s$/m)
  expect(await faultRules()).toEqual([])

  await withScripts('$faults/isolate vm1')
  expect(await faultRules()).not.toEqual([])
  await lab.run('vm1', 'ssh vm2 true')
  const status = (): Promise<string> => operate('dledger-cli status || true')
  await vi.waitFor(async () => expect(await status()).toContain('member 1 cannot reach'), WAIT)
  await withScripts('DLEDGER_HEAL_AFTER=20 $faults/isolate vm1')
  // This is what logind does to a lost session with KillUserProcesses=yes.
  for (const host of SERVERS)
    await lab.asRoot(host, 'systemctl kill --signal=KILL ssh; systemctl restart ssh')
  await vi.waitFor(async () => expect(await faultRules()).toEqual([]), WAIT)
  await operate(HEALTHY)
})

test('the chaos tests take the directory of init', async () => {
  const options = '--nodes conf --once --time 5 --rate 20 --nemesis isolate-leader --ci --seed 1'
  const output = await lab.run('workstation', `node ${CHECKOUT_PATH}/jepsen-like/main.ts ${options}`)
  expect(output).toMatch(/^ {2}isolate-leader +1 times/m)
  expect(output).toMatch(/^verdict: true$/m)
  expect(await faultRules()).toEqual([])
})

test('the group returns after a power cut, although the network comes up late', async () => {
  await operate('dledger-cli topic create power\ndledger-cli produce power "before the power cut"')
  // With its own name on a real address, a server cannot listen until it has that address.
  for (const host of SERVERS)
    await lab.asRoot(host, `sed -i 's/^127.0.1.1/${lab.addressOf(host)}/' /etc/hosts`)
  await Promise.all(SERVERS.map((host) => lab.powerOff(host)))
  await Promise.all(SERVERS.map((host) => lab.boot(host, 'offline')))
  for (const host of SERVERS) {
    const restarts = (): Promise<string> =>
      lab.asRoot(host, 'systemctl show --value --property NRestarts dledger-broker')
    await vi.waitFor(async () => expect(Number(await restarts())).toBeGreaterThan(0), WAIT)
    await lab.connect(host)
  }
  await operate(HEALTHY)
  expect(await operate('dledger-cli consume power --group readers -n 1 --timeout 2m')).toContain(
    'before the power cut',
  )
})

test('the group is restored from an incremental backup after all disks are lost', async () => {
  const [backUp = ''] = blocksUnder(BACKUPS, '# Backups')
  await operate('sudo install -d -o admin /srv/backups\ndledger-cli topic create kept')
  await operate(`dledger-cli produce kept "in the full backup"\n${backUp}`)
  expect(await operate(`dledger-cli produce kept "in the increment"\n${backUp}`)).toContain('incremental')
  for (const host of SERVERS)
    await lab.asRoot(
      host,
      'systemctl stop dledger-broker\nfind /var/lib/dledger -mindepth 1 -delete\nchown root: /var/lib/dledger',
    )
  await operate(blocksUnder(RECOVERY, 'Restoring by hand').at(-1) ?? '')
  await operate(HEALTHY)
  const restored = await operate('dledger-cli consume kept --group readers -n 2 --timeout 2m')
  expect(restored).toContain('in the full backup')
  expect(restored).toContain('in the increment')
})

test('full disks are freed without a restart, and other topics keep their messages', async () => {
  const pids = (): Promise<string[]> =>
    Promise.all(SERVERS.map((host) => lab.asRoot(host, 'systemctl show --value -p MainPID dledger-broker')))
  const before = await pids()
  await operate(
    'dledger-cli topic create unread\ndledger-cli produce unread "still here"\ndledger-cli topic create noisy',
  )
  await expect(operate('dledger-cli produce noisy --size 2000000 --count 500 --timeout 5m')).rejects.toThrow(
    /disk/i,
  )
  const [free = ''] = blocksUnder(RETENTION, 'Freeing space')
  await operate(free.replace('purge noisy', 'purge noisy --yes'))
  await operate(`${HEALTHY}\ndledger-cli produce unread "sends are back"`)
  const unread = await operate('dledger-cli consume unread --group readers -n 2 --timeout 2m')
  expect(unread).toContain('still here')
  expect(unread).toContain('sends are back')
  expect(await pids()).toEqual(before)
})
