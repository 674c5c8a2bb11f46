/** The commands of docs/operating/second-site.md, on two sites of hosts that run systemd. The tests build on each other. */
import { readFileSync } from 'node:fs'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { type Document, parse, parseDocument } from 'yaml'
import { Lab } from './lab.ts'

const PAGE = readFileSync(new URL('../../../docs/operating/second-site.md', import.meta.url), 'utf8')
const EXAMPLE = parse(/```yaml\n([^`]*)/.exec(PAGE)?.[1] ?? '')
const { east: EAST, west: WEST }: Record<'east' | 'west', string[]> = EXAMPLE.hostSets[0].sites
const WAIT = { timeout: 180_000, interval: 1_000 }
const DEPLOY = `${manual(/dledger deploy conf$/)} --yes`

const lab = new Lab([...EAST, ...WEST])

/** The first command on the page that matches. */
function manual(pattern: RegExp): string {
  const commands = PAGE.match(/(?<=^|`)(?:dledger|export)[^`#\n]*/gm) ?? []
  return (
    commands.map((one) => one.trim()).find((one) => pattern.test(one)) ??
    expect.fail(`the page lacks ${pattern}`)
  )
}

function operate(script: string): Promise<string> {
  return lab.run('workstation', `${manual(/^export/)}\n${script}`)
}

async function edit(change: (file: Document) => void): Promise<void> {
  const file = parseDocument(await operate('cat conf/deployment.yaml'))
  change(file)
  await operate(`cat >conf/deployment.yaml <<'END'\n${file.toString()}END`)
}

function send(name: string): Promise<string> {
  return operate(`seq -f order-${name}%g 20 | dledger-cli produce orders --lines`)
}

/** The consumer group gets exactly the messages of these calls of `send`. */
async function expectUnread(...names: string[]): Promise<void> {
  const sent = names.flatMap((name) => Array.from({ length: 20 }, (_, at) => `order-${name}${at + 1}`))
  const read = await operate(`dledger-cli consume orders --group readers -n ${sent.length} --timeout 2m
dledger-cli consume orders --group readers -n 1 --timeout 2s || true`)
  expect(read.match(/order-\w+/g)?.sort()).toEqual(sent.sort())
}

async function expectSettled(voters: readonly string[], standbys: readonly string[]): Promise<void> {
  if (standbys.length > 0) await vi.waitFor(() => operate(manual(/site status/)), WAIT)
  expect(JSON.parse(await operate(`${DEPLOY} --json`))).toMatchObject({ steps: [] })
  for (const group of ['broker-0', 'broker-1']) {
    const { members } = JSON.parse(await operate(`dledger-cli member list --broker-group ${group} --json`))
    const hostsOf = (isStandby: boolean): string[] =>
      members
        .filter(({ standby }) => standby === isStandby)
        .map(({ clientEndpoint }) => clientEndpoint.split(':')[0])
    expect([hostsOf(false), hostsOf(true)]).toEqual([voters, standbys])
  }
}

function backUp(host: string): Promise<string> {
  return operate(
    `ssh ${host} 'systemctl is-active dledger-backup.timer && sudo systemctl start dledger-backup'`,
  )
}

beforeAll(async () => {
  await lab.open()
  await lab.install(['workstation'])
})

afterAll(() => lab.close())

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lab.logs())
})

test('two groups are founded with a standby site', async () => {
  await lab.run('workstation', `${manual(/dledger init/)} --groups 2`)
  await edit((file) => {
    file.set('backupHost', EXAMPLE.backupHost)
    // The disks are small.
    file.set('settings', { log: { segmentBytes: '64MiB', diskReserveBytes: '64MiB' } })
  })
  await operate(`${DEPLOY}\n${manual(/config set/)}\ndledger-cli topic create orders`)
  await expectSettled(EAST, WEST)
})

test('a switch under traffic loses nothing, and deploy and the backups follow it', async () => {
  const traffic = lab.start(
    'workstation',
    'echo $$ >verify.pid; exec dledger-cli verify --profile conf --duration 1h --rate 5 --json',
  )
  await Promise.race([
    traffic.done,
    vi.waitFor(() => expect(traffic.output()).toContain('acknowledged'), WAIT),
  ])
  await operate(manual(/site switch/))
  await expectSettled(WEST, EAST)
  await Promise.all(EXAMPLE.backupHost.map(backUp))
  await operate(`${manual(/site switch/).replace('west', 'east')}\nkill -INT $(cat verify.pid)`)
  expect(JSON.parse(await traffic.done)).toMatchObject({ verdict: 'pass', lost: 0, reordered: 0 })
})

