/** The simulator's seeds as tests that a mutant must fail. Only `npm run mutants` runs them. */
import { describe, expect, test } from 'vitest'
import { type Kind, runOne } from '../../sim/runner/campaign.ts'
import { STARTS } from '../../sim/operator/choices.ts'
import { Search } from '../../sim/operator/search.ts'
import { SITE_STARTS } from '../../sim/operator/sites/choices.ts'
import { runServiceSeed } from '../../sim/service/seed.ts'
import { DIRECTED, drawServiceSettings, type ServiceFault } from '../../sim/service/settings.ts'

/** A seed of the service ring takes minutes on a slow host. */
const SEED_MS_MAX = 900_000
const SITE_DEPTH = 5

// These cost a fraction of a whole seed, and so come first. The seed decides between a time limit and a size limit.
describe('service', () => {
  test.each<[ServiceFault, number]>([
    ['restore', 10],
    ['tableLoss', 8],
    ['restartWhileParked', 7],
    ['outage', 6],
  ])('a minute with only %s holds', { timeout: SEED_MS_MAX }, async (fault, seed) => {
    const settings = { ...drawServiceSettings(seed), faults: new Set([fault]), faultMs: 60_000, upgradeMs: 0 }
    expect((await runServiceSeed(settings)).failure ?? 'holds').toBe('holds')
  })
})

describe.each<[Kind, number]>([
  ['log', 100],
  ['broker', 100],
  ['ledger', 100],
  ['node', 20],
  ['directed', 2 * DIRECTED.length],
  ['service', 30],
  ['sites', 100],
  ['year', 12],
  ['keeping', 150],
  ['network', 12],
  ['client', 40],
])('%s', (kind, count) => {
  test.each(Array.from({ length: count }, (_, at) => at + 1))(
    'seed %i holds',
    { timeout: SEED_MS_MAX },
    async (seed) => {
      expect((await runOne(kind, seed)).failure ?? 'holds').toBe('holds')
    },
  )
})

describe('operator', () => {
  test.each(Object.keys(STARTS))('every step from %s holds', { timeout: SEED_MS_MAX }, async (start) => {
    using search = new Search()
    for await (const { violation, steps } of search.enumerate(start, 1))
      expect.fail(`${violation}: ${steps.join()}`)
  })

  test.each(Object.entries(SITE_STARTS))(
    'every order of %s holds',
    { timeout: SEED_MS_MAX },
    async (start, { fewerSteps }) => {
      using search = new Search()
      for await (const { violation, steps } of search.enumerate(start, SITE_DEPTH - fewerSteps))
        expect.fail(`${violation}: ${steps.join()}`)
    },
  )
})
