import { expect, test } from 'vitest'
import { summaryOf } from '../../../../jepsen-like/report/summary.ts'
import type { RunReport } from '../../../../jepsen-like/report/text.ts'

test('the summary has the targets of faults on one group and on several', () => {
  const windows = ['kill-leader', 'kill-group', 'partition-name-server', 'add-group'].map((fault) => ({
    fault,
  }))
  const report = { judgements: [], known: {}, availability: { windows, kinds: [] } } as unknown as RunReport
  expect(summaryOf(report).faults.map(({ target }) => target)).toEqual(['leader', 'all', 'leader', 'none'])
})
