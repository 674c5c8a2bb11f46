/** What `dev` runs without `--json`, as its welcome reports it. One test occupies a default port. */
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freePort } from '../../../harness/ports.ts'
import { PROGRAM, sendSignal, track } from '../../../harness/processes.ts'
import { METRICS_PORT } from '../../../src/ops/dev/dev-plan.ts'

test('an ephemeral cluster of three runs its name server in the supervisor', async () => {
  const { welcome, pid } = await start('--ephemeral', '--nodes=3')
  expect(welcome).toContain(`name server ${pid},`)
})

test('metrics stay off if their default port is taken', async () => {
  const other = createServer()
  // An error means that another program has taken the port already.
  await new Promise((resolve) =>
    other.on('error', resolve).on('listening', resolve).listen(METRICS_PORT, '127.0.0.1'),
  )
  onTestFinished(() => void other.close())
  const ports: string[] = []
  for (const flag of ['port', 'namesrv-port', 'peer-port']) ports.push(`--${flag}=${await freePort()}`)
  expect((await start('--nodes=1', ...ports)).welcome).toMatch(/metrics +off/)
})

function start(...flags: readonly string[]): Promise<{ welcome: string; pid: number | undefined }> {
  const cwd = mkdtempSync(join(tmpdir(), 'dledger-welcome-'))
  const env = { ...process.env, TMPDIR: cwd }
  const child = track(spawn(process.execPath, [PROGRAM, 'dev', ...flags], { cwd, env }))
  onTestFinished(async () => {
    await sendSignal(child, 'SIGTERM')
    rmSync(cwd, { recursive: true })
  })
  return new Promise((resolve, reject) => {
    let welcome = ''
    child.once('close', () => reject(new Error(`dev has ended: ${welcome}`)))
    for (const stream of [child.stdout, child.stderr])
      stream?.on('data', (chunk) => {
        welcome += String(chunk)
        if (welcome.includes('Ctrl-C stops')) resolve({ welcome, pid: child.pid })
      })
  })
}
