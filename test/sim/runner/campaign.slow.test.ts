import { expect, test } from 'vitest'
import { kindOf, kindsOf, runsTwice, type Length } from './campaign.ts'

const SEEDS = Array.from({ length: 1000 }, (_, at) => at + 1)

test.each<Length>(['short', 'long'])(
  'of %s runs of each kind some are run twice, and of all one in fifty',
  (length) => {
    const kinds = kindsOf('both', 'both', length)
    const twice = SEEDS.filter(runsTwice)
    expect(twice.length).toBeGreaterThanOrEqual(SEEDS.length / 50)
    expect(new Set(twice.map((seed) => kindOf(kinds, seed)))).toEqual(new Set(['log', 'broker', 'node']))
  },
)
