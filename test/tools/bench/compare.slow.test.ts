/** The table and the chart of the comparison with the peers. */
import { expect, test } from 'vitest'
import { chartOf } from '../../../bench/compare/bar-chart.ts'
import { type Results, type SystemResults, tableOf, withTable } from '../../../bench/compare/results.ts'
import { textOf } from '../../support/tree.ts'

function system(name: string, perSecond: number, megabytes: number): SystemResults {
  const rounds = [{ perSecond, megabytes, p50Ms: 1, serverCpuMicros: 1, driverCpuMicros: 1, failed: 0 }]
  return { name, setup: '3 nodes', single: rounds, batch: rounds }
}

const results = {
  machine: 'm',
  seconds: 1,
  systems: [system('dledger', 2_000, 300), system('peer', 1_000, 100)],
}

test('the table marks the rows that dledger loses', () => {
  expect(tableOf(results)).toContain('| Single sends, messages/s | 2,000 | 1,000 (2.00) |')
  expect(tableOf(results)).toContain('memory of a node, MB | 300 | 100 (3.00, **dledger loses**) |')
})

test('bars are proportional to their values', () => {
  const widths = [...chartOf(results).matchAll(/class="(?:ours|peer)".*? width="(\d+)"/g)]
  expect(widths.map(([, width]) => Number(width))).toEqual([370, 185, 370, 185, 370, 123])
})

test('the published table and chart show the recorded results', () => {
  const recorded = JSON.parse(textOf('docs/images/peers.json')) as Results
  const page = textOf('docs/benchmarks.md')
  expect(page).toBe(withTable(page, recorded))
  expect(textOf('docs/images/peers.svg')).toBe(chartOf(recorded))
})
