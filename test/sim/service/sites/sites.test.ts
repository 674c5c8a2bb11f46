/** `npm run sim -- --ring sites` runs many more seeds. */
import { expect, test } from 'vitest'
import { runServiceSeed } from '../seed.ts'
import { drawSiteSettings } from '../settings.ts'

test.each([1, 9])(
  'seed %i loses nothing in a switch, and exports what a failover loses',
  async (seed) => {
    const { failure, tally } = await runServiceSeed({
      ...drawSiteSettings(seed, ['outage']),
      siteEpisodes: 2,
    })
    expect(failure).toBeNull()
    expect(tally).toMatchObject({ 'fault: site switch': 1, 'fault: site failover': 1 })
  },
  300_000,
)
