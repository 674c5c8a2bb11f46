/** Servers whose own log cannot be written, or is rotated or deleted under them. */
import { type ChildProcess, spawn } from 'node:child_process'
import {
  appendFileSync,
  closeSync,
  constants,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { freePort } from '../../../harness/ports.ts'
import { killHard, PROGRAM, track } from '../../../harness/processes.ts'
import { SYSTEM_PROBES } from '../../../src/ops/doctor/probes.ts'
import { editConfig } from '../integration/programs.ts'
import { exitOf, ext4Disk, reportOf, run, SOON, send, smallDisk, startGroup, whileFrozen } from './host.ts'

interface Output {
  readonly stderr?: number | 'pipe'
  readonly logFile?: string
  /** Runs when the process exists. */
  readonly block?: (child: ChildProcess) => void
  readonly nodeOptions?: readonly string[]
}

const FILL_STANDARD_ERROR = `import { writeSync } from 'node:fs'
const { fd } = process.stderr
setInterval(() => { try { for (;;) writeSync(fd, ' '.repeat(64)) } catch {} }, 50).unref()`

const OUTPUTS: Record<string, () => Output> = {
  'logFile on a full disk': () => ({ logFile: fullFile() }),
  'logFile in a stalled pipe': () => ({ logFile: fullPipe() }),
  'standard error on a full disk': () => ({ stderr: opened(fullFile(), 'a') }),
  'standard error in a stalled pipe': () => ({ stderr: opened(fullPipe(), 'w') }),
  'standard error in a stalled socket': () => ({
    stderr: 'pipe',
    nodeOptions: ['--import', `data:text/javascript,${encodeURIComponent(FILL_STANDARD_ERROR)}`],
  }),
  'standard error in a closed socket': () => ({ stderr: 'pipe', block: (child) => child.stderr?.destroy() }),
}

function opened(path: string, flags: string | number): number {
  const descriptor = openSync(path, flags)
  onTestFinished(() => closeSync(descriptor))
  return descriptor
}

function fullFile(): string {
  const file = join(smallDisk(1), 'full.log')
  expect(() => appendFileSync(file, Buffer.alloc(2 << 20, '\n'))).toThrow('ENOSPC')
  return file
}

function fullPipe(): string {
  const path = join(smallDisk(1), 'pipe')
  run('mkfifo', path)
  writeSync(opened(path, constants.O_RDWR | constants.O_NONBLOCK), Buffer.alloc(2 << 20))
  return path
}

function startServer(
  command: string,
  config: string,
  { stderr, block, nodeOptions = [] }: Output,
): ChildProcess {
  const args = [...nodeOptions, PROGRAM, command, '-c', config]
  const child = track(spawn(process.execPath, args, { stdio: ['ignore', 'ignore', stderr ?? 'ignore'] }))
  onTestFinished(() => killHard(child))
  block?.(child)
  return child
}

const textOf = (file: string) => (): string => readFileSync(file, 'utf8')

describe.each(Object.entries(OUTPUTS))('%s', (_, create) => {
  test('a member serves and warns, and exits at a signal, at a fatal error and at a refused start', async () => {
    const output = create()
    const { group, member } = await startGroup()
    await group.killAll()
    editConfig(member, { logFile: output.logFile, bootstrap: undefined })
    const start = (): ChildProcess => {
      member.process = startServer('broker', member.configFile, output)
      return member.process
    }
    const first = start()
    await group.healthy()
    first.kill('SIGHUP')
    expect(await send(member)).toBe('ok')
    first.kill('SIGTERM')
    expect(await exitOf(member)).toBe(0)

    start()
    await group.healthy()
    await member.signal('SIGHUP')
    await expect.poll(() => reportOf(member), SOON).toContain('log lines cannot be written to')
    renameSync(member.dataFolder, `${member.dataFolder}-moved`)
    expect(await exitOf(member)).toBe(1)
    start()
    expect(await exitOf(member)).toBe(78)
  })

  test('a name server serves, and exits at a signal', async () => {
    const output = create()
    const [config, listen] = [join(smallDisk(1), 'namesrv.yaml'), `127.0.0.1:${await freePort()}`]
    writeFileSync(config, JSON.stringify({ listen, logFile: output.logFile }))
    const process = startServer('namesrv', config, output)
    await expect.poll(() => SYSTEM_PROBES.nameServer(listen), SOON).toMatchObject({ ok: true })
    process.kill('SIGINT')
    expect(await exitOf({ process })).toBe(0)
  })
})

test('a member whose logFile is frozen serves through a rotation, and stops running at a signal', async () => {
  const disk = ext4Disk()
  const { member } = await startGroup({ config: { logFile: join(disk, 'member.log') } })
  await whileFrozen(disk, async () => {
    await member.signal('SIGHUP')
    await expect.poll(() => reportOf(member), SOON).toContain('the output is stalled')
    expect(await send(member)).toBe('ok')
    member.process?.kill('SIGTERM')
    // The kernel keeps the writing thread until the thaw.
    await expect.poll(textOf(`/proc/${member.pid}/status`), SOON).toContain('zombie')
  })
  expect(await exitOf(member)).toBe('SIGKILL')
})

test('a full audit disk stops no request, is reported, and gets its lines when the file is truncated', async () => {
  const auditFile = fullFile()
  const { member } = await startGroup({ config: { auth: { auditFile, mode: 'log' } } })
  await expect.poll(() => reportOf(member), SOON).toContain(`${auditFile}: ENOSPC`)
  truncateSync(auditFile)
  await expect.poll(textOf(auditFile), SOON).toMatch(/^\{.*CreateTopic/s)
  await expect.poll(() => reportOf(member), SOON).not.toContain(auditFile)
})

test('a deleted audit file is created again', async () => {
  const auditFile = join(smallDisk(1), 'audit.log')
  const { group } = await startGroup({ config: { auth: { auditFile, mode: 'log' } } })
  rmSync(auditFile)
  await group.createTopic('afterwards')
  await expect.poll(textOf(auditFile), SOON).toContain('afterwards')
})

test('SIGUSR1 rotates the log, and opens no debugger', async () => {
  const logFile = join(smallDisk(1), 'member.log')
  const { member } = await startGroup({ config: { logFile } })
  renameSync(logFile, `${logFile}.1`)
  await member.signal('SIGUSR1')
  expect(await send(member)).toBe('ok')
  expect(member.log()).not.toContain('Debugger')
  await expect.poll(textOf(logFile), SOON).toContain('configuration reloaded')
})
