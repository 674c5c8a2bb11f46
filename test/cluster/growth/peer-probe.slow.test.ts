import { expect, test } from 'vitest'
import { probePeerPort } from '../../../src/cluster/growth/peer-probe.ts'

test('text that is no address is reported without a connection', async () => {
  expect(await probePeerPort('a', 'no port', undefined)).toBe('that is not a host:port address')
})
