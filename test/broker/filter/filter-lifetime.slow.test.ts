/** When a filter whose consumer has no call in progress ends, and what finding that out costs. */
import { expect, test } from 'vitest'
import { FILTER_SILENCE_MS } from '../../../src/base/limits.ts'
import { ITEM_UNITS } from '../../../src/base/scheduler.ts'
import { FilterLifetime } from '../../../src/broker/filter/filter-lifetime.ts'
import { RunningFilters } from '../../../src/broker/filter/running-filters.ts'
import { filterOf, FilterWorld } from '../support/filter-world.ts'

/** Judges a worker that holds no message, and has been silent for this long. */
function isRunningAfter(
  { sim }: FilterWorld,
  silentMs: number,
  charge = (_units: number): void => undefined,
): boolean {
  const { broker, clock } = sim
  const options = {
    view: broker.machine,
    clock,
    now: () => broker.now(),
    scheduler: { charge },
    liveness: { isAlive: () => false },
  }
  const filters = new RunningFilters()
  const use = filters.add(filterOf('a'), 'worker', 'silent', clock.mono() - silentMs)
  return new FilterLifetime(options, broker.machine.group('g'), 't', filters, false).isRunning(use)
}

test('the filter of an idle worker ends exactly when its silence reaches the limit', async () => {
  const world = await FilterWorld.start()
  expect([FILTER_SILENCE_MS - 1, FILTER_SILENCE_MS].map((ms) => isRunningAfter(world, ms))).toEqual([
    true,
    false,
  ])
})

test('the search for the holders of messages is charged for each claim', async () => {
  const world = await FilterWorld.start()
  await world.send('b', 'b', 'b')
  await world.hold('busy', 'b')
  let units = 0
  isRunningAfter(world, FILTER_SILENCE_MS, (more) => (units += more))
  expect(units).toBe(3 * ITEM_UNITS)
})

test('a filter that a consumer resumes while its end is being recorded stays', () => {
  const filters = new RunningFilters()
  for (const tag of ['resumed', 'gone']) filters.add(filterOf(tag), 'session', tag, 0)
  filters.endUses(() => false)
  const unused = filters.all
  filters.add(filterOf('resumed'), 'session', 'resumed', 1)
  filters.removeUnused(unused)
  expect(filters.all.map(({ filter }) => filter.text.expression)).toEqual(['resumed'])
})
