import { expect, test } from 'vitest'
import { checkLog } from '../../../../jepsen-like/checkers/log.ts'
import { placed, HistoryBuilder } from './history-builder.ts'

const RULES = { first: 0, readToEnd: true }
const CLEAN = { lost: [], phantom: [], doubled: [], reordered: [], stale: [] }

function two(): HistoryBuilder {
  return new HistoryBuilder()
    .ok({ f: 'send', key: 'a' }, { value: 0 })
    .ok({ f: 'send', key: 'b' }, { value: 1 })
}

function pull(from: number): { readonly f: 'pull'; readonly from: number } {
  return { f: 'pull', from }
}

test('what is written, read in order and told as the end is right', () => {
  const builder = two()
    .ok(pull(0), placed(0, 'a', 'b'))
    .ok({ f: 'length' }, { value: 2 })
  expect(checkLog(builder.events, RULES)).toMatchObject({ ...CLEAN, acknowledged: 2 })
})

test('an acknowledged write that no read shows is lost', () => {
  const builder = two().ok(pull(0), placed(0, 'a'))
  expect(checkLog(builder.events, RULES).lost).toEqual(['b at 1'])
})

test('nothing is called lost when the reads did not reach the end', () => {
  expect(checkLog(two().events, { ...RULES, readToEnd: false }).lost).toEqual([])
})

test('a write whose place another one has is doubled', () => {
  const builder = two().ok(pull(0), placed(0, 'a', 'c'))
  expect(checkLog(builder.events, RULES).doubled).toEqual(['1 is the place of b and of c'])
  expect(checkLog(builder.events, RULES).phantom).toEqual(['c at 1'])
})

test('a write that stands twice is doubled', () => {
  const builder = two().ok(pull(0), placed(0, 'a', 'b', 'a'))
  expect(checkLog(builder.events, RULES).doubled).toEqual(['a is at 0 and at 2'])
})

test('a repeat that is answered with another place is doubled', () => {
  const builder = two().ok({ f: 'repeat', key: 'a' }, { value: 2 })
  expect(checkLog(builder.events, RULES).doubled).toEqual(['a is at 0 and at 2'])
})

test('a repeat that is answered with its place is right', () => {
  const builder = two()
    .ok({ f: 'repeat', key: 'a' }, { value: 0 })
    .ok(pull(0), placed(0, 'a', 'b'))
  expect(checkLog(builder.events, RULES)).toMatchObject(CLEAN)
})

test('a repeat at the same time that is answered with another place is doubled, whichever is answered first', () => {
  const builder = two()
  const sent = builder.open({ f: 'send', key: 'c' })
  builder.ok({ f: 'repeat', key: 'c' }, { value: 2 })
  sent({ value: 3 })
  expect(checkLog(builder.events, RULES).doubled).toEqual(['c is at 2 and at 3'])
})

test('a repeat that is answered with another message id is doubled', () => {
  const builder = new HistoryBuilder()
    .ok({ f: 'send', key: 'a' }, { value: 0, id: 'first' })
    .ok({ f: 'repeat', key: 'a' }, { value: 0, id: 'second' })
  expect(checkLog(builder.events, RULES).doubled).toEqual(['a was called first and second'])
})

test('a write that surely failed may be read if a repeat of it did not', () => {
  const builder = new HistoryBuilder()
  const sent = builder.history.invoke(1, { f: 'send', key: 'a' })
  builder.ok({ f: 'repeat', key: 'a' }, { value: 0 })
  builder.history.fail(1, sent, 'because')
  builder.ok(pull(0), placed(0, 'a'))
  expect(checkLog(builder.events, RULES)).toMatchObject(CLEAN)
})

test('a write that surely failed and is read is from nowhere', () => {
  const builder = new HistoryBuilder().fail({ f: 'send', key: 'a' }).ok(pull(0), placed(0, 'a'))
  expect(checkLog(builder.events, RULES).phantom).toEqual(['a at 0'])
})

test('one of unknown outcome may be read', () => {
  const builder = new HistoryBuilder().info({ f: 'send', key: 'a' }).ok(pull(0), placed(0, 'a'))
  expect(checkLog(builder.events, RULES)).toMatchObject({ ...CLEAN, unknown: 1 })
})

test('a write that stands before one acknowledged earlier is out of order', () => {
  const builder = new HistoryBuilder()
    .ok({ f: 'send', key: 'a' }, { value: 5 })
    .ok({ f: 'send', key: 'b' }, { value: 4 })
  expect(checkLog(builder.events, { ...RULES, readToEnd: false }).reordered).toHaveLength(1)
})

test('writes at the same time may stand either way', () => {
  const builder = new HistoryBuilder()
  const first = builder.open({ f: 'send', key: 'a' })
  const second = builder.open({ f: 'send', key: 'b' })
  second({ value: 0 })
  first({ value: 1 })
  expect(checkLog(builder.events, { ...RULES, readToEnd: false }).reordered).toEqual([])
})

test('reads that miss what was acknowledged before are stale', () => {
  const found = (builder: HistoryBuilder): number =>
    checkLog(builder.events, { ...RULES, readToEnd: false }).stale.length
  expect(found(two().ok({ f: 'length' }, { value: 1 }))).toBe(1)
  expect(found(two().ok(pull(1), placed(1)))).toBe(1)
  expect(found(two().ok({ f: 'scan', from: 0 }, placed(0, 'a')))).toBe(1)
  expect(found(two().fail(pull(1), 'ILLEGAL_OFFSET behind the end'))).toBe(1)
  expect(found(two().ok(pull(0), placed(0, 'a')))).toBe(0)
  expect(found(two().ok(pull(2), placed(2)))).toBe(0)
})

test('a read that began before the acknowledgement may miss it', () => {
  const builder = new HistoryBuilder().ok({ f: 'send', key: 'a' }, { value: 0 })
  const read = builder.open({ f: 'length' })
  builder.ok({ f: 'send', key: 'b' }, { value: 1 })
  read({ value: 1 })
  expect(checkLog(builder.events, { ...RULES, readToEnd: false }).stale).toEqual([])
})

test('a read that leaves out a place is told', () => {
  const builder = two().ok(pull(0), { seen: [{ key: 'b', attempt: 0, at: 1 }] })
  expect(checkLog(builder.events, { ...RULES, readToEnd: false }).stale).toHaveLength(1)
})

test('compare-and-append goes behind what it expects, and is refused for a reason', () => {
  const rules = { first: 1, readToEnd: false }
  const append = (key: string, expected?: number) =>
    ({ f: 'append', key, ...(expected === undefined ? {} : { expected }) }) as const
  const begun = (): HistoryBuilder => new HistoryBuilder().ok(append('a'), { value: 1 })
  expect(checkLog(begun().ok(append('b', 1), { value: 2 }).events, rules).stale).toEqual([])
  expect(checkLog(begun().ok(append('b', 1), { value: 3 }).events, rules).stale).toHaveLength(1)
  const refused = begun().fail(append('b', 1), 'CONDITION_FAILED')
  expect(checkLog(refused.events, rules).stale).toEqual([
    'an append behind 1 was refused although that was the last entry',
  ])
  const late = begun().ok(append('c'), { value: 2 }).fail(append('b', 1), 'CONDITION_FAILED')
  expect(checkLog(late.events, rules).stale).toEqual([])
  const doubt = begun().info(append('c')).fail(append('b', 1), 'CONDITION_FAILED')
  expect(checkLog(doubt.events, rules).stale).toEqual([])
})
