import { expect, test } from 'vitest'
import { changesIn, checkKnown } from '../../../../jepsen-like/checkers/known.ts'
import { HistoryBuilder } from './history-builder.ts'

const send = { f: 'send', key: 'a' } as const

test('operations of unknown outcome, and those that never ended, count together over all histories', () => {
  const first = new HistoryBuilder().ok(send).ok(send).info(send)
  const second = new HistoryBuilder().fail(send)
  second.open(send)
  const histories = [first.events, second.events].map(changesIn)
  expect(checkKnown(histories, 0.4)).toMatchObject({ verdict: true })
  expect(checkKnown(histories, 0.39)).toMatchObject({
    judge: 'known',
    verdict: 'unknown',
    details: ['the outcome of 2 of 5 operations is unknown, 40.00 %'],
  })
})

test('a read that failed hides nothing', () => {
  const builder = new HistoryBuilder().ok(send).info({ f: 'receive' }).info({ f: 'read', key: 'r' })
  expect(checkKnown([changesIn(builder.events)], 0)).toMatchObject({ verdict: true })
})
