import { expect, test } from 'vitest'
import { checkQueue } from '../../src/cli/verify/checkers/queue.ts'
import { asSends, seenTooSoon } from '../../jepsen-like/checkers/transactions.ts'
import type { Fate } from '../../jepsen-like/history.ts'
import { Story } from './story.ts'

const RULES = { invisibleMs: 1_000, acknowledgedMin: 1, drained: true }

function half(fate: Fate): Story {
  return new Story().ok({ f: 'half', key: 'a', fate })
}

function judged(story: Story): ReturnType<typeof checkQueue> {
  return checkQueue(asSends(story.events), RULES)
}

test('a transaction that is committed and received is right', () => {
  const story = half('commit').ok({ f: 'end', key: 'a', commit: true }).receives('a').acks('a')
  expect(judged(story).verdict).toBe(true)
  expect(seenTooSoon(story.events)).toEqual([])
})

test('one whose commit succeeded and that never comes is lost', () => {
  expect(judged(half('commit').ok({ f: 'end', key: 'a', commit: true })).lost).toEqual(['a'])
})

test('one whose commit is of unknown outcome may come or not', () => {
  const story = half('commit').info({ f: 'end', key: 'a', commit: true })
  expect(judged(story)).toMatchObject({ lost: [], unknownSends: 1 })
  expect(judged(story.receives('a')).phantom).toEqual([])
})

test('one whose commit was refused may have been committed by a check', () => {
  const story = half('commit').fail({ f: 'end', key: 'a', commit: true })
  expect(judged(story.receives('a')).phantom).toEqual([])
})

test('one that is rolled back is from nowhere when it comes', () => {
  const story = half('rollback').ok({ f: 'end', key: 'a', commit: false }).receives('a')
  expect(judged(story).phantom).toEqual(['a'])
})

test('a forgotten one whose check says commit must come', () => {
  const story = half('check-commit').ok({ f: 'check', key: 'a', commit: true })
  expect(judged(story).lost).toEqual(['a'])
  expect(judged(story.receives('a')).verdict).toBe(true)
})

test('a half message that is seen before anybody wanted its commit is seen too soon', () => {
  const story = half('commit').receives('a').ok({ f: 'end', key: 'a', commit: true })
  expect(seenTooSoon(story.events)).toEqual(['a was seen before its commit was asked for'])
})

test('a transaction that becomes two messages is handed out twice', () => {
  const story = half('commit').ok({ f: 'end', key: 'a', commit: true }).receives('a').receives('a')
  expect(judged(story).doubled).toEqual(['a'])
})
