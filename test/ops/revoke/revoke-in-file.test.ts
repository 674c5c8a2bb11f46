import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { revokeInFile } from '../../../src/ops/revoke/revoke-in-file.ts'

test('a key is added once, and a damaged list is left as it is', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dledger-revoke-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const [path, key] = [join(directory, 'revoked-keys.txt'), 'c1'.repeat(32)]
  expect(await revokeInFile(key.toUpperCase(), path)).toContain('Added the key')
  expect(await revokeInFile(key, path)).toContain('already has the key')
  expect(readFileSync(path, 'utf8').split('\n').slice(1)).toEqual([key, ''])
  await expect(revokeInFile('vm3', path)).rejects.toThrow('a host needs --dir')
  writeFileSync(path, 'c1c1\n')
  await expect(revokeInFile(key, path)).rejects.toThrow('is malformed')
  expect(readFileSync(path, 'utf8')).toBe('c1c1\n')
})
