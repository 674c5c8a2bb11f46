/** `dledger-cli bench` against real members. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Group } from '../../harness/group.ts'
import type { BenchReport } from '../../src/cli/bench/bench-report.ts'
import { cli, type Ended } from './programs.ts'

const CLI = join(import.meta.dirname, '..', '..', 'bin', 'dledger-cli.cjs')
const LITTLE = ['--max-bytes', '20MiB']

let group: Group
beforeAll(async () => {
  group = await Group.start({ config: { topics: { autoCreate: true } } })
})
afterAll(() => group.close())

function run(...args: readonly string[]): Promise<Ended> {
  return cli(...args, '-e', group.endpoints.join(','))
}

async function bench(...args: readonly string[]): Promise<BenchReport> {
  const { code, text } = await run('bench', ...args, '--json')
  expect(code, text).toBe(0)
  return JSON.parse(text.split('\n')[0] ?? '') as BenchReport
}

test('consume fills a temporary topic and drains it', async () => {
  const report = await bench(
    'consume',
    '--count',
    '320',
    '--batch',
    '16',
    '--duration',
    '1m',
    '--namespace',
    'live',
  )
  expect(report).toMatchObject({
    endedBy: 'drained',
    consume: { messages: 320 },
    produce: null,
    cleanedUp: true,
  })
})

test('produce stops at --max-bytes, and keeps a named topic with its messages', async () => {
  await run('topic', 'create', 'orders')
  const limits = ['--size', '4MiB', '--max-bytes', '9MiB', '--warmup', '1m']
  const report = await bench('produce', '--topic', 'orders', ...limits)
  expect(report).toMatchObject({ endedBy: 'maxBytes', produce: { messages: 2 } })
  expect((await run('topic', 'list')).text).toContain('orders')
})

test('a named topic must exist, and a lasting refusal ends the run with its reason', async () => {
  const missing = await run('bench', 'produce', '--topic', 'absent', ...LITTLE)
  expect(missing).toMatchObject({ code: 1, text: expect.stringContaining('"absent" does not exist') })
  await run('topic', 'create', 'ordered', '--type', 'fifo')
  const refused = await run('bench', 'produce', '--topic', 'ordered', '--duration', '10m', ...LITTLE)
  expect(refused).toMatchObject({ code: 1, text: expect.stringMatching(/refused the run: .*FIFO/) })
})

test('both continues after the loss of the leader, reports on SIGINT and leaves nothing behind', async () => {
  const leader = await group.healthy()
  const args = ['bench', 'both', '--rate', '200', '--warmup', '0', '--duration', '10m', ...LITTLE, '--json']
  const child = spawn(process.execPath, [CLI, ...args, '-e', group.endpoints.join(',')])
  onTestFinished(() => void child.kill('SIGKILL'))
  const closed = once(child, 'close')
  let [out, progress] = ['', '']
  child.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()))
  child.stderr.on('data', (chunk: Buffer) => (progress += chunk.toString()))
  await expect.poll(() => progress, { timeout: 40_000 }).toMatch(/consumed [1-9]/)
  await leader.signal('SIGKILL')
  // The first line with errors may still count messages from before the kill.
  await expect
    .poll(() => progress, { timeout: 40_000 })
    .toMatch(/errors [1-9].*\n[^]*sent [1-9]\d*\/s, consumed [1-9]/)
  child.kill('SIGINT')

  const [code] = await closed
  expect(code, progress + out).toBe(0)
  const report = JSON.parse(out) as BenchReport
  expect(report).toMatchObject({ endedBy: 'interrupted', cleanedUp: true })
  expect(report.endToEndLatencyMs?.p50).toBeGreaterThan(0)
  for (const kind of ['topic', 'group']) {
    expect(await run(kind, 'list')).toMatchObject({
      code: 0,
      text: expect.not.stringContaining('dledger-bench'),
    })
  }
})
