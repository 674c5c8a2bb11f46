/** `dledger-cli` with real pipes, a name server, and an endpoint that never answers. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer, text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import type { Group } from '../../../../harness/group.ts'
import type { JoinedGroups } from '../../../../harness/joined-groups.ts'
import { NameServerProcess } from '../../../../harness/name-server.ts'
import { freePort } from '../../../../harness/ports.ts'
import { SLOW_WAIT } from '../../../../harness/wait.ts'
import { IN_LAST_GROUP, startCluster } from '../cli-cluster.ts'
import { cli } from '../programs.ts'

const PROGRAM = join(import.meta.dirname, '..', '..', '..', '..', 'bin', 'dledger-cli.cjs')
const BINARY = Buffer.from('\xef\xbb\xbfa\r\n\r\nb\xff\xfe\r\n', 'latin1')

const folder = mkdtempSync(join(tmpdir(), 'dledger-cli-input-'))
const sockets: Socket[] = []
const silentServer = createServer((socket) => sockets.push(socket.on('error', () => undefined)))
let silent: string
let nameServer: NameServerProcess
let cluster: JoinedGroups
let group: Group

beforeAll(async () => {
  const port = await freePort()
  await once(silentServer.listen(port, '127.0.0.1'), 'listening')
  silent = `127.0.0.1:${port}`
  nameServer = new NameServerProcess(`127.0.0.1:${await freePort()}`, folder)
  nameServer.start()
  cluster = await startCluster({ config: { nameServers: [nameServer.address] } })
  group = cluster.group(0)
})

afterAll(async () => {
  for (const socket of sockets) socket.destroy()
  silentServer.close()
  await Promise.all([cluster.close(), nameServer.kill()])
  rmSync(folder, { recursive: true })
})

function start(line: string) {
  return spawn(process.execPath, [PROGRAM, ...line.split(' '), '-e', group.endpoints.join(',')])
}

/** Runs a command that must succeed. Without `input`, its standard input stays open and silent. */
async function run(line: string, input?: Buffer | string): Promise<{ out: Buffer; notes: string }> {
  const child = start(line)
  if (input !== undefined) child.stdin.end(input)
  const [out, notes, [code]] = await Promise.all([
    buffer(child.stdout),
    text(child.stderr),
    once(child, 'exit'),
  ])
  expect(code, notes).toBe(0)
  return { out, notes }
}

const json = async (line: string): Promise<unknown> =>
  JSON.parse((await run(`${line} --json`)).out.toString())

test('produce sends piped data however late, lines, or a test body on request, and a dry run predicts a reset', async () => {
  await run(['topic create t --type normal --queues 1', ...IN_LAST_GROUP].join(' '))
  await run('produce t --key k1 --key k2 --property region=eu', BINARY)
  await run('produce t --lines', Buffer.from('\uFEFFone\r\n\ntwo', 'utf16le'))
  await run('produce t --size 5', '')
  const [empty, slow] = [start('produce t'), start('produce t')]
  empty.stdin.end()
  expect(await Promise.all([text(empty.stderr), once(empty, 'exit')])).toEqual([
    expect.stringContaining('a message needs a body'),
    [64, null],
  ])
  expect(String(await once(slow.stderr, 'data'))).toContain('Waiting for the body on standard input')
  slow.stdin.end('late')
  await once(slow, 'exit')
  expect(await json('message browse t')).toMatchObject({
    messages: [
      { bodyBase64: BINARY.toString('base64'), keys: ['k1', 'k2'], properties: { region: 'eu' } },
      ...['one', 'two', 'hello', 'late'].map((bodyText) => ({ bodyText })),
    ],
  })

  await run('group create g --from EARLIEST')
  const reset = 'group reset g --topic t --to-time 4102444800'
  const expected = { time: '2100-01-01T00:00:00.000Z', queues: [{ queueId: 0, offset: 5 }] }
  expect(await json(`${reset} --dry-run`)).toMatchObject({ ...expected, dryRun: true })
  expect(await json('consume t -g g -n 1')).toMatchObject({
    offset: 0,
    bodyBase64: BINARY.toString('base64'),
  })
  expect(await json(`${reset} --yes`)).toMatchObject(expected)
})

test('consume acknowledges only what it has written whole', async () => {
  const bodies = [Buffer.from(`\uFEFF${'long '.repeat(1_000)}`), Buffer.alloc(1_000_000, BINARY)]
  await run(['topic create whole --queues 1', ...IN_LAST_GROUP].join(' '))
  for (const body of bodies) await run('produce whole', body)
  const { out } = await run('consume whole -g file --from earliest -n 2')
  expect(bodies.map((body) => out.includes(body))).toEqual([true, true])
  expect(await json('consume whole -n 1')).toMatchObject({ body: String(bodies[0]) })

  // The reader ends while the second body, which exceeds the pipe, is being written.
  const cut = start('consume whole -g cut --from earliest -n 2')
  await once(cut.stdout, 'readable')
  await vi.waitFor(
    async () => expect(await json('group describe cut')).toMatchObject({ summary: { inFlight: 2 } }),
    SLOW_WAIT,
  )
  cut.stdout.destroy()
  expect(await text(cut.stderr)).not.toContain('acknowledged')
})

test('ledger entries come back unaltered, also beyond the capacity of a pipe', async () => {
  const large = Buffer.alloc(3_000_000, BINARY)
  await run('ledger create l --bytes 1GB --age 72h')
  await run('ledger append l', BINARY)
  await run('ledger append l --file -', large)
  expect((await run('ledger read l --to 3 --lines')).out.toString('latin1')).toBe(
    '\xef\xbb\xbfa\n\nb\xff\xfe\n',
  )
  expect((await run('ledger read l --from 4 --raw')).out.equals(large)).toBe(true)
})

test('members are found through the name server that answers', async () => {
  const list = async (): Promise<number> =>
    (await cli('topic', 'list', '-n', `${silent};${nameServer.address}`)).code
  await expect.poll(list, SLOW_WAIT).toBe(0)
})

test('a command reaches the cluster of the current context', async () => {
  vi.stubEnv('DLEDGER_CONTEXTS_FILE', join(folder, 'contexts.json'))
  onTestFinished(() => void vi.unstubAllEnvs())
  await cli('context', 'set', 'here', group.endpoints.join(','))
  await cli('context', 'use', 'here')
  const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, 'member', 'list'], { cwd: folder })
  expect(stdout).toContain(group.endpoints[0])
})

test('a change that times out says that its outcome is unknown, and a read does not', async () => {
  const change = await cli('topic', 'create', 'u', '-e', silent, '--timeout', '300ms')
  expect(change).toEqual({
    code: 1,
    text: expect.stringMatching(/timed out after 0.3 s\nThe outcome is unknown/),
  })
  const read = await cli('--timeout', '300ms', 'ledger', 'read', 'l', '-e', silent)
  expect(read).toEqual({ code: 1, text: 'error: timed out after 0.3 s\n' })
  expect(await cli('message', 'search', 't', 'text', '-e', silent, '--timeout', '300ms')).toEqual(read)
})
