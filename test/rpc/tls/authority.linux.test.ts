/** Issued certificates pass OpenSSL's strict checks and carry the right identity. */
import { X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { DAY_MS } from '../../../src/base/units.ts'
import {
  createAuthority,
  issueCertificate,
  renewAuthority,
  renewCertificate,
} from '../../../src/rpc/tls/authority.ts'
import { serverIdentities } from '../../../src/rpc/tls/server-identity.ts'
import { notAfterMs } from '../../../src/rpc/tls/validity.ts'
import { TlsDirectory } from './tls-directory.ts'

const now = Math.floor(Date.now() / 1000) * 1000
const authority = await createAuthority('prod', now, 1000)
const identity = { type: 'member', cluster: 'Prod_1.eu', group: 'broker-0' } as const
const hosts = ['MQ-1.example.', '10.0.0.1', '::ffff:10.0.0.2', 'bücher.example']
const member = await issueCertificate(authority, { ...identity, hosts }, now)

test('a member certificate is valid for both ends of a connection, under each of its names', () => {
  using directory = new TlsDirectory()
  for (const purpose of ['sslserver', 'sslclient'])
    expect(directory.verifies(member.cert, authority.cert, purpose)).toBe(true)
  const parsed = new X509Certificate(member.cert)
  expect(serverIdentities(parsed.subjectAltName)).toEqual([identity])
  for (const host of ['mq-1.example', 'xn--bcher-kva.example', 'localhost'])
    expect(parsed.checkHost(host)).toBe(host)
  for (const ip of ['10.0.0.1', '::ffff:10.0.0.2', '::1']) expect(parsed.checkIP(ip)).toBe(ip)
})

test('a client certificate is no server, whatever its name, and never outlives the CA', async () => {
  using directory = new TlsDirectory()
  const name = '#x, URI:dledger://prod/namesrv'
  const { cert } = await issueCertificate(authority, { type: 'client', name }, now, 5000)
  expect(directory.verifies(cert, authority.cert, 'sslclient')).toBe(true)
  expect(directory.verifies(cert, authority.cert, 'sslserver')).toBe(false)
  const parsed = new X509Certificate(cert)
  expect(parsed.toLegacyObject().subject.CN).toBe(name)
  expect(serverIdentities(parsed.subjectAltName)).toEqual([])
  expect(notAfterMs(parsed)).toBe(now + 1000 * DAY_MS)
})

test('renewal keeps the key, the names and the lifetime, and a renewed CA verifies old certificates', async () => {
  using directory = new TlsDirectory()
  const renewed = await renewCertificate(authority, member.cert, now + 1000)
  const [before, after] = [new X509Certificate(member.cert), new X509Certificate(renewed)]
  expect(after.publicKey.equals(before.publicKey)).toBe(true)
  expect(after.subjectAltName).toBe(before.subjectAltName)
  expect(notAfterMs(after)).toBe(notAfterMs(before) + 1000)
  expect(directory.verifies(renewed, authority.cert, 'sslclient')).toBe(true)
  expect(directory.verifies(member.cert, await renewAuthority(authority, now), 'sslserver')).toBe(true)
})

test.each([
  [{ ...identity, hosts: ['mq-1:8081'] }, now, 'not a DNS name or an IP address'],
  [{ ...identity, cluster: 'prod.', hosts }, now, 'cannot be used in a certificate'],
  [{ type: 'client', name: '' } as const, now, '1 to 64 characters'],
  [{ ...identity, hosts }, now + 1001 * DAY_MS, 'the CA expired'],
])('refusal %#', async (subject, nowMs, message) => {
  await expect(issueCertificate(authority, subject, nowMs)).rejects.toThrow(message)
})

test.each([
  ['DNS:a, URI:dledger://c/namesrv', [{ type: 'namesrv', cluster: 'c' }]],
  ['URI:dledger://c/namesrv/member/7', [{ type: 'member', cluster: 'c', group: 'namesrv' }]],
  ['URI:dledger://c/g/member/x, URI:dledger://c/g, DNS:dledger://c/namesrv', []],
])('the identities of %s', (names, identities) => {
  expect(serverIdentities(names)).toEqual(identities)
})
