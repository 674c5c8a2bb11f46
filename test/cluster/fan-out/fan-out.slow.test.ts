import { expect, test } from 'vitest'
import { answersOf, completed, gather } from '../../../src/cluster/fan-out/fan-out.ts'
import { mergePages } from '../../../src/cluster/fan-out/merge.ts'
import { BrokerError, type ErrorCode } from '../../../src/base/errors.ts'

function results(answers: Record<string, ErrorCode | 'ok'>) {
  const answer = async (group: string): Promise<string> => {
    const code = answers[group] ?? 'ok'
    if (code !== 'ok') throw new BrokerError(code, code)
    return group
  }
  return gather(Object.keys(answers), answer, ['TOPIC_NOT_FOUND'])
}

test('a partial change names the groups that are done and not done', async () => {
  const partial = await results({ a: 'ok', b: 'NO_LEADER' })
  expect(() => completed(partial)).toThrow(/done in broker group a, but not in broker group b.*repeat/)
  expect(() => completed(partial)).toThrow(expect.objectContaining({ outcome: 'unknown' }))
})

test('a repeated deletion succeeds although one group has already deleted', async () => {
  expect(completed(await results({ a: 'TOPIC_NOT_FOUND', b: 'ok' })).parts).toHaveLength(1)
})

test('a read does not claim absence while a group is down', async () => {
  const unsure = await results({ a: 'TOPIC_NOT_FOUND', b: 'NO_LEADER' })
  expect(() => answersOf(unsure)).toThrow(/no answer from broker group b/)
})

test('a merge stops where a page that has more runs out', () => {
  const pages = [
    { group: 'a', value: { items: [1, 3], hasMore: true } },
    { group: 'b', value: { items: [2, 9], hasMore: false } },
  ]
  const { items } = mergePages(pages, (item) => item, { countMax: 9, bytesMax: 9, bytesOf: () => 0 })
  expect(items.map(({ value }) => value)).toEqual([1, 2, 3])
})
