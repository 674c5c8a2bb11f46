import { expect, test } from 'vitest'
import { missedTargets, type RingSums } from './coverage-targets.ts'

function ring(seeds: number, hours: number, counts: Readonly<Record<string, number>> = {}): RingSums {
  return { seeds, simulatedMs: hours * 3_600_000, countedMs: hours * 3_600_000, counts }
}

test('a campaign that ended too early is not blamed for faults that struck as often as its seeds allow', () => {
  const counts = { 'fault: message lost': 30 }
  const missed = missedTargets({ rings: { core: ring(200, 40, counts), node: ring(100, 20) }, twice: 6 })
  const ofSpeed = missed.filter(({ isForLackOfTime }) => isForLackOfTime).map(({ text }) => text)
  expect(ofSpeed).toContain('seeds: 300 of at least 1000')
  expect(ofSpeed).toContain('core, message lost: 30 of at least 100')
  expect(ofSpeed).not.toContain('core, message late: 0 of at least 100')
})

test('a campaign with enough seeds is blamed for a rare state that it did not reach', () => {
  const missed = missedTargets({ rings: { core: ring(700, 120), node: ring(400, 70) }, twice: 30 })
  expect(missed).toContainEqual({
    text: 'node, reached log repaired: 0 of at least 1',
    isForLackOfTime: false,
  })
  expect(missed.some(({ text }) => text.startsWith('seeds'))).toBe(false)
})
