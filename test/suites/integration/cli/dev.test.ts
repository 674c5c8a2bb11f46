/** `dledger dev` and `dledger-cli` as a person uses them: real processes, real ports, real signals. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { keepLogs } from '../../../../harness/kept-logs.ts'
import { devPorts } from '../../../../harness/ports.ts'
import { shellWord } from '../../../../src/base/text/shell-word.ts'
import { sendControl } from '../../../../src/ops/dev/control.ts'
import { blocksUnder } from '../machines/manual.ts'

const BIN = join(import.meta.dirname, '..', '..', '..', '..', 'bin')
const READY_MS_MAX = 90_000

interface StatusMember {
  readonly id: number
  readonly role: string
  readonly processId: number
  readonly error: string | null
}
interface Status {
  readonly code: number | null
  readonly verdict: string
  readonly members: readonly StatusMember[]
}

/** One run of `dledger dev` on ports of its own. */
class Dev {
  readonly #child: ChildProcess
  output = ''

  /** `start` runs the arguments in another way than as a child of this process. */
  constructor(args: readonly string[], start = startDev) {
    this.#child = start(args)
    const add = (text: Buffer): void => {
      this.output += text.toString()
    }
    this.#child.stdout?.on('data', add)
    this.#child.stderr?.on('data', add)
  }

  /** Types on the terminal that the program runs on. */
  type(keys: string): void {
    this.#child.stdin?.write(keys)
  }

  /** The exit code, once it ends by itself. */
  ended(): Promise<number | null> {
    return new Promise((resolve) => this.#child.once('exit', resolve))
  }

  async says(words: RegExp): Promise<void> {
    await until(
      () => words.test(this.output),
      () => `${words} in:\n${this.output}`,
    )
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal)
  }

  /** Sends a signal, and resolves with the exit code. */
  async end(signal: NodeJS.Signals): Promise<number | null> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return this.#child.exitCode
    this.signal(signal)
    return this.ended()
  }

  /** The process ids of the name server and the members, from the welcome. */
  pids(): number[] {
    const line = /processes +(.*)/.exec(this.output)?.[1] ?? ''
    return [...line.matchAll(/(\d+)(?:,|$)/g)].map((match) => Number(match[1]))
  }
}

let folder = ''
let args: readonly string[] = []
let clients = ''
let dev: Dev

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-dev-'))
  const [port, peerPort, namesrvPort] = await devPorts()
  args = [
    '--data',
    folder,
    '--port',
    `${port}`,
    '--peer-port',
    `${peerPort}`,
    '--namesrv-port',
    `${namesrvPort}`,
  ]
  clients = [0, 1, 2].map((n) => `127.0.0.1:${port + n}`).join(',')
  dev = new Dev(args)
  await dev.says(/Ctrl-C stops/)
})

afterAll(async () => {
  await dev.end('SIGTERM')
  keepLogs(join(folder, 'logs'))
  rmSync(folder, { recursive: true, force: true })
})

test('a new cluster is healthy, has the topic hello and carries a message', async () => {
  expect(await statusWhen('healthy')).toMatchObject({
    code: 0,
    verdict: 'healthy',
    members: [{ id: 1 }, { id: 2 }, { id: 3 }],
  })
  expect(cli('topic', 'list').stdout).toMatch(/^hello +NORMAL/m)
  expect(cli('produce', 'hello', 'a first message').stdout).toMatch(/^Sent to hello/)
  expect(cli('consume', 'hello', '-g', 'first', '-n', '1').stdout).toContain('a first message')
})

test('a mistyped topic is told with the one that is meant', () => {
  const { status: code, stderr } = cli('produce', 'helo', 'x')
  expect(code).toBe(1)
  expect(stderr).toBe(
    'error: topic "helo" does not exist; did you mean "hello"? to create it: dledger-cli topic create helo\n',
  )
})

test('a second cluster on the same folder or ports is refused in one sentence', () => {
  const again = spawnSync(process.execPath, [join(BIN, 'dledger.cjs'), 'dev', ...args], { encoding: 'utf8' })
  expect(again.stderr).toMatch(/^error: .*in use by the process \d+.*--data\n$/)
  const other = join(folder, 'logs', 'other')
  const elsewhere = spawnSync(process.execPath, [join(BIN, 'dledger.cjs'), 'dev', ...args, '--data', other], {
    encoding: 'utf8',
  })
  expect(elsewhere.stderr).toMatch(/^error: port \d+ is in use.*--namesrv-port\n$/)
})

