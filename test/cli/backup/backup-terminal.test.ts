/** The exit code of a backup that is written to standard output. */
import { expect, onTestFinished, test } from 'vitest'
import { backupTerminal } from '../../../src/cli/backup/backup-terminal.ts'
import { EXIT } from '../../../src/ops/exit-codes.ts'

test('the exit code reports a failure until the output is finished', async () => {
  const { exitCode } = process
  onTestFinished(() => {
    process.exitCode = exitCode
  })
  const output = backupTerminal({}).openStandardOutput()
  expect(process.exitCode).toBe(EXIT.failed)
  await output.finish()
  expect(process.exitCode).toBe(EXIT.ok)
})
