import { expect, test } from 'vitest'
import { HashWorkload } from '../workloads/hash-workload.ts'
import { runNodeSeed } from '../node/node-seed.ts'
import { drawNodeSettings } from '../node/node-settings.ts'
import { runSeed } from './run-seed.ts'
import { drawSettings } from './settings.ts'

test.each([
  [1, []],
  [3, ['fault: one-way partition', 'fault: partition']],
])(
  'a partition counts only if it cuts a link between two members: a group of %i',
  async (nodeCount, counted) => {
    const faults = new Set(['partition', 'oneWay'] as const)
    const overrides = { nodeCount, spareCount: 0, faultUnits: 8_000, faults }
    const core = runSeed({ ...drawSettings(1), ...overrides, priorities: new Map() }, new HashWorkload())
    const whole = await runNodeSeed({ ...drawNodeSettings(1), ...overrides })
    for (const { failure, tally } of [core, whole]) {
      expect(failure).toBeNull()
      expect.soft(Object.keys(tally).filter((name) => name.endsWith('partition'))).toEqual(counted)
    }
  },
)