test('a killed leader is named, replaced by another member and started again', async () => {
  const leader = (await statusWhen('healthy')).members.find(({ role }) => role === 'leader')
  if (leader === undefined) throw new Error('nobody leads')
  // The parent is frozen, so that it restarts the member only after the status has shown the loss.
  dev.signal('SIGSTOP')
  process.kill(leader.processId, 'SIGKILL')
  const seen = await statusWhen('degraded').finally(() => dev.signal('SIGCONT'))
  expect(seen.members.find(({ id }) => id === leader.id)).toMatchObject({ role: 'unreachable' })
  await dev.says(new RegExp(`member ${leader.id} \\(pid ${leader.processId}\\) was killed by SIGKILL`))
  await dev.says(new RegExp(`member ${leader.id} was restarted`))
  await statusWhen('healthy')
})

test('the quick start cuts off the leader, sees another elected, heals and loses nothing', async () => {
  const shell = shellInClone()
  const [, send = '', partition = ''] = blocksUnder('README.md', 'Quick start')
  const sent = shell(send.replaceAll('127.0.0.1:8081', clients.split(',')[0] ?? ''))
  expect(sent.status, sent.stdout + sent.stderr + dev.output).toBe(0)
  expect(sent.stdout).toMatch(/^first message$/m)
  const [isolate = '', produce = '', show = '', ...rest] = partition.split('\n')
  const cut = shell(`${isolate}\n${produce}`)
  expect(cut.stderr).toMatch(/^The leader is 127\.0\.0\.1:\d+\.$/m)
  expect(cut.stdout).toContain('Sent to greetings')
  const fault = /.*(\d) leads in term.*fault: member (\d) hears nothing from member \d, /s
  await dev.says(fault)
  const [, leader, isolated] = fault.exec(dev.output) ?? []
  expect(isolated).toBe(leader)
  await until(
    () => new RegExp(`DEGRADED.* member [^${leader}] leads`).test(shell(show).stdout),
    () => 'another leader',
  )
  const { stdout } = shell(rest.join('\n'))
  expect(stdout.match(/^\w+ message$/gm)?.sort()).toEqual(['first message', 'second message'])
  await dev.says(/all links are healed/)
  await statusWhen('healthy')
})

test('the drill of a corrupt segment finds the process of its member', () => {
  const [commands = ''] = blocksUnder('docs/operating/drills.md', 'Corrupt a log segment')
  const pattern = /pgrep -f "(.+)"/.exec(commands)?.[1]?.replace('$PWD/.dledger', folder) ?? 'no pattern'
  const { stdout } = spawnSync('pgrep', ['-f', pattern], { encoding: 'utf8' })
  expect(Number(stdout)).toBe(status().members.find(({ id }) => id === 3)?.processId)
})

test('the faults of scripts add up, outlast a restart, and end with their timer', async () => {
  const shell = shellInClone()
  expect(shell('jepsen-like/scripts/bridge 1 && jepsen-like/scripts/one-way 3 1').status).toBe(0)
  const { faults } = await sendControl(folder, { type: 'restart', member: 3 })
  expect(faults.map(({ from, to }) => `${from}>${to}`)).toEqual(['2>3', '3>2', '3>1'])
  await until(
    () => /member 3 cannot reach member 1 .* or member 2/.test(cli('status').stdout),
    () => 'the cut links of the restarted member',
  )
  expect(shell('DLEDGER_HEAL_AFTER=1 jepsen-like/scripts/slow 1 20 5').status).toBe(0)
  await dev.says(/member 2 has a delay of 20 ± 5 ms from member 1.*all links are healed/s)
  await statusWhen('healthy')
})

test.each([
  ['jepsen-like/scripts/flaky 1 10', 'needs the kernel'],
  ['DLEDGER_NODES=absent jepsen-like/scripts/isolate 1', "'absent' cannot be read"],
  ['DLEDGER_PROFILE=absent jepsen-like/scripts/isolate 1', "'absent' cannot be read"],
  ['DLEDGER_CONTEXT=production jepsen-like/scripts/heal', 'set DLEDGER_NODES'],
])('%s is refused beside a development cluster', (command, reason) => {
  expect(shellInClone()(command)).toMatchObject({ status: 64, stderr: expect.stringContaining(reason) })
})

test('an idle consume times out without doubt about a change', () => {
  const { status: code, stderr } = cli('consume', 'hello', '-g', 'first', '--timeout', '1s')
  expect(code).toBe(1)
  expect(stderr).toContain('timed out')
  expect(stderr).not.toContain('outcome')
})

