import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { EXIT, exitCodeOf } from '../../src/ops/exit-codes.ts'
import { refuseMissingDisks } from '../../src/store/missing-disks.ts'

test('the empty log of a member and a link to nothing are refused with an exit code that is retried', async () => {
  const data = mkdtempSync(join(tmpdir(), 'dledger-disks-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  const refusal = () => refuseMissingDisks(data).catch((error: Error) => [exitCodeOf(error), error.message])
  mkdirSync(join(data, 'log'))
  expect(await refusal()).toBeUndefined()
  writeFileSync(join(data, 'identity.json'), '')
  expect(await refusal()).toEqual([EXIT.failed, expect.stringContaining('/log is empty')])
  writeFileSync(join(data, 'log/synced'), '')
  expect(await refusal()).toBeUndefined()
  symlinkSync(join(data, 'unmounted'), join(data, 'tables'))
  expect(await refusal()).toEqual([EXIT.failed, expect.stringContaining('/tables is a link to nothing')])
})
