import { expect, test } from 'vitest'
import { CONNECTIONS_MAX } from '../../../src/health/endpoint/connection-pools.ts'
import { HTTP_RESERVE } from '../../../src/rpc/limits/connection-limit.ts'

test('the descriptor reserve covers all pools of the HTTP listener', () => {
  const total = Object.values(CONNECTIONS_MAX).reduce((sum, count) => sum + count, 0)
  expect(HTTP_RESERVE).toBeGreaterThanOrEqual(total)
})