test('Ctrl-C stops everything with exit code 0, even a process that hangs', async () => {
  const [hung] = dev.pids() as [number]
  const before = [...dev.pids(), ...(await statusWhen('healthy')).members.map(({ processId }) => processId)]
  process.kill(hung, 'SIGSTOP')
  expect(await dev.end('SIGINT')).toBe(0)
  expect(before.filter(lives)).toEqual([])
  expect(status()).toMatchObject({ code: 3, verdict: 'unreachable' })
})

// `script` makes a terminal; npm, its shell and this program are all in the foreground of it.
test('npm start finds the data of the last run, and ends with 0 after Ctrl-C too', async () => {
  dev = new Dev(args, (given) =>
    spawn('script', ['-qec', `npm start -- ${given.map(shellWord).join(' ')}`, '/dev/null'], {
      cwd: join(BIN, '..'),
    }),
  )
  await dev.says(/Ctrl-C stops/)
  expect(cli('topic', 'describe', 'hello').stdout).toMatch(/1 message in 8 queues\. Read by first\./)
  const ended = dev.ended()
  dev.type('\u0003')
  expect(await ended).toBe(0)
  await dev.says(/stopped; the data stays in/)
})

test('with --auth the cluster is ready for its first user and refuses anyone else', async () => {
  await dev.end('SIGINT')
  const unset = new Dev([...args, '--auth'])
  expect(await unset.ended()).toBe(64)
  const env = { ...process.env, DLEDGER_ACCESS_KEY: 'root', DLEDGER_SECRET_KEY: 'first secret' }
  dev = new Dev([...args, '--auth'], (given) => startDev(given, env))
  await dev.says(/Ctrl-C stops/)
  expect(dev.output).not.toContain('first secret')
  const profile = ['--profile', join(folder, 'admin.yaml')]
  expect(cli('produce', 'hello', 'signed', ...profile, '--ca', join(folder, 'tls', 'ca.crt')).status).toBe(0)
  const lookup = ['-n', `:${args.at(-1)}`, '--ca', join(folder, 'tls', 'ca.crt')]
  await until(
    () => cli('topic', 'list', ...profile, ...lookup).stdout.includes('hello'),
    () => 'a lookup over TLS',
  )
  expect(cli('consume', 'hello', '-g', 'first').stderr).toContain('The cluster requires credentials')
})

test('the members end when their parent is killed', async () => {
  const pids = dev.pids()
  expect(pids).toHaveLength(4)
  await dev.end('SIGKILL')
  await until(
    () => !pids.some(lives),
    () => `the end of ${pids.join(', ')}`,
  )
})

function startDev(args: readonly string[], env = process.env): ChildProcess {
  const all = [join(BIN, 'dledger.cjs'), 'dev', ...args]
  return spawn(process.execPath, all, { stdio: ['ignore', 'pipe', 'pipe'], env })
}

function cli(...words: readonly string[]) {
  const options = {
    encoding: 'utf8',
    timeout: 30_000,
    env: { ...process.env, DLEDGER_ENDPOINTS: clients },
  } as const
  return spawnSync(process.execPath, [join(BIN, 'dledger-cli.cjs'), ...words], options)
}

/** A shell in a directory that looks like a clone in which `npm start` runs this cluster. */
function shellInClone() {
  const cwd = mkdtempSync(join(tmpdir(), 'dledger clone-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  for (const name of ['bin', 'dist', 'jepsen-like', 'package.json', 'scripts'])
    symlinkSync(join(BIN, '..', name), join(cwd, name))
  symlinkSync(folder, join(cwd, '.dledger'))
  return (commands: string) =>
    spawnSync('sh', ['-c', commands], { cwd, encoding: 'utf8', timeout: READY_MS_MAX })
}

function status(): Status {
  const { status: code, stdout } = cli('status', '--json')
  const answer = JSON.parse(stdout) as { verdict: string; groups: { members: StatusMember[] }[] }
  return { code, verdict: answer.verdict, members: answer.groups[0]?.members ?? [] }
}

async function statusWhen(verdict: string): Promise<Status> {
  let seen = status()
  await until(
    () => seen.verdict === verdict || (seen = status()).verdict === verdict,
    () => `the verdict ${verdict} in ${JSON.stringify(seen)}`,
  )
  return seen
}

function lives(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch {
    return false
  }
}

async function until(holds: () => boolean, what: () => string): Promise<void> {
  const end = performance.now() + READY_MS_MAX
  while (!holds()) {
    if (performance.now() > end) throw new Error(`waited in vain for ${what()}`)
    await new Promise((resolve) => setTimeout(resolve, 250))
  }
}
