import { expect, test, vi } from 'vitest'
import { type Scheduler, TURN_UNITS } from '../../../../src/base/scheduler.ts'
import { FilterBudget } from '../../../../src/broker/consume/receive/filter-budget.ts'
import { parseFilter } from '../../../../src/broker/filter/parse-filter.ts'
import { ALL_MESSAGES } from '../../../../src/broker/filter/tag-filter.ts'
import { settle } from '../../../support/simulated/manual-clock.ts'
import { countingScheduler } from '../../../support/simulated/scheduler.ts'

const filter = parseFilter('sql', 'color IS NULL')

function spentScheduler(): Scheduler {
  const scheduler = countingScheduler()
  scheduler.charge(TURN_UNITS)
  return scheduler
}

test('a list without filters is planned immediately, although the budget is spent', () => {
  const budget = new FilterBudget(spentScheduler())
  budget.add({ filter: ALL_MESSAGES, user: 'ann' })
  const plan = vi.fn()
  budget.runPass(plan)
  budget.runStep(plan)
  expect([plan.mock.calls.length, budget.isSpent]).toEqual([2, false])
})

test('a list with a filter is planned immediately while the budget lasts', () => {
  const budget = new FilterBudget(countingScheduler())
  budget.add({ filter })
  const plan = vi.fn()
  budget.runPass(plan)
  budget.runPass(plan)
  expect([plan.mock.calls.length, budget.isPassQueued]).toEqual([2, false])
})

test('a list that waits for the scheduler queues one pass and every step, for the user of its latest filter', async () => {
  const scheduler = spentScheduler()
  const later = vi.spyOn(scheduler, 'later')
  const budget = new FilterBudget(scheduler)
  budget.add({ filter, user: 'ann' })
  budget.add({ filter, user: 'bob' })
  budget.add({ filter: ALL_MESSAGES, user: 'eve' })
  const ran: string[] = []
  for (const name of ['pass 1', 'pass 2']) budget.runPass(() => ran.push(name))
  for (const name of ['step 1', 'step 2']) budget.runStep(() => ran.push(name))
  expect([ran, budget.isSpent, budget.isPassQueued]).toEqual([[], true, true])
  while (scheduler.waitingCount > 0) await settle()
  expect([ran, budget.isPassQueued]).toEqual([['pass 1', 'step 1', 'step 2'], false])
  expect(later.mock.calls.map(([owner]) => owner)).toEqual(['bob', 'bob', 'bob'])
})
