/** Which subject alternative names mark a member. */
import { expect, test } from 'vitest'
import { memberCertificateFault } from '../../../src/rpc/tls/member-certificate.ts'

const RULE = { cluster: 'c', group: 'g', names: ['VM1.example', 'spiffe://example/broker'] }

test.each([
  ['DNS:a, URI:dledger://c/g/member', true],
  ['URI:dledger://c/g/member/7', true],
  ['DNS:a, DNS:vm1.example', true],
  ['URI:spiffe://example/broker', true],
  [undefined, false],
  ['URI:dledger://c/namesrv', false],
  ['URI:dledger://c/h/member', false],
  ['URI:dledger://d/g/member', false],
  ['DNS:vm1.example, URI:dledger://c/namesrv', false],
  ['DNS:*.example', false],
  ['DNS:vm1.example.org', false],
  ['email:vm1.example', false],
  ['DNS:"a\\u002c DNS:vm1.example"', false],
])('%s is a member: %s', (subjectAltName, isMember) => {
  expect(memberCertificateFault({ subjectAltName }, RULE) === undefined).toBe(isMember)
})