test('a failover needs consent, and keeps the position of a consumer group', async () => {
  await send('read')
  await expectUnread('read')
  await send('copied')
  await expectSettled(EAST, WEST)
  const cut = WEST.map((host) => `ip route add blackhole ${lab.addressOf(host)}`).join('\n')
  for (const host of EAST) await lab.asRoot(host, cut)
  await send('lost')
  // A clean stop writes the tables, so the return must undo state as well as the log.
  await lab.asRoot('vm1', 'systemctl stop dledger.target dledger-broker@broker-0 dledger-broker@broker-1')
  for (const host of EAST) await lab.powerOff(host)

  await expect(operate(manual(/site failover conf --to west$/))).rejects.toThrow('--accept-data-loss')
  await operate(manual(/site failover .*--accept-data-loss/))
  await send('new')
  await expectUnread('copied', 'new')
})

test('deploy and the backups work without the lost site', async () => {
  await edit((file) => file.set('mqtt', true))
  await expect(operate(DEPLOY)).rejects.toThrow('--without-site')
  await operate(`${manual(/deploy conf --without-site/)} --yes\n: </dev/tcp/vm4/8883`)
  await backUp('vm4')
})

test('a leader that only the workstation cannot reach is not taken for lost', async () => {
  await Promise.all(EAST.map((host) => lab.boot(host)))
  const list = JSON.parse(await operate('dledger-cli member list --broker-group broker-0 --json'))
  const [host, port] = list.members.find(({ id }) => id === list.leaderId).clientEndpoint.split(':')
  const rule = `to ${lab.addressOf(host)} ipproto 6 dport ${port} unreachable`
  await lab.asRoot('workstation', `ip rule add ${rule}`)
  onTestFinished(async () => void (await lab.asRoot('workstation', `ip rule delete ${rule}`)))
  await expect(operate(DEPLOY)).rejects.toThrow('site-superseded')
  await expect(operate(manual(/site return conf/))).rejects.toThrow(`correct the access to ${host}`)
})

test('the old site returns as the standby, with exactly the missing messages', async () => {
  await expect(operate(DEPLOY)).rejects.toThrow('site return')
  const printed = await operate(manual(/site return conf/))
  await operate(printed.match(/dledger-cli produce --resend .*/g)?.join('\n') ?? 'false')
  await expectUnread('lost')
  await operate(DEPLOY)
  await expectSettled(WEST, EAST)
  await backUp('vm1')
})

test('a second failover, to a site that never heard of the first, prevails and loses nothing', async () => {
  const failOver = manual(/site failover .*--accept-data-loss/)
  for (const host of WEST) await lab.powerOff(host)
  await operate(failOver.replace('west', 'east'))
  await send('first')
  for (const host of EAST) await lab.powerOff(host)
  await Promise.all(WEST.map((host) => lab.boot(host)))
  await vi.waitFor(() => operate('dledger-cli status'), WAIT)
  await send('between')
  await operate(failOver)
  await send('second')
  await Promise.all(EAST.map((host) => lab.boot(host)))
  const printed = await operate(manual(/site return conf/))
  await operate(printed.match(/dledger-cli produce --resend .*/g)?.join('\n') ?? 'false')
  await expectUnread('first', 'between', 'second')
  await expectSettled(WEST, EAST)
})

test('a backup is restored at one site, and deploy adds the other to the running cluster', async () => {
  await send('saved')
  await backUp('vm4')
  await operate('ssh vm4 sudo systemctl stop dledger-backup.timer dledger-backup')
  await send('dropped')
  await operate(`${manual(/dledger restore/)} --yes\n${DEPLOY}`)
  await expectSettled(WEST, EAST)
  await operate(manual(/site switch/).replace('west', 'east'))
  await expectUnread('saved')
})

test('the standby site is removed', async () => {
  await edit((file) => {
    file.deleteIn(['hostSets', 0, 'sites', 'west'])
    file.set('backupHost', 'vm1')
  })
  await operate(DEPLOY)
  await expectSettled(EAST, [])
  for (const host of WEST) await lab.asRoot(host, '! pgrep --uid dledger')
})
