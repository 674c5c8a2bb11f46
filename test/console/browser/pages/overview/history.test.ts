import { expect, test } from 'vitest'
import {
  HISTORY_MS,
  hasNewSource,
  mergeHistory,
  windowOf,
} from '../../../../../src/console/browser/pages/overview/history.ts'
import type { ClusterHistory, HistoryPoint } from '../../../../../src/rpc/generated/monitor-types.ts'

const point = (timeMs: number, consumerLag: number): HistoryPoint => ({ timeMs, consumerLag })

function historyOf(...points: HistoryPoint[]): ClusterHistory {
  return { intervalMs: 5, total: points, groups: [{ group: 'a', points }], nextSinceMs: 0, missing: [] }
}

test('repeated points replace the earlier ones', () => {
  const merged = mergeHistory(historyOf(point(5, 1), point(10, 2)), historyOf(point(10, 3), point(15, 4)))
  expect(merged).toEqual(historyOf(point(5, 1), point(10, 3), point(15, 4)))
})

test('the history is bounded, and an empty update loses nothing', () => {
  const known = historyOf(point(5, 1), point(10, 2))
  const late = point(HISTORY_MS + 10, 3)
  expect(mergeHistory(known, historyOf(late))).toEqual(historyOf(point(10, 2), late))
  expect(mergeHistory(known, historyOf())).toEqual(known)
})

test('a member that returns and a group that joins are new sources', () => {
  const whole = historyOf()
  const partial = { ...whole, missing: [{ group: 'a', id: 2, error: 'no answer' }] }
  expect(hasNewSource(partial, whole)).toBe(true)
  expect(hasNewSource({ ...whole, groups: [] }, whole)).toBe(true)
  expect(hasNewSource(whole, partial)).toBe(false)
  expect(hasNewSource(partial, partial)).toBe(false)
})

test('the time axis covers the range, or a shorter history, and at least a minute', () => {
  const firstMs = (oldestMs: number) => windowOf([point(oldestMs, 0), point(900_000, 0)], 300_000).firstMs
  expect([0, 700_000, 895_000].map(firstMs)).toEqual([600_000, 700_000, 840_000])
})
