/** One seed of the service ring as part of every test run. `npm run sim -- --ring service` runs many. */
import { expect, test } from 'vitest'
import { runServiceSeed } from './seed.ts'
import { drawServiceSettings, SERVICE_FAULTS } from './settings.ts'

test('an old group conserves its messages while retention runs, and the same seed gives the same trace', async () => {
  const settings = { ...drawServiceSettings(7), stormMs: 80_000 }
  const verdict = await runServiceSeed(settings)
  expect(verdict.failure).toBeNull()
  expect(settings.faults).toContain('aged')
  for (const state of ['retention floor moved', 'message delivered', 'message dead-lettered']) {
    expect(verdict.tally[`reached: ${state}`], state).toBeGreaterThan(0)
  }
  expect((await runServiceSeed(settings, 10)).hash).toBe(verdict.hash)
}, 120_000)

test('the first forty seeds draw every fault, and an outage under a retention by time', () => {
  const all = Array.from({ length: 40 }, (_, at) => drawServiceSettings(at + 1))
  expect(new Set(all.flatMap(({ faults }) => [...faults]))).toEqual(new Set(SERVICE_FAULTS))
  expect(all.some(({ faults, retention }) => faults.has('outage') && retention.bytes === undefined)).toBe(
    true,
  )
})
