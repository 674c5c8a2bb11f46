import { expect, test } from 'vitest'
import { clientHash } from '../../../src/broker/consume/client-liveness.ts'
import { namesByHash } from '../../../src/cli/clients/client-names.ts'

test('a client is found by the hash that a trace shows', () => {
  const shown = Buffer.from(clientHash('host@1@2@x')).toString('hex')
  expect(shown).toMatch(/^[0-9a-f]{16}$/)
  expect(namesByHash(['other', 'host@1@2@x']).get(shown)).toBe('host@1@2@x')
})
