import { expect, test } from 'vitest'
import { configOf } from '../../../jepsen-like/testbed.ts'

test('members are told whole milliseconds, however long a run is', () => {
  const periods = [60, 200, 3_600].map((seconds) => configOf({ seconds })['log'])
  expect(periods).toMatchObject([
    { scrubPeriodMs: 3_000 },
    { scrubPeriodMs: 3_333 },
    { scrubPeriodMs: 60_000 },
  ])
})
