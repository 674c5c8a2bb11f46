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
import type { Group } from '../../../harness/group.ts'
import type { JoinedGroups } from '../../../harness/joined-groups.ts'
import { NameServerProcess } from '../../../harness/name-server.ts'
import { freePort } from '../../../harness/ports.ts'
import { SLOW_WAIT } from '../../../harness/wait.ts'
import { IN_LAST_GROUP, startCluster } from './cli-cluster.ts'
import { cli } from './programs.ts'

const PROGRAM = join(import.meta.dirname, '..', '..', '..', 'bin', 'dledger-cli.cjs')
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

/** Runs a command that must succeed. Without `input`, its standard input stays open and silent. */
async function run(line: string, input?: Buffer | string): Promise<{ out: Buffer; notes: string }> {
  const child = spawn(process.execPath, [PROGRAM, ...line.split(' '), '-e', group.endpoints.join(',')])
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

test('produce sends piped data, lines, or the default body, and a dry run predicts a reset', async () => {
  await run(['topic create t --type normal --queues 1', ...IN_LAST_GROUP].join(' '))
  await run('produce t --key k1 --key k2 --property region=eu', BINARY)
  await run('produce t --lines', Buffer.from('\uFEFFone\r\n\ntwo', 'utf16le'))
  expect((await run('produce t', '')).notes).not.toContain('standard input')
  expect((await run('produce t')).notes).toContain('standard input was silent')
  expect(await json('message browse t')).toMatchObject({
    messages: [
      { bodyBase64: BINARY.toString('base64'), keys: ['k1', 'k2'], properties: { region: 'eu' } },
      ...['one', 'two', 'hello', 'hello'].map((bodyText) => ({ bodyText })),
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
  expect(await json(reset)).toMatchObject(expected)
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
