/** The steps of a compaction, on a made-up group and a clock that never waits. */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { compactLog } from '../../../src/ops/compaction/compact-log.ts'
import { recordingOperator } from '../../support/recording-operator.ts'
import { skippingClock } from '../../support/simulated/skipping-clock.ts'

const PLAN = { floor: 100, target: 300, copiedBytes: 50, freedBytes: 150, brokerGroup: 'b' }

/** Each step frees 100 bytes on member 1. Member 2 deletes nothing, and member 3 does not report. */
function compaction(failures: () => BrokerError | undefined = () => undefined) {
  const [clock, operator, steps] = [skippingClock(), recordingOperator(), []]
  let { floor } = PLAN
  const compact = async (step) => {
    steps.push(step)
    const failure = failures()
    if (failure !== undefined) throw failure
    floor = Math.min(step.target, floor + 100)
    const members = [
      { id: 1, start: floor, logBytes: 1_000 - floor },
      { id: 2, start: 100, logBytes: 900 },
      { id: 3 },
    ]
    return { floor, members }
  }
  const done = compactLog({ plan: PLAN, ignoreLagging: false }, { clock, compact }, operator)
  return { done, clock, operator, steps }
}

test('a compaction stays within its plan and its group, and waits a limited time for a lagging member', async () => {
  const { done, clock, steps } = compaction()
  expect(await done).toEqual([
    { id: 1, freedBytes: 200, logBytes: 700, isComplete: true },
    { id: 2, freedBytes: 0, logBytes: 900, isComplete: false },
    { id: 3 },
  ])
  const [first, ...others] = steps
  expect(first.target).toBe(100)
  for (const step of others) expect(step).toEqual({ target: 300, brokerGroups: ['b'], ignoreLagging: false })
  expect(clock.mono()).toBe(15_000)
})

test('a step outlasts an election, and shows why it waits', async () => {
  const failures = [new BrokerError('NO_LEADER', 'no leader')]
  const { done, operator } = compaction(() => failures.pop())
  expect((await done)[0].isComplete).toBe(true)
  expect(operator.progress).toContain('Compacting: 0 B of 200 B (0%); waiting: no leader')
})

test.each([
  ['FORBIDDEN', 0],
  ['BUSY', 601_000],
] as const)('a lasting %s ends the compaction after %i ms', async (code, ms) => {
  const { done, clock } = compaction(() => new BrokerError(code, 'refused'))
  await expect(done).rejects.toMatchObject({ code })
  expect(clock.mono()).toBe(ms)
})
