/** What can be checked of deploy/monitoring without Prometheus. */
import { expect, test } from 'vitest'
import { textOf } from '../../support/tree.ts'
import { DASHBOARD, PANEL_QUERIES, type Panel, RULES } from './shipped.ts'

test('every alert links to a section of the runbook', () => {
  const links = [...textOf('docs/operating/runbook.md').matchAll(/^#+ (.+)$/gm)].map(
    ([, heading = '']) => `docs/operating/runbook.md#${heading.toLowerCase().replaceAll(' ', '-')}`,
  )
  expect(RULES).not.toEqual([])
  for (const rule of RULES) expect(links, rule.alert).toContain(rule.annotations.runbook_url)
})

test('every panel follows the chosen data source, cluster and broker groups', () => {
  for (const { title, targets, datasource } of DASHBOARD.panels) {
    if (targets) expect(datasource?.uid, title).toBe('${datasource}')
  }
  for (const { title, expr } of PANEL_QUERIES) {
    expect(expr, title).not.toMatch(
      /\b(?:rocketmq|process|nodejs)_\w+\b(?!\{cluster="\$cluster", group=~"\$group")/,
    )
  }
})

test('no panels overlap', () => {
  const cells = DASHBOARD.panels.flatMap(cellsOf)
  expect(new Set(cells).size).toBe(cells.length)
})

function cellsOf({ gridPos: { x, y, w, h } }: Panel): string[] {
  return Array.from({ length: w * h }, (_, n) => `${x + (n % w)},${y + Math.floor(n / w)}`)
}
