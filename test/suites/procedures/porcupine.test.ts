/** Porcupine's verdicts on small histories of counters. Needs Go. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { buildPorcupine, checkCounters } from '../../../jepsen-like/checkers/counters.ts'
import { History } from '../../../jepsen-like/history.ts'
import type { Verdict } from '../../../jepsen-like/verdict.ts'

const folder = mkdtempSync(join(tmpdir(), 'dledger-porcupine-'))
beforeAll(buildPorcupine, 300_000)
afterAll(() => rmSync(folder, { recursive: true }))

type Step = readonly [amount: number | 'read', result: number | 'fail' | 'info']

// biome-ignore format: one history per line
test.each<[string, Verdict, Step[]]>([
  ['correct sums pass', true, [[3, 3], [4, 7], ['read', 7]]],
  ['an addition that is applied twice fails', false, [[3, 3], ['read', 6]]],
  ['a stale read fails', false, [[3, 3], ['read', 0]]],
  ['a refused addition must have no effect', false, [[3, 'fail'], ['read', 3]]],
  ['an unknown addition may take effect late', true, [[3, 'info'], ['read', 0], ['read', 3]]],
  ['an unknown addition may have no effect', true, [[3, 'info'], [4, 4]]],
  ['an unknown addition must not overwrite a later one', false, [[3, 'info'], [4, 4], ['read', 3]]],
  ['a history without results is inconclusive', 'unknown', [['read', 'info']]],
])('%s', (_, verdict, steps) => {
  const history = new History(() => 0)
  for (const [process, [amount, result]] of steps.entries()) {
    const ref = history.invoke(process, amount === 'read' ? { f: 'read', key: 'k' } : { f: 'add', key: 'k', amount })
    if (typeof result === 'number') history.ok(process, ref, { value: result })
    else history[result](process, ref, 'CLOSED')
  }
  expect(checkCounters('store', history.events, folder).verdict).toBe(verdict)
})

test.each([
  [7, true],
  [3, false],
])('if an addition of 3 overlaps one that returns 4, its sum %i is judged %s', (value, verdict) => {
  const history = new History(() => 0)
  const paused = history.invoke(0, { f: 'add', key: 'k', amount: 3 })
  history.ok(1, history.invoke(1, { f: 'add', key: 'k', amount: 4 }), { value: 4 })
  history.ok(0, paused, { value })
  expect(checkCounters('store', history.events, folder).verdict).toBe(verdict)
})
