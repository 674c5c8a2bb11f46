import { expect, test } from 'vitest'
import { hideNames } from '../../../src/base/access/hidden-names.ts'

const reader = { seesTopic: (name: string) => name === 'open', seesGroup: (name: string) => name === 'ours' }

test.each([
  ['topic "pay" is full: topic describe pay', 'topic (hidden) is full: topic describe (hidden)'],
  ['consumer group "%a|b" lags in topic "open"', 'consumer group (hidden) lags in topic "open"'],
  ['topic "ours" and group "ours"', 'topic (hidden) and group "(hidden)"'],
  ['broker group "east" has topic "open"', 'broker group "east" has topic "open"'],
])('%s', (sentence, visible) => {
  expect(hideNames(sentence, reader)).toBe(visible)
})
