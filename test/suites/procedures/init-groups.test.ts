/**
 * Runs the output of `init --groups` with TLS and access control. The commands come from its units and its README.
 * Only the addresses and paths are replaced, so that three hosts fit on one machine. test/suites/lab runs it under systemd.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, expect, onTestFailed, test, vi } from 'vitest'
import { cliProgram } from '../../../harness/clients/cli.ts'
import { keepLogs } from '../../../harness/kept-logs.ts'
import { serverPort } from '../../../harness/ports.ts'
import { isAlive, killHard, PROGRAM, startLogged, tailOf } from '../../../harness/processes.ts'

const HOSTS = ['vm1', 'vm2', 'vm3']
const ADDRESS = /\bvm\d:\d+/g
const WAIT = { timeout: 120_000, interval: 2_000 }
const TEST_MS_MAX = 600_000

const root = mkdtempSync(join(tmpdir(), 'dledger-init-groups-'))
const conf = join(root, 'conf')
const env = { PATH: `${root}:${process.env['PATH']}` }
const addresses = new Map<string, string>()
const servers = new Map<string, ChildProcess>()
let joining: ChildProcess | undefined

afterAll(async () => {
  if (joining?.pid !== undefined && isAlive(joining)) process.kill(-joining.pid, 'SIGKILL')
  await Promise.all([...servers.values()].map(killHard))
  keepLogs(root)
  rmSync(root, { recursive: true, force: true })
})

test(
  'the groups join although the join starts first, share topics and users, and keep their leaders apart',
  async () => {
    onTestFailed(() => console.error([...servers.keys()].map((name) => tailOf(logOf(name), 10)).join('\n')))
    const steps = await generate()
    const founding = [...steps.matchAll(/ssh -t (\S+) sudo -u dledger env \S+ (.*)/g)]
    await Promise.all(founding.map(([, host = '', command = '']) => shell(relocated(command, host))))
    const joined = startJoin('vm1')
    for (const host of HOSTS.toReversed())
      for (const unit of settings(host, 'dledger.target', 'Wants')) start(host, unit)
    await shell(relocated(/^ {4}(dledger-cli status .*)/m.exec(steps)?.[1] ?? 'false', 'vm1'))
    expect(await joined).toEqual([0, null])
    expect(readdirSync(join(conf, 'vm1', 'dledger-join'))).toEqual(['done'])

    await cli('topic create orders')
    await cli(`user create app --save ${root}/app.yaml`)
    const second = `-e ${addresses.get('vm2:8091')} --broker-groups broker-1`
    expect(await cli(`topic list ${second}`)).toContain('orders')
    expect(await cli(`user list ${second}`)).toContain('app')
    await awaitLeaders(1, 2)

    // The first host loses the disk of a member. Its replacement has a new id.
    const unit = 'dledger-broker@broker-0.service'
    await killHard(servers.get(`vm1-${unit}`) as ChildProcess)
    await awaitLeaders(3, 2)
    rmSync(join(conf, 'vm1', 'dledger', 'broker-0'), { recursive: true })
    const file = join(conf, 'vm1', 'member-broker-0.yaml')
    writeFileSync(file, `join: c-broker-0\n${readFileSync(file, 'utf8').replaceAll(/\bid: 1\b/g, 'id: 4')}`)
    start('vm1', unit)
    const replace = relocated('member replace 1 --new-id 4 --peer vm1:40911 --client vm1:8081', 'vm1')
    await vi.waitFor(() => cli(replace), WAIT)
    await awaitLeaders(4, 2)
  },
  TEST_MS_MAX,
)

/** Runs `init`, and moves its hosts to loopback ports and their own directories. Returns the saved steps. */
async function generate(): Promise<string> {
  for (const [name, program] of Object.entries({ dledger: PROGRAM, 'dledger-cli': cliProgram() }))
    writeFileSync(join(root, name), `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`, {
      mode: 0o755,
    })
  await shell(`dledger init --hosts ${HOSTS.join(',')} --groups 2 --cluster-id c --out ${conf}`)
  const files = readdirSync(conf, { recursive: true, encoding: 'utf8' }).filter((name) =>
    /\.(?:yaml|service)$/.test(name),
  )
  for (const name of files) {
    const text = readFileSync(join(conf, name), 'utf8')
    for (const [address] of text.matchAll(ADDRESS))
      if (!addresses.has(address)) addresses.set(address, `127.0.0.1:${await serverPort()}`)
    writeFileSync(join(conf, name), relocated(text, dirname(name)))
  }
  return readFileSync(join(conf, 'README'), 'utf8')
}

function relocated(text: string, host: string): string {
  return text
    .replaceAll(/(?<=[\s=!])\/(?:etc\/dledger(?:\/secrets)?|var\/lib)\b/g, join(conf, host))
    .replaceAll(ADDRESS, (address) => addresses.get(address) ?? address)
}

/** The values of a key in a unit, or in the template of an instance. */
function settings(host: string, unit: string, key: string): string[] {
  const [, instance = ''] = /@(.*)\./.exec(unit) ?? []
  return readFileSync(join(conf, host, unit.replace(`@${instance}`, '@')), 'utf8')
    .split('\n')
    .filter((line) => line.startsWith(`${key}=`))
    .map((line) => line.slice(key.length + 1).replaceAll('%i', instance))
}

function start(host: string, unit: string): void {
  const [, ...args] = settings(host, unit, 'ExecStart').join().split(' ')
  servers.set(`${host}-${unit}`, startLogged([PROGRAM, ...args], logOf(`${host}-${unit}`)))
}

/** Resolves with the exit code and signal. */
function startJoin(host: string): Promise<unknown[]> {
  const of = (key: string): string[] => settings(host, 'dledger-join.service', key)
  mkdirSync(join(conf, host, of('StateDirectory').join()))
  const script = `env ${of('Environment').join(' ')} ${of('ExecStart').join()}`
  joining = spawn('sh', ['-c', script], { env, detached: true, stdio: 'ignore' })
  return once(joining, 'exit')
}

async function awaitLeaders(...ids: readonly number[]): Promise<void> {
  await vi.waitFor(async () => {
    const { groups } = JSON.parse(await cli('status --json || true')) as { groups: { leaderId: number }[] }
    expect(groups.map(({ leaderId }) => leaderId)).toEqual(ids)
  }, WAIT)
}

function cli(words: string): Promise<string> {
  return shell(`DLEDGER_PROFILE=${conf} dledger-cli ${words}`)
}

async function shell(script: string): Promise<string> {
  return (await promisify(execFile)('sh', ['-c', script], { env })).stdout
}

function logOf(server: string): string {
  return join(root, `${server}.log`)
}
