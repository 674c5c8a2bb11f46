/** The simulator's seeds as tests that a mutant must fail. Run by test/mutants/vitest.config.ts only. */
import { expect, test } from 'vitest'
import { runOne } from '../sim/campaign.ts'
import { chosenMutant } from './chosen.ts'
import { KILLING_SEEDS } from './conservation-mutants.ts'

const mutant = chosenMutant()
const machine = mutant?.simulated ?? 'log'
// A seed of whole members takes longer, and sees a bug of theirs soon.
const count = machine === 'node' || machine === 'service' ? 20 : 100
const known = KILLING_SEEDS.get(mutant?.bug ?? '')
const SEEDS = [...(known === undefined ? [] : [known]), ...Array.from({ length: count }, (_, at) => at + 1)]
const SERVICE_SEED_MS_MAX = 90_000

test.each(SEEDS)(
  `seed %i of the simulator holds with the ${machine} machine`,
  async (seed) => {
    expect((await runOne(machine, seed)).failure ?? 'holds').toBe('holds')
  },
  machine === 'service' ? SERVICE_SEED_MS_MAX : undefined,
)
