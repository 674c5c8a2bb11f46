import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { revokeInFile } from '../../../src/ops/revoke/revoke-in-file.ts'
import { TlsDirectory } from '../../rpc/tls/tls-directory.ts'

const HASH = 'ab'.repeat(32)

test('a certificate is listed by the hash of its public key, once, and the other lines stay', async () => {
  using directory = new TlsDirectory()
  const key = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout a.key'
  directory.openssl(`req -x509 ${key} -subj /CN=a -addext basicConstraints=CA:FALSE -out a.crt`)
  directory.openssl('pkey -in a.key -pubout -outform DER -out a.der')
  const hash = createHash('sha256')
    .update(readFileSync(directory.file('a.der')))
    .digest('hex')
  const list = directory.write('list', `${HASH} # a lost laptop`)
  await revokeInFile(directory.file('a.crt'), list)
  expect(await revokeInFile(hash.toUpperCase(), list)).toContain('already has')
  expect(directory.read('list')).toBe(`${HASH} # a lost laptop\n${hash}\n`)
})

test('a missing list is created, and a malformed one is left as it is', async () => {
  using directory = new TlsDirectory()
  await revokeInFile(HASH, directory.file('new'))
  expect(directory.read('new')).toMatch(new RegExp(`^#.*\n${HASH}\n$`))
  await expect(revokeInFile(HASH, directory.write('bad', 'abc\n'))).rejects.toThrow('line 1')
  expect(directory.read('bad')).toBe('abc\n')
  await expect(revokeInFile('vm1', directory.file('new'))).rejects.toThrow('--dir')
})
