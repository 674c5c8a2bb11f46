import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { revokeInFile } from '../../../src/ops/revoke/revoke-in-file.ts'
import { parseRevokedKeys } from '../../../src/rpc/tls/revoked-keys.ts'
import { temporaryDirectory } from '../sites/two-sites.ts'

test('the first key creates the file, a further key is added, and a repeat changes nothing', async () => {
  const path = join(temporaryDirectory(), 'revoked-keys.txt')
  const keys = ['c1'.repeat(32), 'c2'.repeat(32)]
  for (const key of keys) expect(await revokeInFile(key, path)).toContain(`Added the key ${key}`)
  const text = readFileSync(path, 'utf8')
  expect([...parseRevokedKeys({ label: path, text })]).toEqual(keys)
  expect(await revokeInFile(keys[0], path)).toContain('already has the key')
  expect(readFileSync(path, 'utf8')).toBe(text)
})
