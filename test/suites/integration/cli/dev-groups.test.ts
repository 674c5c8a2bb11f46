/** `dledger dev --groups` and `status` on a cluster, with real processes. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { isFree } from '../../../../harness/ports.ts'
import { SLOW_WAIT, WAIT } from '../../../../harness/wait.ts'
import { SilenceError, tryProcess } from '../../../../src/ops/probe.ts'

const BIN = join(import.meta.dirname, '..', '..', '..', '..', 'bin')
const GROUPS = 2

const directory = mkdtempSync(join(tmpdir(), 'dledger-dev-groups-'))
let dev: ChildProcess | undefined
let frozenPid: number | undefined

afterAll(async () => {
  if (frozenPid !== undefined) process.kill(frozenPid, 'SIGCONT')
  if (dev?.exitCode === null) {
    dev.kill('SIGTERM')
    await once(dev, 'exit')
  }
  rmSync(directory, { recursive: true, force: true })
})

test('status reports a dead group of a development cluster until it is removed', async () => {
  const port = await freePorts(3 * GROUPS + 1)
  const ports = {
    port,
    'peer-port': port + GROUPS,
    'metrics-port': port + 2 * GROUPS,
    'namesrv-port': port + 3 * GROUPS,
  }
  const args = Object.entries({ ...ports, data: directory, nodes: 1, groups: GROUPS }).map(
    ([name, value]) => `--${name}=${value}`,
  )
  dev = spawn(process.execPath, [join(BIN, 'dledger.cjs'), 'dev', ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  let output = ''
  for (const stream of [dev.stdout, dev.stderr])
    stream?.on('data', (text: Buffer) => (output += text.toString()))
  await expect.poll(() => output, WAIT).toContain('Ctrl-C stops')
  const viaMember = ['-e', `127.0.0.1:${port}`]
  const viaNameServer = ['-n', `127.0.0.1:${ports['namesrv-port']}`]

  const healthy = await cli('status', '--wait', 'healthy', ...viaNameServer)
  expect(healthy).toEqual({ code: 0, output: expect.stringContaining('2 of 2 broker groups healthy') })
  const members = await cli('member', 'list', ...viaMember, '--broker-group', 'broker-1')
  expect(members).toEqual({ code: 0, output: expect.stringContaining(`127.0.0.1:${port + 1}`) })
  await expect
    .poll(async () => (await cli('topic', 'list', ...viaNameServer)).output, SLOW_WAIT)
    .toMatch(/^hello /m)

  // `dev` would restart a member that is killed.
  frozenPid = Number(/broker-1 member 1 (\d+)/.exec(output)?.[1] ?? expect.unreachable(output))
  const peer = `127.0.0.1:${ports['peer-port'] + 1}`
  await tryProcess(peer)
  process.kill(frozenPid, 'SIGSTOP')
  await expect(tryProcess(peer)).rejects.toThrow(SilenceError)
  const down = await cli('status', ...viaMember)
  expect(down).toEqual({ code: 3, output: expect.stringContaining('broker-1: UNREACHABLE') })

  const removed = await cli('cluster', 'remove', 'broker-1', '--force', '--accept-data-loss', ...viaMember)
  expect(removed).toMatchObject({ code: 0 })
  const after = await cli('status', '--wait', 'healthy', ...viaNameServer)
  expect(after).toEqual({ code: 0, output: expect.not.stringContaining('broker-1') })
})

function cli(...args: readonly string[]): Promise<{ readonly code: unknown; readonly output: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [join(BIN, 'dledger-cli.cjs'), ...args], (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : error.code, output: stdout + stderr }),
    )
  })
}

/** The first of `count` consecutive free ports. */
async function freePorts(count: number): Promise<number> {
  for (;;) {
    const first = 20_000 + Math.floor(Math.random() * 10_000)
    const free = await Promise.all(Array.from({ length: count }, (_, n) => isFree(first + n)))
    if (free.every(Boolean)) return first
  }
}
