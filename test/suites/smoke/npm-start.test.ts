/** The script of `npm start`. It is part of `npm test`, which CI runs without root in a path with a space. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runCli } from '../../../harness/clients/cli.ts'
import { keepLogs } from '../../../harness/kept-logs.ts'
import { devPorts } from '../../../harness/ports.ts'
import { WAIT } from '../../../harness/wait.ts'

test('npm start runs a cluster that carries a message', async () => {
  const data = mkdtempSync(join(tmpdir(), 'dledger-start-'))
  const [port, peerPort, namesrvPort] = await devPorts()
  const ports = [`--port=${port}`, `--peer-port=${peerPort}`, `--namesrv-port=${namesrvPort}`]
  const child = spawn(process.execPath, ['scripts/start.mjs', '--data', data, ...ports])
  const exited = once(child, 'exit')
  onTestFinished(async () => {
    child.kill()
    await exited
    keepLogs(join(data, 'logs'))
    rmSync(data, { recursive: true })
  })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += String(text)))
  await expect.poll(() => output, WAIT).toContain('Ctrl-C stops')

  const cli = (...args: string[]): Promise<string> =>
    runCli([...args, '-e', `127.0.0.1:${port}`, '--timeout', '50s'])
  await cli('produce', 'hello', 'a first message')
  expect(await cli('consume', 'hello', '-g', 'first', '-n', '1')).toContain('a first message')
})
