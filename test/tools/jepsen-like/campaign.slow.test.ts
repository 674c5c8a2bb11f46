import { expect, test } from 'vitest'
import { coverageTargetsOf } from '../../../jepsen-like/campaign/coverage-targets.ts'
import { distribute, sampleOf, secureOf } from '../../../jepsen-like/campaign/plan.ts'
import { BOUNDARIES } from '../../../jepsen-like/cluster/aging.ts'
import { CAMPAIGN_FAULTS as FAULTS } from '../../../jepsen-like/nemesis/faults.ts'
import { STORAGE_FAULTS } from '../../../jepsen-like/nemesis/storage-faults.ts'
import type { Summary } from '../../../jepsen-like/report/summary.ts'
import { isStore, WORKLOADS } from '../../../jepsen-like/workloads/all.ts'
import { Prng } from '../../../src/base/prng.ts'

const RUNS = 25
const LEADER_KINDS = FAULTS.filter(({ target }) => target === 'leader').map(({ name }) => name)

/** What the runs of a plan tell when every fault of it was injected. */
function summariesOf(seed: number): Summary[] {
  return distribute(new Prng(seed), FAULTS, RUNS).map(({ faults }) => ({
    verdict: true,
    judgements: [],
    operations: 4_000,
    changes: 2_000,
    unknown: 20,
    faults: faults.map((name) => ({
      name,
      target: FAULTS.find((fault) => fault.name === name)?.target ?? 'none',
    })),
    pauses: [],
    again: '',
  }))
}

test('whatever the seed, the faults of 25 runs reach every number', () => {
  for (let seed = 1; seed < 20; seed++) {
    const missed = coverageTargetsOf(summariesOf(seed), RUNS, LEADER_KINDS).filter(({ isMet }) => !isMet)
    expect(missed).toEqual([])
  }
})

test('a sample is a fixed part of the plan with one storage scenario', () => {
  const plan = distribute(new Prng(1), FAULTS, RUNS)
  const sample = sampleOf(plan, 4)
  expect(sample.map((scenario) => plan.indexOf(scenario))).toEqual([0, 7, 13, 19])
  expect(sample.filter(({ startNear }) => startNear !== '')).toHaveLength(1)
  expect(sampleOf(plan, RUNS)).toEqual(plan)
  expect(sampleOf(plan, RUNS + 1)).toEqual(plan)
})

test('a run that is missing and too few operations are told', () => {
  const targets = coverageTargetsOf(summariesOf(1).slice(1, RUNS), RUNS, LEADER_KINDS)
  expect(targets.filter(({ isMet }) => !isMet).map(({ what }) => what)).toEqual(
    expect.arrayContaining(['runs that were judged', 'operations acknowledged']),
  )
})

test('what a run of unknown verdict did does not count', () => {
  const runs = summariesOf(1)
  const doubtful = runs.map((run): Summary => ({ ...run, verdict: 'unknown' }))
  const valueOf = (of: readonly Summary[], what: string): number | undefined =>
    coverageTargetsOf(of, RUNS, LEADER_KINDS).find((aim) => aim.what === what)?.value
  for (const what of [
    'runs that were judged',
    'faults',
    'operations acknowledged',
    'power cuts of all members',
  ]) {
    expect(valueOf(doubtful, what)).toBe(0)
    expect(valueOf([...runs, ...doubtful], what)).toBe(valueOf(runs, what))
  }
  expect(valueOf(doubtful, 'percent of operations of unknown outcome')).toBe(1)
})

test('every run has the first workload and another one, and all workloads have their turn', () => {
  const workloads = distribute(new Prng(3), FAULTS, RUNS).map((scenario) => scenario.workloads)
  expect(workloads.every(([first]) => first === 'queue')).toBe(true)
  expect(new Set(workloads.flat())).toEqual(
    new Set(
      WORKLOADS.filter(({ isClassic, name }) => isClassic !== true && name !== 'purge' && !isStore(name)).map(
        ({ name }) => name,
      ),
    ),
  )
})

test('every storage fault meets an old group under retention pressure, and every fault is dealt in a short campaign too', () => {
  const aged = distribute(new Prng(1), FAULTS, RUNS).filter(({ startNear }) => startNear !== '')
  expect(new Set(aged.flatMap(({ faults }) => faults))).toEqual(
    new Set(STORAGE_FAULTS.map(({ name }) => name)),
  )
  expect(new Set(aged.map(({ startNear }) => startNear))).toEqual(new Set(BOUNDARIES.keys()))
  const short = distribute(new Prng(1), FAULTS, 3).flatMap(({ faults }) => faults)
  expect(new Set(short)).toEqual(new Set(FAULTS.map(({ name }) => name)))
})

test('a sample of four has one secure run, and a rolling upgrade is never secure', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const plan = distribute(new Prng(seed), FAULTS, RUNS)
    expect(secureOf(sampleOf(plan, 4), false).size).toBe(1)
    const secure = secureOf(plan, true)
    expect(plan.filter((run) => !secure.has(run))).toEqual(
      plan.filter(({ faults }) => faults.includes('rolling-upgrade')),
    )
  }
})
