import { describe, expect, test } from 'vitest'
import type { Concern } from '../../src/broker/concerns.ts'
import { Jobs, type JobScope, REVIEW_MS } from '../../src/broker/jobs.ts'
import { LeaderJob } from '../../src/broker/leader-job.ts'
import { MESSAGE_TYPE_TRANSACTION } from '../../src/broker/machine/catalog/topics.ts'
import { SLOW_ROUND_MS } from '../../src/broker/shared-rounds.ts'
import { ManualClock, QuietLogger, settle } from '../support/simulated/manual-clock.ts'
import { half, SimBroker } from '../support/simulated/sim-broker.ts'
import { NO_EFFECTS } from './machine/support/no-effects.ts'

describe('applied entries', () => {
  const PARTS = Object.keys(NO_EFFECTS) as Concern[]
  const filled = (part: Concern): unknown => {
    const empty = NO_EFFECTS[part]
    return typeof empty === 'boolean' ? true : empty instanceof Set ? new Set([1]) : [1]
  }

  function woken(scope: JobScope, isLeading: boolean, part?: Concern): Concern[] {
    const [jobs, seen] = [new Jobs(new ManualClock()), [] as Concern[]]
    const idle = { health: null, start: () => undefined, stop: () => undefined }
    for (const one of PARTS) jobs.add(scope, { ...idle, concerns: [one], onApplied: () => seen.push(one) })
    jobs.applied({ ...NO_EFFECTS, ...(part && { [part]: filled(part) }) }, isLeading)
    return seen
  }

  test.each(PARTS)('with %s wake only the jobs that it concerns, and no leader job on a follower', (part) => {
    expect(woken('leader', true, part)).toEqual([part])
    expect(woken('member', false, part)).toEqual([part])
    expect(woken('leader', false, part)).toEqual([])
  })

  test('without effects wake no job', () => {
    expect(woken('member', true)).toEqual([])
  })
})

describe('a dormant job', () => {
  function start() {
    const clock = new ManualClock()
    const state = { isDue: false, hasHousekeeping: false, fails: false, asked: 0, rounds: [] as number[] }
    const jobs = new Jobs(clock)
    const job = new LeaderJob({
      name: 'job',
      phrase: 'failed',
      everyMs: 500,
      isDue: () => (state.asked++, state.isDue),
      hasHousekeeping: () => state.hasHousekeeping,
      round: async () => {
        state.rounds.push(clock.mono())
        if (state.fails) throw new Error('injected')
      },
      clock,
      logger: new QuietLogger(),
    })
    jobs.add('leader', job)
    jobs.startLeader()
    const runTo = async (mono: number): Promise<void> => {
      while (clock.mono() < mono) {
        clock.advance(50)
        await settle()
      }
    }
    return { clock, state, jobs, job, runTo }
  }

  test('has no timer, and all reviews share one until the leadership ends', async () => {
    const { clock, state, jobs, runTo } = start()
    await runTo(2 * SLOW_ROUND_MS)
    expect([clock.timers, state.rounds]).toEqual([1, []])
    state.asked = 0
    for (let entry = 0; entry < 100; entry++) jobs.applied(NO_EFFECTS, true)
    expect([clock.timers, state.asked]).toEqual([1, 0])
    await runTo(2 * SLOW_ROUND_MS + 4 * REVIEW_MS)
    expect(state.asked).toBe(1)
    jobs.stop('leader')
    jobs.reviewSoon()
    expect(clock.timers).toBe(0)
  })

  test('runs from the review after an entry on, until nothing is due', async () => {
    const { state, jobs, runTo } = start()
    await runTo(1_050)
    state.isDue = true
    jobs.applied(NO_EFFECTS, true)
    expect(jobs.stalled).toEqual([])
    await runTo(2_100)
    state.isDue = false
    await runTo(2 * SLOW_ROUND_MS)
    expect(state.rounds).toEqual([1_250, 1_500, 2_000, 2_500])
  })

  test('runs within its period after `schedule`', async () => {
    const { state, jobs, job, runTo } = start()
    state.isDue = true
    job.schedule()
    expect([state.rounds, jobs.stalled]).toEqual([[], []])
    await runTo(500)
    expect(state.rounds).toEqual([500])
  })

  test('that has missed its wake-up is reported, and runs in the slow round', async () => {
    const { state, jobs, runTo } = start()
    state.isDue = true
    expect(jobs.stalled).toEqual(['job'])
    await runTo(SLOW_ROUND_MS)
    expect([state.rounds, jobs.stalled]).toEqual([[SLOW_ROUND_MS], []])
  })

  test('does its housekeeping once in each slow round, also while entries are applied', async () => {
    const { state, jobs, runTo } = start()
    state.hasHousekeeping = true
    for (let mono = 100; mono <= 2 * SLOW_ROUND_MS; mono += 100) {
      jobs.applied(NO_EFFECTS, true)
      await runTo(mono)
    }
    expect(state.rounds).toEqual([SLOW_ROUND_MS, 2 * SLOW_ROUND_MS])
  })

  test('retries a failed round although nothing is due', async () => {
    const { state, job, runTo } = start()
    state.fails = true
    job.poke()
    await runTo(600)
    state.fails = false
    await runTo(SLOW_ROUND_MS)
    expect(state.rounds).toEqual([0, 500, 1_000])
  })
})

test('the timers that a transaction needs end with it', async () => {
  const sim = await SimBroker.start()
  const timersAtRest = async (): Promise<number> => {
    await sim.run(3_000, 50)
    expect(sim.broker.stalledJobs).toEqual([])
    return sim.clock.timers
  }
  await sim.finish(sim.admin.createTopic('t', MESSAGE_TYPE_TRANSACTION, 1))
  const idle = await timersAtRest()
  // Raft's tick, the reviews, retention, and the checks of the disk, the group's space, the pace, the clocks and the directory.
  expect(idle).toBeLessThanOrEqual(8)
  await sim.finish(sim.broker.operations.send(half('t', 'open', 60_000)))
  expect(await timersAtRest()).toBe(idle + 1)
  await sim.finish(sim.admin.deleteTopic('t'))
  expect(await timersAtRest()).toBe(idle)
})
