/** `dledger pull` and a change of all addresses, on hosts that run systemd, with the secure files of `init`. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Lab, SERVERS } from './lab.ts'

const DEPLOY = 'dledger deploy conf --yes --wait 2m'
const MESSAGES = Array.from({ length: 20 }, (_, at) => `message-${at}`)

const lab = new Lab()
const FORMER = SERVERS.map((host) => lab.addressOf(host))
const MOVED = FORMER.map((address) => `${address}1`)

function operate(script: string): Promise<string> {
  return lab.run('workstation', `export DLEDGER_PROFILE=$PWD/conf\n${script}`)
}

beforeAll(async () => {
  await lab.open()
  await lab.install(['workstation'])
})

afterAll(() => lab.close())

test('a lost directory is pulled, and one deploy gives two groups new addresses', async ({
  onTestFailed,
}) => {
  onTestFailed(async () => console.error(await lab.logs()))
  await lab.run('workstation', `dledger init --hosts ${FORMER.join(',')} --groups 2 --out conf`)
  // The disks are small.
  await operate(`sed -i 's/^settings: {}/settings: {log: {segmentBytes: 64MiB, diskReserveBytes: 64MiB}}/' conf/deployment.yaml
${DEPLOY}
dledger-cli topic create orders
dledger-cli group create check --from earliest
printf '%s\\n' ${MESSAGES.join(' ')} | dledger-cli produce orders --lines`)

  await lab.run('workstation', `rm -r conf; dledger pull conf --host ${FORMER[1]}`)
  expect(await operate(DEPLOY)).toContain('Nothing to change')

  for (const [at, host] of SERVERS.entries()) {
    await lab.powerOff(host)
    await lab.boot(host, 'offline')
    await lab.asRoot(host, `ip address add ${MOVED[at]}/24 dev eth0`)
  }
  await operate(`sed -i 's/${FORMER.join(', ')}/${MOVED.join(', ')}/' conf/deployment.yaml`)
  expect(await operate(DEPLOY)).toContain('is healthy')

  const status = await operate('dledger-cli status --json')
  const everything = status + (await operate('dledger-cli cluster list --json; cat conf/admin.yaml'))
  expect(new Set(everything.match(/198\.18\.1\.\d+/g))).toEqual(new Set(MOVED))
  const consumed = await operate(
    `timeout 60 dledger-cli consume orders --group check --number ${MESSAGES.length}`,
  )
  expect(new Set(consumed.match(/message-\d+/g))).toEqual(new Set(MESSAGES))
  await operate('dledger-cli topic create later\ndledger-cli produce later moved')
  expect(await operate(DEPLOY)).toContain('Nothing to change')
})
