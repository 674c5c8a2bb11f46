import { execFileSync } from 'node:child_process'
import { constants, mkdtempSync, openSync, rmSync } from 'node:fs'
import { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { LogOutput } from '../../src/observe/log-output.ts'

test('a stalled pipe gets the oldest lines whole and in order when its reader returns, and the rest is counted', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dledger-log-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const path = join(folder, 'pipe')
  execFileSync('mkfifo', [path])
  const reports: number[] = []
  const output = new LogOutput(path, (lines) => reports.push(lines))
  const lines = Array.from({ length: 600 }, (_, n) => `${`${n}`.padEnd(8191, '.')}\n`)
  for (const line of lines) output.write(line)
  output.flush()
  expect(output.droppedLines).toBe(88)

  let text = ''
  const reader = new Socket({
    fd: openSync(path, constants.O_RDONLY | constants.O_NONBLOCK),
    writable: false,
  })
  onTestFinished(() => void reader.destroy())
  reader.on('data', (chunk) => {
    text += chunk.toString()
  })
  await expect.poll(() => [reports, text.length], { timeout: 60_000 }).toEqual([[88], 512 * 8192])
  expect(text === lines.slice(0, 512).join('')).toBe(true)
})

test('a full disk holds up neither a flush nor the end of the log', async () => {
  const output = new LogOutput('/dev/full', () => {})
  output.write('line\n')
  output.flush()
  expect(await output.seal(60_000)).toBe(true)
})
