import { expect, test } from 'vitest'
import { sentenceFields } from '../../../../src/health/status/member/member-problems.ts'
import { visibleStatus } from '../../../../src/health/status/member/status-visibility.ts'

const NAMES = { topic: 'orders', consumerGroup: 'billing' }
const WARNINGS = [
  { code: 'filter-awaited', ...NAMES, text: 'a message waits for [paid]' },
  { code: 'transactions-unasked', topic: 'payments', text: 'nobody answers' },
]
const HIDDEN = 'consumers have different filters in a group or topic that you may not list'

test.each([
  [['orders', 'billing'], 'a message waits for [paid]'],
  [['orders'], HIDDEN],
  [['billing'], HIDDEN],
])('a caller who may list %j reads "%s", and other warnings keep their text', (names, text) => {
  const sees = (name: string): boolean => [...names, 'payments'].includes(name)
  const status = sentenceFields({ problems: [], warnings: WARNINGS, securityNotes: [] })
  const caller = { seesTopic: sees, seesGroup: sees, seesEveryTopic: false }
  expect(visibleStatus(status, caller).warnings).toEqual([text, 'nobody answers'])
})
