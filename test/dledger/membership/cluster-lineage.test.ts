import { expect, test } from 'vitest'
import { storedSuccessor } from '../../../src/base/text/legacy-text.ts'
import { successorOf, supersededReason, supersedes } from '../../../src/dledger/membership/cluster-lineage.ts'

test.each(['prod', 'a.r1', 'x'.repeat(100)])(
  'each successor of %s supersedes all earlier ones and fits a configuration',
  (root) => {
    const line = [root]
    for (let n = 0; n < 12; n++) line.push(successorOf(line[n] ?? '', '0123abcd'))
    for (const [at, id] of line.entries()) {
      expect(id).toMatch(/^[A-Za-z0-9._-]{1,100}$/)
      expect(line.filter((other) => supersedes(id, other))).toEqual(line.slice(0, at))
    }
  },
)

test('neither another cluster nor a second recovery of the same one is superseded', () => {
  const successor = successorOf('prod', '00000000')
  expect(supersedes(successor, 'prod2')).toBe(false)
  expect(supersedes(successor, successorOf('prod', '11111111'))).toBe(false)
})

test('the fence of a superseded member names its successor', () => {
  expect(storedSuccessor(supersededReason('prod.r1-00000000', 'prod'))).toBe('prod.r1-00000000')
  expect(storedSuccessor('Member 2 was removed from this group')).toBeUndefined()
})
