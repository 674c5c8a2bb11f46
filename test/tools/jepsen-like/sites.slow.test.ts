import { expect, test } from 'vitest'
import { checkSiteLoss, type SiteLoss } from '../../../jepsen-like/checkers/site-loss.ts'

const readBy = (keys: string) => new Map([['the reader', new Set(keys)]])
const EXACT: SiteLoss = {
  acknowledged: ['a', 'b', 'c'],
  uncertain: ['u', 'v'],
  kept: ['a', 'c'],
  rescued: ['b', 'u'],
  savedCount: 2,
  consumed: readBy('abcu'),
}

test('a failover may lose what the file holds, and proves nothing if it loses nothing', () => {
  expect(checkSiteLoss(EXACT).verdict).toBe(true)
  expect(
    checkSiteLoss({ ...EXACT, kept: ['a', 'b', 'c'], rescued: [], savedCount: 0, consumed: readBy('abc') })
      .verdict,
  ).toBe('unknown')
})

test.each<[string, Partial<SiteLoss>]>([
  ['1 messages neither kept nor in a file: d', { acknowledged: ['a', 'b', 'c', 'd'] }],
  ['1 messages neither kept nor in a file: v', { consumed: readBy('abcuv') }],
  ['1 messages stored twice after the files were sent: b', { kept: ['a', 'b', 'c'] }],
  ['the files hold 3 messages, but added 2', { savedCount: 3 }],
  ['1 messages from nowhere: u', { uncertain: [] }],
  ['1 messages skipped by the reader: c', { consumed: readBy('abu') }],
])('the checker finds: %s', (finding, change) => {
  expect(checkSiteLoss({ ...EXACT, ...change })).toMatchObject({ verdict: false, details: [finding] })
})
