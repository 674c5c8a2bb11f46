import { defineConfig } from 'vitest/config'

/** Tests that leave nothing running: they share processes, since starting one for each takes longer than the tests. */
const SHARING = [
  'base',
  'broker/machine',
  'broker/filter/sql',
  'cli',
  'client',
  'jepsen-like',
  'mutants',
  'proxy',
  'raft',
  'routing',
  'rpc',
].map((folder) => `test/${folder}/**/*.test.ts`)

const EVERY = { testTimeout: 30_000, hookTimeout: 30_000, pool: 'forks' } as const

export default defineConfig({
  test: {
    // Vitest leaves a processor free: half of what a small machine has.
    maxWorkers: '100%',
    projects: [
      { test: { ...EVERY, name: 'sharing', include: SHARING, isolate: false } },
      {
        test: {
          ...EVERY,
          name: 'apart',
          include: ['test/**/*.test.ts'],
          exclude: [...SHARING, 'test/integration/**', 'test/sim/long/**', 'test/fuzz/**', 'node_modules/**'],
        },
      },
    ],
  },
})
