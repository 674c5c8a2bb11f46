/** `cert` writes files that OpenSSL accepts, and never loses a key. */
import { statSync } from 'node:fs'
import { expect, test } from 'vitest'
import { renewFile, writeAuthority, writeIssued } from '../../../src/ops/deployment/cert-files.ts'
import { TlsDirectory } from '../../rpc/tls/tls-directory.ts'

const member = { type: 'member', cluster: 'c', group: 'g', hosts: ['vm1'] } as const

test('a certificate and its CA are renewed in place, and the rest of each file stays', async () => {
  using directory = new TlsDirectory()
  const paths = { ca: directory.file('ca.crt') }
  await writeAuthority('c', directory.file('ca'), 5)
  await writeIssued(member, paths, directory.file('vm1.crt'), 1)
  const key = directory.read('vm1.key')
  expect(statSync(directory.file('vm1.key')).mode & 0o777).toBe(0o600)
  await expect(writeIssued(member, paths, directory.file('vm1'), 1)).rejects.toThrow(
    'exists and was not changed',
  )
  const combined = directory.write('combined.pem', key + directory.read('vm1.crt'))
  await renewFile(paths.ca, paths, undefined)
  await renewFile(combined, paths, 30)
  expect(directory.read('combined.pem').startsWith(key)).toBe(true)
  expect(statSync(combined).mode & 0o777).toBe(0o600)
  expect(directory.openssl(`x509 -in combined.pem -checkend ${29 * 86_400}`)).toBe(true)
  expect(directory.verifies(directory.read('combined.pem'), directory.read('ca.crt'), 'sslserver')).toBe(true)
})

test('an RSA CA from OpenSSL issues certificates, and another CA does not renew them', async () => {
  using directory = new TlsDirectory()
  directory.openssl(
    'req -x509 -newkey rsa:2048 -nodes -keyout own.key -out own.crt -subj /O=Example/CN=Root -addext keyUsage=keyCertSign',
  )
  await writeIssued(member, { ca: directory.file('own.crt') }, directory.file('vm1'), 1)
  expect(directory.verifies(directory.read('vm1.crt'), directory.read('own.crt'), 'sslserver')).toBe(true)
  await writeAuthority('c', directory.file('ca'), 5)
  await expect(renewFile(directory.file('vm1.crt'), { ca: directory.file('ca.crt') }, 1)).rejects.toThrow(
    'was not issued by',
  )
})
