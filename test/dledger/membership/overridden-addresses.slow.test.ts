import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { OverriddenAddresses } from '../../../src/dledger/membership/overridden-addresses.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'

test('each address that the log overrides is reported once, with the command that applies it', () => {
  const remedies: unknown[] = []
  const logger = new QuietLogger()
  logger.warn = (facts) => void remedies.push(facts['remedy'])
  const written = { id: nodeId(2), peer: 'new:1', client: 'vm2:2' }
  const overridden = new OverriddenAddresses([written], logger)
  overridden.check([written, { id: nodeId(4), peer: 'vm4:1', client: 'vm4:2' }])
  expect(remedies).toEqual([])
  overridden.check([{ ...written, peer: 'old:1' }])
  overridden.check([{ ...written, peer: 'old:1' }])
  expect(remedies).toEqual([expect.stringContaining('"dledger-cli member update 2 --peer new:1"')])
})
