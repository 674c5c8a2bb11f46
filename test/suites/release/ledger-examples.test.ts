/** The key-value store and the single job, on a package installed from its tarball. pip downloads gRPC for Python. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { Client } from '../../../src/client/index.ts'
import type { TestBroker } from '../../../src/testing/api.ts'
import { CHECKOUT, npm, pack, publicDirectory } from '../integration/package/installed-package.ts'

const EXAMPLES = ['kv-store.ts', 'single-job.py']
const WAIT = { timeout: 120_000, interval: 100 }

let project = ''
let broker: TestBroker
let client: Client

beforeAll(async () => {
  project = publicDirectory()
  const run = (file: string, ...args: string[]) => promisify(execFile)(file, args, { cwd: project })
  writeFileSync(join(project, 'package.json'), '{ "private": true, "type": "module" }')
  for (const name of EXAMPLES) copyFileSync(join(CHECKOUT, 'examples', name), join(project, name))
  await npm(
    project,
    'install',
    '--ignore-scripts',
    await pack(CHECKOUT, project, '--ignore-scripts'),
    '@types/node@20.19.43',
  )
  const flags = '--strict --skipLibCheck --module nodenext --target es2022 --types node'.split(' ')
  await run(join(CHECKOUT, 'node_modules/.bin/tsc'), ...flags, 'kv-store.ts')
  await run('python3', '-m', 'venv', 'venv')
  const versions = join(CHECKOUT, 'test/suites/interop/python/requirements.txt')
  await run('venv/bin/pip', 'install', '--no-compile', '-c', versions, 'grpcio', 'grpcio-tools')
  const installed = createRequire(join(project, 'package.json'))
  broker = await installed('dledger/testing').startBroker({ nodes: 3 })
  client = await installed('dledger').connect({ endpoints: broker.endpoints, timeoutMs: WAIT.timeout })
})

afterAll(async () => {
  await client?.close()
  await broker?.stop()
  rmSync(project, { recursive: true, force: true })
})

test.each(EXAMPLES)('%s has under 60 lines', (name) => {
  expect(readFileSync(join(project, name), 'utf8').trimEnd().split('\n').length).toBeLessThan(60)
})

test('copies of the store agree through a leader kill, and a new copy starts from a snapshot', async () => {
  const ledger = client.ledger('example-kv')
  const [first, second] = await Promise.all([startStore(), startStore()])
  expect(await second('GET', 'color')).toBe('404 ')
  expect(await first('PUT', 'color', 'blue')).toBe('200 ')
  expect(await second('PUT', 'color', 'red')).toBe('200 blue')
  await broker.kill('leader')
  await broker.leader()
  expect(await first('GET', 'color')).toBe('200 red')

  await ledger.update({ entriesMax: 16 })
  for (let count = 1; count <= 40; count++)
    expect(await first('PUT', 'count', `${count}`)).toBe(`200 ${count - 1 || ''}`)
  expect((await ledger.status()).firstIndex).toBeGreaterThan(2)
  const third = await startStore()
  expect(await third('GET', 'count')).toBe('200 40')
  expect(await third('DELETE', 'color')).toBe('200 red')
  expect(await second('GET', 'color')).toBe('404 ')
  await broker.restart()
})

test('the job moves on from a paused host and from one that quits, and stops when no member answers', async () => {
  const first = start('venv/bin/python', 'single-job.py')
  await expect.poll(first.output, WAIT).toContain('working')
  const second = start('venv/bin/python', 'single-job.py')
  first.child.kill('SIGSTOP')
  await expect.poll(second.output, WAIT).toContain('working')
  first.child.kill('SIGCONT')
  await expect.poll(first.output, WAIT).toContain('lost the lease')
  second.child.kill('SIGINT')
  await expect.poll(first.output, WAIT).toContain('lost the lease\nworking')

  const turns: number[] = []
  for await (const entry of client.ledger('example-job').read()) {
    const pid = Number(entry.text().split(':').at(-1))
    if (pid !== turns.at(-1)) turns.push(pid)
  }
  expect(turns).toEqual([first.child.pid, second.child.pid, first.child.pid])

  for (const member of [1, 2, 3]) await broker.kill(member)
  await expect.poll(first.output, WAIT).toMatch(/lost the lease\n$/)
  await expect.poll(first.retries, WAIT).toBeGreaterThan(0)
})

function start(
  program: string,
  script: string,
  ...args: string[]
): { child: ChildProcess; output: () => string; retries: () => number } {
  const env = { PYTHONPATH: 'node_modules/dledger/proto' }
  const child = spawn(program, [script, broker.endpoints.join(), ...args], { cwd: project, env })
  onTestFinished(() => void child.kill('SIGKILL'))
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (output += data))
  const retry = /^retrying: .*\n/gm
  return { child, output: () => output.replace(retry, ''), retries: () => output.match(retry)?.length ?? 0 }
}

async function startStore(): Promise<(method: string, key: string, body?: string) => Promise<string>> {
  const { output } = start(process.execPath, 'kv-store.js', '0')
  await expect.poll(output, WAIT).toContain('listening')
  const port = /port: (\d+)/.exec(output())?.[1]
  return async (method, key, body) => {
    const response = await fetch(`http://127.0.0.1:${port}/${key}`, { method, body })
    return `${response.status} ${await response.text()}`
  }
}
