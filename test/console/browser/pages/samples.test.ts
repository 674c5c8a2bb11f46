import { expect, test } from 'vitest'
import { Samples, SLOT_MS, SUBJECTS_MAX } from '../../../../src/console/browser/pages/catalog/samples.ts'
import { HISTORY_MS } from '../../../../src/console/browser/pages/overview/history.ts'

test('a history is bounded, however long and however often it is sampled', () => {
  const samples = new Samples()
  for (let nowMs = 0; nowMs < 2 * HISTORY_MS; nowMs += 1_000) samples.add('t', nowMs, { lag: 1 })
  expect(samples.add('t', 2 * HISTORY_MS, {})).toHaveLength(HISTORY_MS / SLOT_MS + 1)
})

test('only the subjects that were sampled last keep their history', () => {
  const samples = new Samples()
  for (let n = 0; n <= SUBJECTS_MAX; n++) samples.add(`t${n}`, 0, { lag: 1 })
  expect(samples.add('t1', SLOT_MS, {})).toHaveLength(2)
  expect(samples.add('t0', SLOT_MS, {})).toHaveLength(1)
})

test('a history continues after a gap, and ends when its subject is created again', () => {
  const samples = new Samples()
  samples.add('t', 0, { lag: 1, createdMs: 1 })
  samples.add('t', SLOT_MS, {})
  expect(samples.add('t', 2 * SLOT_MS, { lag: 2, createdMs: 1 }).map(({ lag }) => lag)).toEqual([
    1,
    undefined,
    2,
  ])
  samples.add('t', 3 * SLOT_MS, {})
  expect(samples.add('t', 4 * SLOT_MS, { lag: 0, createdMs: 2 })).toHaveLength(1)
})
