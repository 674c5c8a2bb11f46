import { expect, test } from 'vitest'
import { IDLE_IDS_MAX, windowExpiryJob } from '../../../src/broker/dedupe/window-expiry.ts'
import { ManualClock, QuietLogger, settle } from '../../support/simulated/manual-clock.ts'

test.each([
  [15_000, IDLE_IDS_MAX + 1, true, 1],
  [14_999, IDLE_IDS_MAX + 1, true, 0],
  [15_000, IDLE_IDS_MAX, true, 0],
  [15_000, IDLE_IDS_MAX + 1, false, 0],
])(
  'a log that is idle for %i ms with %i ids (writable: %s) gets %i entries',
  async (idleMs, ids, canWrite, count) => {
    const [clock, proposed] = [new ManualClock(), [] as unknown[]]
    windowExpiryJob({
      view: { timeWithLeader: 50_000, dedupeWindow: () => ({ ids }) },
      log: { propose: async (command) => proposed.push(command) },
      timeWithLeader: () => 50_000 + idleMs,
      canWrite: () => canWrite,
      clock,
      logger: new QuietLogger(),
    }).start()
    clock.advance(30_000)
    await settle()
    expect(proposed).toHaveLength(count)
  },
)
