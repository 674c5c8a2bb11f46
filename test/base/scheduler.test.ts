import { expect, test } from 'vitest'
import { CONNECTIONS, type Owner, Scheduler } from '../../src/base/scheduler.ts'
import { settle } from '../support/simulated/manual-clock.ts'
import { countingScheduler } from '../support/simulated/scheduler.ts'

/** A scan of one unit per step. */
async function scan(scheduler: Scheduler, owner: Owner, steps: number, step?: () => void): Promise<void> {
  for (let n = 0; n < steps; n++) {
    if (scheduler.mustWait(owner)) await scheduler.wait(owner)
    scheduler.charge(1)
    step?.()
  }
}

test('any number of scans share the budget of a turn, and other events run between turns', async () => {
  const scheduler = countingScheduler(20)
  let steps = 0
  const scans = Array.from({ length: 300 }, (_, n) => scan(scheduler, `u${n % 7}`, 3, () => steps++))
  for (let before = 0; before < 900; before = steps) {
    await settle()
    expect(steps - before).toBeLessThanOrEqual(20)
  }
  await Promise.all(scans)
  await settle()
  expect(scheduler).toMatchObject({ turnUnitsMax: 10, unitsTotal: 900, waitingCount: 0 })
})

test('a user with one scan gets as much as a user with fifty', async () => {
  const scheduler = countingScheduler(20)
  let greedySteps = 0
  const greedy = Array.from({ length: 50 }, () => scan(scheduler, 'greedy', 20, () => greedySteps++))
  await scan(scheduler, 'modest', 100)
  expect(greedySteps).toBe(110)
  await Promise.all(greedy)
})

test('the connections get every second turn, however many users wait', async () => {
  const scheduler = countingScheduler(20)
  let userSteps = 0
  const users = Array.from({ length: 50 }, (_, n) => scan(scheduler, `u${n}`, 20, () => userSteps++))
  await scan(scheduler, CONNECTIONS, 100)
  expect(userSteps).toBe(110)
  await Promise.all(users)
})

test('a new step runs at once, unless its owner has steps that wait', async () => {
  const scheduler = countingScheduler()
  const order: string[] = []
  scheduler.later('a', () => order.push('a1'))
  scheduler.run('a', () => order.push('a2'))
  scheduler.run('b', () => order.push('b'))
  await scheduler.wait('a')
  expect(order).toEqual(['b', 'a1', 'a2'])
})

test('steps that take longer than their units end the turn by time', async () => {
  let mono = 0
  const scheduler = new Scheduler({ mono: () => mono }, setImmediate)
  await scan(scheduler, 'slow', 40, () => mono++)
  expect(scheduler.turnUnitsMax).toBe(4)
})
