import { expect, test } from 'vitest'
import { withTimelines } from '../../../../jepsen-like/report/timeline.ts'
import { HistoryBuilder } from '../checkers/history-builder.ts'

const JUDGEMENT = { judge: 'queue', verdict: false, details: ['1 messages lost: lane1:7; ...'] } as const

test('a violation tells when what happened to its message, and which faults were at work', () => {
  const builder = new HistoryBuilder().at(1_000).ok({ f: 'send', key: 'lane1:7' }, { value: 3 }).at(2_500)
  builder.ok({ f: 'send', key: 'lane1:8' }).receives('lane1:7').fault('kill', 2_000, 3_000)
  expect(withTimelines(JUDGEMENT, builder.events).details).toEqual([
    `1 messages lost: lane1:7; ...
    lane1:7
          1.000 s  send begins (event 0)
          1.000 s  send of event 0 was answered 3 (event 1)
          2.500 s  comes, attempt 1 (event 5), kill at work: `,
  ])
})

test('an operation that is named by its number is told too', () => {
  const builder = new HistoryBuilder().at(1_500).ok({ f: 'length' }, { value: 3 })
  const judgement = { ...JUDGEMENT, details: ['3 was told as the end (event 0)'] }
  expect(withTimelines(judgement, builder.events).details).toEqual([
    `3 was told as the end (event 0)
    event 0
          1.500 s  length begins (event 0)
          1.500 s  was answered 3 (event 1)`,
  ])
})

test('of a long life the begin and the end are told', () => {
  const builder = new HistoryBuilder()
  for (let value = 0; value < 50; value++) builder.ok({ f: 'write', key: 'lane1:7', value })
  const [text = ''] = withTimelines(JUDGEMENT, builder.events).details
  expect(text.split('\n')).toHaveLength(2 + 5 + 1 + 7)
  expect(text).toContain('... 88 more events')
  expect(text).toContain('write value 49 begins')
})

test('what is true needs no more words', () => {
  const judgement = { ...JUDGEMENT, verdict: true }
  expect(withTimelines(judgement, new HistoryBuilder().ok({ f: 'send', key: 'lane1:7' }).events)).toBe(
    judgement,
  )
})
