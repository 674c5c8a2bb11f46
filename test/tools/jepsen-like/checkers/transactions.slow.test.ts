import { expect, test } from 'vitest'
import { checkQueue } from '../../../../src/ops/verify/checkers/queue.ts'
import { asSends, seenTooSoon } from '../../../../jepsen-like/checkers/transactions.ts'
import type { Fate } from '../../../../jepsen-like/history.ts'
import { HistoryBuilder } from './history-builder.ts'

const RULES = { invisibleMs: 1_000, acknowledgedMin: 1, drained: true }

function half(fate: Fate): HistoryBuilder {
  return new HistoryBuilder().ok({ f: 'half', key: 'a', fate })
}

function judged(builder: HistoryBuilder): ReturnType<typeof checkQueue> {
  return checkQueue(asSends(builder.events), RULES)
}

test('a transaction that is committed and received is right', () => {
  const builder = half('commit').ok({ f: 'end', key: 'a', commit: true }).receives('a').acks('a')
  expect(judged(builder).verdict).toBe(true)
  expect(seenTooSoon(builder.events)).toEqual([])
})

test('one whose commit succeeded and that never comes is lost', () => {
  expect(judged(half('commit').ok({ f: 'end', key: 'a', commit: true })).lost).toEqual(['a'])
})

test('one whose commit is of unknown outcome may come or not', () => {
  const builder = half('commit').info({ f: 'end', key: 'a', commit: true })
  expect(judged(builder)).toMatchObject({ lost: [], unknownSends: 1 })
  expect(judged(builder.receives('a')).phantom).toEqual([])
})

test('one whose commit was refused may have been committed by a check', () => {
  const builder = half('commit').fail({ f: 'end', key: 'a', commit: true })
  expect(judged(builder.receives('a')).phantom).toEqual([])
})

test('one that is rolled back is from nowhere when it comes', () => {
  const builder = half('rollback').ok({ f: 'end', key: 'a', commit: false }).receives('a')
  expect(judged(builder).phantom).toEqual(['a'])
})

test('a forgotten one whose check says commit must come', () => {
  const builder = half('check-commit').ok({ f: 'check', key: 'a', commit: true })
  expect(judged(builder).lost).toEqual(['a'])
  expect(judged(builder.receives('a')).verdict).toBe(true)
})

test('a half message that is seen before anybody wanted its commit is seen too soon', () => {
  const builder = half('commit').receives('a').ok({ f: 'end', key: 'a', commit: true })
  expect(seenTooSoon(builder.events)).toEqual(['a was seen before its commit was asked for'])
})

test('a transaction that becomes two messages is handed out twice', () => {
  const builder = half('commit').ok({ f: 'end', key: 'a', commit: true }).receives('a').receives('a')
  expect(judged(builder).doubled).toEqual(['a'])
})
