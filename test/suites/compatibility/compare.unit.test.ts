/** Which differences are breaks. */
import { expect, test } from 'vitest'
import { ABSENT, compare, type Json } from './compare.ts'

const breaksOf = (older: Json, newer: Json): unknown[] =>
  compare({ call: older }, { run: { call: newer } }, []).breaks.map((one) => [
    one.observation,
    one.older,
    one.newer,
  ])

test('a new observation, and a new field at any depth, pass', () => {
  const newer = { call: { items: [{ a: 1, b: 2 }], c: 3 }, other: 4 }
  expect(compare({ call: { items: [{ a: 1 }] } }, { run: newer }, [])).toEqual({ breaks: [], unused: [] })
})

test('a lost observation is a break', () => {
  expect(compare({ call: 1 }, { run: {} }, []).breaks).toEqual([
    { observation: 'call', older: 1, newer: ABSENT, run: 'run' },
  ])
})

test.each<[string, Json, Json, [string, Json, Json]]>([
  ['a lost field', { a: null }, {}, ['call > a', null, ABSENT]],
  ['another value', { a: [{ b: 1 }] }, { a: [{ b: 2 }] }, ['call > a > 0 > b', 1, 2]],
  ['another type', { a: 1 }, { a: '1' }, ['call > a', 1, '1']],
  ['a value in place of null', { a: null }, { a: {} }, ['call > a', null, {}]],
  ['an array in place of an object', {}, [], ['call', {}, []]],
  ['a further item', [1], [1, 2], ['call', [1], [1, 2]]],
  [
    'a new property of a message',
    { properties: {} },
    { properties: { a: 'b' } },
    ['call > properties > a', ABSENT, 'b'],
  ],
  ['a new label of a metric', { labels: {} }, { labels: { a: true } }, ['call > labels > a', ABSENT, true]],
  ['a new refusal', { result: 'ok', value: 1 }, { result: 'refused' }, ['call > result', 'ok', 'refused']],
  ['a lost refusal', { result: 'refused' }, { result: 'ok', value: 1 }, ['call > result', 'refused', 'ok']],
])('%s is one break', (_, older, newer, difference) => {
  expect(breaksOf(older, newer)).toEqual([difference])
})

test('a correction excuses its difference in every run, and is used if one run shows it', () => {
  const runs = { first: { call: [1, 2] }, second: { call: [1] }, third: { call: [1, 2] } }
  const correction = { observation: 'call', older: [1], newer: [1, 2] }
  expect(compare({ call: [1] }, runs, [correction])).toEqual({ breaks: [], unused: [] })
})

test.each([{ observation: 'other' }, { older: 0 }, { newer: 3 }])(
  'a correction with %o excuses nothing, and is unused',
  (change) => {
    const difference = { observation: 'call', older: 1, newer: 2 }
    const correction = { ...difference, ...change }
    expect(compare({ call: 1 }, { run: { call: 2 } }, [correction])).toEqual({
      breaks: [{ ...difference, run: 'run' }],
      unused: [correction],
    })
  },
)
