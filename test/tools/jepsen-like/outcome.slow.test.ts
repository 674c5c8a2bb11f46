import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { campaign } from '../../../jepsen-like/campaign/campaign.ts'
import { notStarted } from '../../../jepsen-like/many/child-run.ts'
import { LEFT_OUT_JUDGE } from '../../../jepsen-like/nemesis/left-out.ts'
import { commandOf, type RunOptions } from '../../../jepsen-like/options.ts'
import { failuresOf, type Outcome, withOneRepeat } from '../../../jepsen-like/outcome.ts'
import type { Verdict } from '../../../jepsen-like/verdict.ts'

function judged(verdict: Verdict, code: number, judge = 'queue'): Outcome {
  const judgements = [{ judge, verdict, stories: ['the reason\nits timeline'] }]
  const counts = { operations: 1, changes: 1, unknown: 0 }
  return { code, summary: { verdict, judgements, ...counts, faults: [], pauses: [], again: '' } }
}

const OUTCOMES = {
  true: judged(true, 0),
  false: judged(false, 1),
  unknown: judged('unknown', 2),
  incomplete: judged('unknown', 2, LEFT_OUT_JUDGE),
  unstarted: { code: 2, summary: undefined },
  crashed: { code: 1, summary: undefined },
  silent: { code: 0, summary: undefined },
} as const

test.each([
  [['true'], true],
  [['false'], false],
  [['crashed'], false],
  [['silent'], false],
  [['incomplete'], false],
  [['unknown', 'true'], true],
  [['unknown', 'unknown'], false],
  [['unstarted', 'unstarted'], false],
] as const)('a run has exactly the attempts %j, and passes: %s', async (names, passes) => {
  let attempts = 0
  const outcome = await withOneRepeat(() => Promise.resolve(OUTCOMES[names[attempts++] ?? 'true']))
  expect([attempts, failuresOf(outcome).length === 0]).toEqual([names.length, passes])
})

test.each([
  ['true', '--ci', 0, /\n3 passed, 0 failed\n$/],
  ['true', '--rate 1', 1, /^FAIL faults: 0, but the target is 100$/m],
  [
    'true',
    '--ci --nemesis kill-leader,rolling-upgrade --workload mqtt',
    1,
    /^FAIL .*left out.*: rolling-upgrade$/m,
  ],
  ['unknown', '--ci', 1, /\nFAIL seed-\d+: queue: unknown: the reason\n0 passed, 3 failed\n$/],
  ['unstarted', '--ci --sample 1', 1, /\nFAIL seed-\d+: start: not run.*\n0 passed, 1 failed\n$/],
] as const)('a campaign of %s runs with %s exits with %i', async (name, flags, code, text) => {
  const folder = mkdtempSync(join(tmpdir(), 'dledger-campaign-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'output.txt'), '')
  const { options } = commandOf(`campaign --runs 3 --nemesis kill-leader ${flags}`.split(' ')) as {
    options: RunOptions
  }
  const ended = { ...OUTCOMES[name], folder, page: '', seconds: 0, whyRepeated: '' }
  expect(await campaign(folder, options, (_, plan) => Promise.resolve({ ...ended, plan }))).toBe(code)
  expect(readFileSync(join(folder, 'summary.txt'), 'utf8')).toMatch(text)
})

test('planned runs without a result are failures', () => {
  expect(notStarted([{ name: 'a' }, { name: 'b' }], [OUTCOMES.true])).toMatchObject([{ name: 'b' }])
})
