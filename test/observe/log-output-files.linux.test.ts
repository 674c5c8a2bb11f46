/** A log file that is renamed, deleted or full. */
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { LogOutput } from '../../src/observe/log-output.ts'

test('a renamed file stays in use until it is reopened, and a deleted one is created again', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dledger-log-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [path, old] = [join(folder, 'log'), join(folder, 'old')]
  const output = new LogOutput(path, () => {})
  const textsAfter = async (line: string): Promise<string[]> => {
    const texts = (): string[] =>
      [path, old].map((file) => (existsSync(file) ? readFileSync(file, 'utf8') : ''))
    output.write(line)
    await expect.poll(() => texts().join(''), { timeout: 60_000, interval: 5 }).toContain(line)
    return texts()
  }
  renameSync(path, old)
  expect(await textsAfter('a')).toEqual(['', 'a'])
  output.reopen(() => {})
  expect(await textsAfter('b')).toEqual(['b', 'a'])
  rmSync(path)
  expect(await textsAfter('c')).toEqual(['c', 'a'])
  expect(await output.seal(60_000)).toBe(true)
})

test('a full disk is reported with its error after five seconds, and its retries keep no process alive', async () => {
  const timerCount = (): number =>
    process.getActiveResourcesInfo().filter((type) => type === 'Timeout').length
  const now = vi.spyOn(performance, 'now').mockReturnValue(1_000)
  onTestFinished(() => now.mockRestore())
  const outputs = Array.from({ length: 20 }, () => new LogOutput('/dev/full', () => {}))
  const before = timerCount()
  for (const output of outputs) output.write('line\n')
  await Promise.all(outputs.map((output) => output.seal(60_000)))
  // The test runner starts a few timers of its own.
  expect(timerCount() - before).toBeLessThan(outputs.length / 2)
  now.mockReturnValue(5_999)
  expect(outputs[0].warning).toBeUndefined()
  now.mockReturnValue(6_000)
  expect(outputs[0].warning).toContain('/dev/full: ENOSPC')
})
