import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { DEV_FILE } from '../../../src/ops/clients/endpoints.ts'
import { sweepTemporaryDirectories } from '../../../src/ops/dev/temporary-directory.ts'

const ABANDONED = 'dledger-ephemeral-killed'

/** A temporary directory with the directories of clusters that no longer run. */
function parentOf(...names: readonly string[]): string {
  const parent = mkdtempSync(join(tmpdir(), 'dledger-sweep-'))
  onTestFinished(() => rmSync(parent, { recursive: true }))
  for (const name of names) {
    mkdirSync(join(parent, name))
    writeFileSync(join(parent, name, DEV_FILE), '{}')
  }
  return parent
}

test('a sweep deletes an abandoned directory, and keeps a symbolic link', async () => {
  const parent = parentOf(ABANDONED, 'kept')
  symlinkSync(join(parent, 'kept'), join(parent, 'dledger-ephemeral-linked'))
  await sweepTemporaryDirectories(parent)
  expect(readdirSync(parent).sort()).toEqual(['dledger-ephemeral-linked', 'kept'])
})

test("a sweep keeps another user's directory", async () => {
  const parent = parentOf(ABANDONED)
  const getuid = vi.spyOn(process, 'getuid').mockReturnValue(statSync(parent).uid + 1)
  onTestFinished(() => getuid.mockRestore())
  await sweepTemporaryDirectories(parent)
  expect(readdirSync(parent)).toEqual([ABANDONED])
})
