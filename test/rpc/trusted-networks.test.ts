/** Which addresses are trusted, and how refusals are reported. */
import { expect, test } from 'vitest'
import { RECENT_MS } from '../../src/rpc/limits/refusal-log.ts'
import { TrustedNetworks } from '../../src/rpc/trusted-networks.ts'
import { ManualClock, QuietLogger } from '../support/simulated/manual-clock.ts'

test.each([
  ['127.9.9.9', true],
  ['::1', true],
  ['::ffff:127.0.0.1', true],
  ['10.0.0.255', true],
  ['::ffff:10.0.0.7', true],
  ['10.0.1.0', false],
  ['::ffff:10.0.1.0', false],
  ['::10.0.0.7', false],
  ['192.0.2.5', true],
  ['192.0.2.6', false],
  ['fd00::7', true],
  ['fd01::7', false],
  ['fe80::1%eth0', true],
  ['0.0.0.0', false],
  ['localhost', false],
  [undefined, false],
])('the address %s is trusted: %s', (address, isTrusted) => {
  const list = ['10.0.0.0/24', '::ffff:192.0.2.5', 'fd00::/16', 'fe80::/10']
  expect(new TrustedNetworks(list, new ManualClock(), new QuietLogger()).has(address)).toBe(isTrusted)
})

test('refusals are logged at a bounded rate, and noted while they are recent', () => {
  const [clock, logger] = [new ManualClock(), new QuietLogger()]
  const networks = new TrustedNetworks(undefined, clock, logger)
  for (let last = 0; last < 100; last++) expect(networks.admits(`::ffff:10.0.0.${last}`, 8081)).toBe(false)
  expect(logger.phrases).toEqual(['refused an address outside trustedNetworks'])
  expect(networks.notes).toEqual([expect.stringMatching(/ 10\.0\.0\.99$/)])
  clock.advance(RECENT_MS)
  expect(networks.notes).toEqual([])
})
