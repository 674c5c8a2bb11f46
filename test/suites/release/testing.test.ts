/** `dledger/testing` from the tarball, in a project outside the checkout. npm downloads the test runners. Needs /proc. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { CHECKOUT, npm, pack, publicDirectory } from '../integration/package/installed-package.ts'

const RUNNERS = ['jest@29.7.0', 'vitest@4.1.12', '@types/node@20.19.43']
const RUN_MS_MAX = 120_000
const IMPORTS = `import { connect } from 'dledger'; import { startBroker } from 'dledger/testing';`
const REQUIRES = `const { connect } = require('dledger'); const { startBroker } = require('dledger/testing');`

const STORY = `async () => {
  const broker = await startBroker({ topics: ['orders'] })
  const client = await connect({ endpoints: broker.endpoints, spool: { directory: 'spool-' + process.pid } })
  await client.send('orders', { body: Buffer.from('a'), keys: ['k'], properties: { p: 'v' } })
  const listed = await broker.messages('orders')
  same(listed.map((message) => [message.text(), message.keys, message.properties]), [['a', ['k'], { p: 'v' }]])
  const [message] = await client.consumer({ topic: 'orders', group: 'billing' }).receive()
  same(await broker.caughtUp('billing', { timeoutMs: 100 }).catch((error) => error instanceof Error), true)
  await message.ack()
  await broker.caughtUp('billing')
  await broker.reset()
  await client.send('orders', { body: new TextEncoder().encode('b') })
  same((await broker.messages('orders')).map((message) => message.text()), ['b'])
  await client.close()
  await broker[Symbol.asyncDispose]()
}`
const TESTS = `test('uses a broker', ${STORY}); test('forgets to stop one', async () => { await startBroker() })`
const SAME = 'const same = (actual, expected) => expect(actual).toStrictEqual(expected);'
const IN_THREAD = `import { once } from 'node:events'; import { readdirSync } from 'node:fs'
  import { isMainThread, Worker } from 'node:worker_threads'
  if (isMainThread) {
    await once(new Worker(new URL(import.meta.url)), 'exit')
    while (readdirSync(process.env.TMPDIR).length > 0) await new Promise((resolve) => setTimeout(resolve, 50))
  } else await startBroker()`

let project = ''

beforeAll(async () => {
  project = publicDirectory()
  write('package.json', '{ "private": true }')
  await npm(
    project,
    'install',
    '--ignore-scripts',
    await pack(CHECKOUT, project, '--ignore-scripts'),
    ...RUNNERS,
  )
})

afterAll(() => rmSync(project, { recursive: true, force: true }))

test.each(['forks', 'threads'])('works under vitest with %s and fake timers', async (pool) => {
  write('vitest.test.mjs', `${IMPORTS} ${SAME} vi.useFakeTimers(); ${TESTS}`)
  const flags = ['--globals', `--pool=${pool}`, `--testTimeout=${RUN_MS_MAX}`]
  expect(await run('node_modules/vitest/vitest.mjs', 'run', 'vitest.test.mjs', ...flags)).toMatch(
    /2 passed.*exit 0$/s,
  )
})

test('works under node:test with fake timers', async () => {
  const runner = `import { mock, test } from 'node:test'; import { deepStrictEqual as same } from 'node:assert';`
  write('node.test.mjs', `${IMPORTS} ${runner} mock.timers.enable(); ${TESTS}`)
  expect(await run('--test', 'node.test.mjs')).toMatch(/pass 2.*exit 0$/s)
})

test('works under Jest as CommonJS, with fake timers from before it loads', async () => {
  write('jest.test.js', `jest.useFakeTimers(); ${REQUIRES} ${SAME} ${TESTS}`)
  const flags = ['--detectOpenHandles', `--testTimeout=${RUN_MS_MAX}`]
  const output = await run('node_modules/jest/bin/jest.js', 'jest.test.js', ...flags)
  expect(output).toMatch(/2 passed.*exit 0$/s)
  expect(output).not.toContain('open handle')
})

test('has types for ES modules and for CommonJS', async () => {
  const program = `${IMPORTS}
    export async function main(): Promise<number> {
      await using broker = await startBroker({ nodes: 3 })
      await connect({ endpoints: broker.endpoints })
      // @ts-expect-error
      await broker.kill('follower')
      return broker.restart('leader')
    }`
  const files = ['typed.mts', 'typed.cts']
  for (const file of files) write(file, program)
  const flags = '--noEmit --strict --module node16 --target es2022 --types node'.split(' ')
  expect(await run(join(CHECKOUT, 'node_modules/typescript/bin/tsc'), ...flags, ...files)).toBe('exit 0')
})

test.each([
  ['a bad key', `await startBroker({ set: { 'retention.hourz': 1 } })`, /did not start.*hourz/s],
  ['a bad topic', `await startBroker({ topics: ['no spaces'] })`, /did not start.*no spaces/s],
  [
    'an aborted start',
    'const c = new AbortController(), s = startBroker({ signal: c.signal }); c.abort(); await s',
    /AbortError/,
  ],
  ['the end of the thread of a test, while its process lives on', IN_THREAD, /exit 0$/],
  ['an exit during the start', 'startBroker(); setTimeout(() => process.exit(3), 400)', /exit 3$/],
  [
    'a kill of the process group of the test while a member is paused',
    `await (await startBroker({ nodes: 3 })).pause(2); process.kill(-process.pid, 'SIGKILL')`,
    /exit SIGKILL$/,
  ],
])('leaves nothing after %s', async (_, program, expected) => {
  write('program.mjs', `${IMPORTS} ${program}`)
  expect(await run('program.mjs')).toMatch(expected)
})

function write(file: string, text: string): void {
  writeFileSync(join(project, file), text)
}

/** Runs Node in the project, checks that no process or file of a broker stays, and returns the output and the exit status. */
async function run(...args: readonly string[]): Promise<string> {
  const temporary = mkdtempSync(join(project, 'tmp-'))
  const env = { PATH: process.env['PATH'], TMPDIR: temporary, NO_COLOR: '1' }
  const child = spawn(process.execPath, args, { cwd: project, env, detached: true, timeout: RUN_MS_MAX })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text))
  const [code, signal] = await once(child, 'close')
  await expect.poll(processesOfProject, { timeout: RUN_MS_MAX }).toEqual([])
  expect(readdirSync(temporary).filter((name) => name.includes('dledger'))).toEqual([])
  return `${output}exit ${code ?? signal}`
}

function processesOfProject(): string[] {
  return readdirSync('/proc').filter((pid) => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(project)
    } catch {
      return false
    }
  })
}
