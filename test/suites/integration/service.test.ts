/** What a service manager and an operator's tools do to real servers. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test, vi } from 'vitest'
import { cliProgram, tryCli } from '../../../harness/clients/cli.ts'
import { Group } from '../../../harness/group.ts'
import { freePort } from '../../../harness/ports.ts'
import { PROGRAM } from '../../../harness/processes.ts'
import { namesrvUnit } from '../../../src/ops/deployment/systemd-units.ts'
import { ownershipFault } from '../../../src/ops/member/member-user.ts'

const WAIT = { timeout: 90_000, interval: 100 }
const TEST_MS_MAX = 300_000
const USER = { uid: 4_242, gid: 4_242 }

function temporaryDirectory(): string {
  const directory = fs.mkdtempSync(join(tmpdir(), 'dledger-service-'))
  onTestFinished(() => fs.rmSync(directory, { recursive: true, force: true }))
  return directory
}

/** Starts a name server as its unit does, with a file as the journal. */
function startUnit(config: string) {
  const directory = temporaryDirectory()
  const [file, journal] = [join(directory, 'namesrv.yaml'), join(directory, 'journal')]
  fs.writeFileSync(file, config)
  const stream = fs.openSync(journal, 'a')
  const { dev, ino } = fs.fstatSync(stream, { bigint: true })
  const env = {
    ...process.env,
    DLEDGER_RESULT_FILE: join(directory, 'result'),
    JOURNAL_STREAM: `${dev}:${ino}`,
  }
  const server = spawn(process.execPath, [PROGRAM, 'namesrv', '-c', file], {
    env,
    stdio: ['ignore', stream, stream],
  })
  fs.closeSync(stream)
  onTestFinished(() => void server.kill('SIGKILL'))
  /** The exit code of the unit's commands under `key`. */
  const run = (key: string): Promise<unknown> => {
    const lines = namesrvUnit({ groups: [{ name: 'broker-0' }] })
      .split('\n')
      .filter((line) => line.startsWith(`${key}=`))
    const script = lines.map((line) => line.slice(key.length + 1).replaceAll('$$', '$')).join(' && ')
    const options = { env: { ...env, MAINPID: String(server.pid) } }
    return new Promise((resolve) =>
      execFile('sh', ['-c', script], options, (error) => resolve(error?.code ?? 0)),
    )
  }
  return { file, server, run, journal: () => fs.readFileSync(journal, 'utf8') }
}

test(
  "the unit's commands report the result of a start and of a reload, and errors have their priority",
  async () => {
    const config = `listen: 127.0.0.1:${await freePort()}\n`
    const unit = startUnit(config)
    expect(await unit.run('ExecStartPost')).toBe(0)
    expect(await unit.run('ExecReload')).toBe(0)
    fs.appendFileSync(unit.file, 'lisen: 1\n')
    expect(await unit.run('ExecReload')).toBe(1)
    await vi.waitFor(() => expect(unit.journal()).toMatch(/^<3>\{.*configuration not reloaded/m), WAIT)
    expect(unit.journal()).toMatch(/^<6>\{.*boot success/m)

    const second = startUnit(config)
    const exited = once(second.server, 'exit')
    expect(await second.run('ExecStartPost')).toBe(1)
    expect(await exited).toEqual([1, null])
    expect(second.journal()).toMatch(/^<3>error: cannot listen .*EADDRINUSE/m)
  },
  TEST_MS_MAX,
)

test(
  'a server that gets SIGHUP while it is loading starts, and then reloads',
  async () => {
    const directory = temporaryDirectory()
    const file = join(directory, 'namesrv.yaml')
    fs.writeFileSync(file, `listen: 127.0.0.1:${await freePort()}\n`)
    // Sends the signal when the launcher has run and no module of the server is loaded.
    const script = `require(${JSON.stringify(PROGRAM)}); process.kill(process.pid, 'SIGHUP')`
    const launcher = join(directory, 'launcher.cjs')
    fs.writeFileSync(launcher, script)
    const server = spawn(process.execPath, [launcher, 'namesrv', '-c', file])
    onTestFinished(() => void server.kill('SIGKILL'))
    let log = ''
    server.stderr.on('data', (chunk: Buffer) => (log += String(chunk)))
    await vi.waitFor(() => expect(log).toMatch(/configuration reloaded/), WAIT)
    await vi.waitFor(() => expect(log).toMatch(/boot success/), WAIT)
  },
  TEST_MS_MAX,
)

test.runIf(process.getuid?.() === 0)(
  "an offline command under root leaves all files to the directory's owner",
  async () => {
    const directory = temporaryDirectory()
    const [file, home] = [join(directory, 'member.yaml'), join(directory, 'home')]
    const data = join(home, 'new', 'data')
    fs.mkdirSync(home)
    fs.chownSync(home, USER.uid, USER.gid)
    fs.writeFileSync(file, JSON.stringify({ id: 1, data, members: [{ id: 1, client: 'a:1', peer: 'a:2' }] }))
    expect(await tryCli(['member', 'init', '-c', file, '--cluster-id', 'c'])).toMatchObject({ code: 0 })
    const names = fs.readdirSync(home, { recursive: true, encoding: 'utf8' })
    expect(names).toContain('new/data/identity.json')
    expect(names.filter((name) => fs.statSync(join(home, name)).uid !== USER.uid)).toEqual([])
    expect(ownershipFault(data, USER)).toBeUndefined()

    fs.chownSync(join(data, 'identity.json'), 0, 0)
    expect(ownershipFault(data, USER)).toEqual({
      message: expect.stringContaining('identity.json, which belongs to root'),
      advice: expect.stringContaining(`:${USER.gid} ${data}`),
    })
  },
  TEST_MS_MAX,
)

test(
  'cluster restart restarts every member of a group',
  async () => {
    const group = await Group.start()
    onTestFinished(() => group.close())
    const before = group.pids
    const requests = temporaryDirectory()
    // The command only leaves a request, so it returns before the member has stopped.
    const command = `touch ${requests}/{id}`
    const args = ['cluster', 'restart', '--json', '--exec', command, '-e', group.endpoints.join(',')]
    const restart = promisify(execFile)(process.execPath, [cliProgram(), ...args])
    onTestFinished(() => void restart.child.kill('SIGKILL'))
    const order: number[] = []
    while (order.length < group.members.length) {
      const name = await vi.waitUntil(() => fs.readdirSync(requests)[0], WAIT)
      fs.rmSync(join(requests, name))
      const member = group.member(Number(name))
      order.push(member.id)
      await member.signal('SIGTERM')
      member.start()
    }
    const { stdout } = await restart
    expect(JSON.parse(stdout)).toMatchObject({ steps: order.map((id) => ({ id })), dryRun: false })
    expect(group.pids.filter((pid) => before.includes(pid))).toEqual([])
  },
  TEST_MS_MAX,
)
