/** The progress line and the final tables of a soak. */
import type { Flow } from './flow.ts'
import type { Series } from './sampler.ts'
import { judge, type Measure, RULES } from './verdict.ts'

export function progressText(flows: readonly Flow[], series: ReadonlyMap<string, Series>): string {
  const latest = (measure: Measure): string => {
    const values = [...series.values()]
      .filter((one) => one.measure === measure)
      .map(({ points }) => points.at(-1)?.value ?? 0)
    return `${measure} ${Math.max(...values).toFixed(0)} ${RULES[measure].unit}`
  }
  const messages = flows.reduce((sum, { counts }) => sum + counts.acknowledged, 0)
  return `${messages} messages; highest ${(Object.keys(RULES) as Measure[]).map(latest).join(', ')}`
}

export function flowTable(flows: readonly Flow[]): string {
  return tableOf([
    ['FLOW', 'ACKNOWLEDGED', 'SESSIONS', 'FAILED IN FAULTS', 'FAILED OTHERWISE'],
    ...flows.map(({ options, counts }) =>
      [options.topic, counts.acknowledged, counts.sessions, counts.failures, counts.calmFailures].map(String),
    ),
  ])
}

export function seriesTable(series: ReadonlyMap<string, Series>, durationMs: number): string {
  const rows = [...series]
    .toSorted(([a], [b]) => a.localeCompare(b))
    .map(([name, { measure, points }]) => {
      const { levels, limit, outcome } = judge(measure, points, durationMs)
      return [name, RULES[measure].unit, ...[...levels, limit].map((value) => value.toFixed(1)), outcome]
    })
  return tableOf([['SERIES', 'UNIT', 'QUARTER 2', 'QUARTER 3', 'QUARTER 4', 'LIMIT', 'VERDICT'], ...rows])
}

function tableOf(rows: readonly (readonly string[])[]): string {
  const width = (column: number): number => Math.max(...rows.map((row) => row[column]?.length ?? 0))
  return rows
    .map((row) =>
      row.map((cell, at) => (at === 0 ? cell.padEnd(width(at)) : cell.padStart(width(at)))).join('  '),
    )
    .join('\n')
}
