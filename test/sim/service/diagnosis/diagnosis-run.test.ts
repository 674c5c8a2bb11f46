/** The diagnosis ring judges enough answers of each kind. */
import { expect, test } from 'vitest'
import { DIAGNOSIS_TARGETS, drawDiagnosisSettings } from './diagnosis-plan.ts'
import { runServiceSeed } from '../seed.ts'

const SEEDS = [1, 2]

test('every answer is true, and every target is reached', { timeout: 300_000 }, async () => {
  const reached = new Set<string>()
  for (const seed of SEEDS) {
    const { failure, tally } = await runServiceSeed(drawDiagnosisSettings(seed))
    expect(failure).toBeNull()
    for (const name of Object.keys(tally)) reached.add(name)
  }
  expect(DIAGNOSIS_TARGETS.filter((name) => !reached.has(name))).toEqual([])
})
