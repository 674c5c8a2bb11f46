import { expect, test } from 'vitest'
import { lacksClassicFailover } from '../../../../src/health/status/member/classic-failover.ts'
import { state } from '../../../cli/made-up.ts'

test('classic clients at any member count, unless the group has a single member', () => {
  const idle = state(1, { remotingStableAddress: '', remotingConnections: 0 })
  const used = state(2, { remotingStableAddress: '', remotingConnections: 1 })
  expect(lacksClassicFailover([idle])).toBe(false)
  expect(lacksClassicFailover([idle, used])).toBe(true)
  expect(lacksClassicFailover([{ ...used, members: used.members.slice(0, 1) }])).toBe(false)
})
