import { expect, test } from 'vitest'
import { missedTargets, type RingSums } from './coverage-targets.ts'

function ring(seeds: number, hours: number, counts: Readonly<Record<string, number>> = {}): RingSums {
  return { seeds, simulatedMs: hours * 3_600_000, countedMs: hours * 3_600_000, counts }
}

test('a campaign that ended early misses its targets', () => {
  const counts = { 'fault: message lost': 30, 'fault: message late': 100 }
  const missed = missedTargets({ rings: { core: ring(200, 40, counts), node: ring(100, 20) }, twice: 6 })
  expect(missed).toContain('seeds: 300 of at least 1000')
  expect(missed).toContain('core, message lost: 30 of at least 100')
  expect(missed.join()).not.toContain('core, message late')
})

test('a campaign with enough seeds is blamed for a rare state that it did not reach', () => {
  const missed = missedTargets({ rings: { core: ring(700, 120), node: ring(400, 70) }, twice: 30 })
  expect(missed).toContain('node, reached log repaired: 0 of at least 1')
  expect(missed.some((text) => text.startsWith('seeds'))).toBe(false)
})
