import { expect, test } from 'vitest'
import { proofOf } from '../../../src/ops/migrate/migration-proof.ts'

const TOPIC = { copied: 2, verified: 3, missing: 0, duplicates: 0, deferred: 0, problems: [] }
const REPORT = { catalog: [{ action: 'create' }], topics: [TOPIC, TOPIC], obstacles: [{ accepted: true }] }

test('a run with only accepted obstacles is proven', () => {
  expect(proofOf(REPORT)).toMatchObject({ isProven: true, counts: { copied: 4, verified: 6 } })
})

test.each([
  ...[{ missing: 1 }, { duplicates: 1 }, { deferred: 1 }, { problems: ['refused'] }].map((fault) => ({
    topics: [TOPIC, { ...TOPIC, ...fault }],
  })),
  { catalog: [{ action: 'fail' }] },
  { obstacles: [{ accepted: false }] },
])('any one fault defeats the proof (%#)', (fault) => {
  expect(proofOf({ ...REPORT, ...fault }).isProven).toBe(false)
})
