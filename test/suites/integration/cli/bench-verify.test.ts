/** `dledger-cli bench` and `verify` against real members. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { cliProgram } from '../../../../harness/clients/cli.ts'
import type { Group } from '../../../../harness/group.ts'
import type { JoinedGroups } from '../../../../harness/joined-groups.ts'
import { freePort } from '../../../../harness/ports.ts'
import { WAIT } from '../../../../harness/wait.ts'
import type { BenchReport } from '../../../../src/ops/bench/bench-report.ts'
import { startCluster } from '../cli-cluster.ts'
import { cli, type Ended } from '../programs.ts'

const LITTLE = ['--max-bytes', '20MiB']

let cluster: JoinedGroups
let group: Group
beforeAll(async () => {
  cluster = await startCluster({ count: 3, config: { topics: { autoCreate: true } } })
  group = cluster.group(0)
})
afterAll(() => cluster.close())

function run(...args: readonly string[]): Promise<Ended> {
  return cli(...args, '-e', group.endpoints.join(','))
}

async function bench(...args: readonly string[]): Promise<BenchReport> {
  const { code, text } = await run('bench', ...args, '--json')
  expect(code, text).toBe(0)
  return JSON.parse(text.split('\n')[0] ?? '') as BenchReport
}

/** Starts a command that runs until `interrupt`, which returns its report. */
function start(...args: readonly string[]) {
  const flags = ['--duration', '10m', '--json', '-e', group.endpoints.join(',')]
  const child = spawn(process.execPath, [cliProgram(), ...args, ...flags])
  onTestFinished(() => void child.kill('SIGKILL'))
  const closed = once(child, 'close')
  let [out, progress] = ['', '']
  child.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()))
  child.stderr.on('data', (chunk: Buffer) => (progress += chunk.toString()))
  const interrupt = async (): Promise<unknown> => {
    child.kill('SIGINT')
    const [code] = await closed
    expect(code, progress + out).toBe(0)
    return JSON.parse(out)
  }
  return { progress: () => progress, interrupt }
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
  await group.createTopic('orders')
  const limits = ['--size', '4MiB', '--max-bytes', '9MiB', '--warmup', '1m']
  const report = await bench('produce', '--topic', 'orders', ...limits)
  expect(report).toMatchObject({ endedBy: 'maxBytes', produce: { messages: 2 } })
  expect(await (await group.leader()).admin.storedMessages('orders')).toBe(2)
})

test('a named topic must exist, and a lasting refusal ends the run with its reason', async () => {
  const missing = await run('bench', 'produce', '--topic', 'absent', ...LITTLE)
  expect(missing).toMatchObject({ code: 1, text: expect.stringContaining('"absent" does not exist') })
  await run('topic', 'create', 'ordered', '--type', 'fifo')
  const refused = await run('bench', 'produce', '--topic', 'ordered', '--duration', '10m', ...LITTLE)
  expect(refused).toMatchObject({ code: 1, text: expect.stringMatching(/refused the run: .*FIFO/) })
})

test('bench and verify outlast the leader, report on SIGINT and leave nothing behind', async () => {
  const leader = await group.healthy()
  const both = start('bench', 'both', '--rate', '50', '--warmup', '0', ...LITTLE)
  const verify = start('verify', '--rate', '50', '--max-outage', '1h')
  await expect.poll(both.progress, WAIT).toMatch(/consumed [1-9]/)
  await expect.poll(verify.progress, WAIT).toMatch(/sending: [1-9]\d* acknowledged/)
  await leader.signal('SIGKILL')
  const [verified, report] = await Promise.all([
    verify.interrupt(),
    // The first line with errors may still count messages from before the kill.
    vi
      .waitFor(
        () => expect(both.progress()).toMatch(/errors [1-9].*\n[^]*sent [1-9]\d*\/s, consumed [1-9]/),
        WAIT,
      )
      .then(both.interrupt),
  ])

  expect(verified).toMatchObject({ verdict: 'pass', lost: 0, duplicated: 0, reordered: 0, cleanedUp: true })
  expect(report).toMatchObject({ endedBy: 'interrupted', cleanedUp: true })
  expect((report as BenchReport).endToEndLatencyMs?.p50).toBeGreaterThan(0)
  for (const kind of ['topic', 'group']) {
    expect(await run(kind, 'list')).toEqual({
      code: 0,
      text: expect.not.stringMatching(/dledger-(bench|verify)/),
    })
  }
})

test('verify is inconclusive when no member answers', async () => {
  const { code, text } = await cli('verify', '-e', `127.0.0.1:${await freePort()}`, '--json')
  expect(code).toBe(2)
  expect(text).toContain('"verdict":"inconclusive"')
})
