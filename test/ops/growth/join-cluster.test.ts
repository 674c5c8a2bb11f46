import { expect, test } from 'vitest'
import { EXIT, exitCodeOf } from '../../../src/ops/exit-codes.ts'
import { joinCluster } from '../../../src/ops/growth/join-cluster.ts'

test('a join of too few groups is a usage error', async () => {
  const error = await joinCluster({ targets: [] }).catch((cause: unknown) => cause)
  expect(String(error)).toContain('name a member of each group')
  expect(exitCodeOf(error)).toBe(EXIT.usage)
})
