/** The script and the first seeds of the diagnosis ring. */
import { test } from 'vitest'
import { expectReached } from '../../shared/pinned-seed.ts'
import { runServiceSeed } from '../seed.ts'
import { DIAGNOSIS_TARGETS, drawDiagnosisSettings } from './diagnosis-plan.ts'
import { runDiagnosisScript } from './diagnosis-script.ts'

test('each cause is named in its time, and a consumer that a pause has refused is not called absent', async () => {
  const verdict = await runServiceSeed(drawDiagnosisSettings(1), 0, runDiagnosisScript)
  expectReached(verdict, 'reached: cause refused judged', ...DIAGNOSIS_TARGETS)
})

test.each([1, 2])('every answer of seed %i is true', async (seed) => {
  expectReached(await runServiceSeed(drawDiagnosisSettings(seed)), 'reached: cause slow judged')
})
