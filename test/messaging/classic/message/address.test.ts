import { expect, test } from 'vitest'
import { plainHost } from '../../../../src/messaging/classic/message/address.ts'

test.each([
  ['[fe80::1%eth0]', 'fe80::1'],
  ['[::1]', '::1'],
  ['::ffff:10.0.0.1', '10.0.0.1'],
  ['host', 'host'],
])('the plain form of %s is %s', (host, plain) => {
  expect(plainHost(host)).toBe(plain)
})

test('a host is read in linear time: a quadratic search of this one would take hours', () => {
  expect(plainHost(`${'%'.repeat(4_000_000)}\n`)).toBe('')
})
