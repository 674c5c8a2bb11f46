/** The dashboard and alert rules of deploy/monitoring, as data. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'

export const DIRECTORY = join(import.meta.dirname, '..', '..', '..', 'deploy', 'monitoring')

export interface Rule {
  readonly alert: string
  readonly expr: string
  readonly labels: { readonly severity: string }
  readonly annotations: { readonly summary: string; readonly runbook_url: string }
}

export interface Panel {
  readonly title: string
  readonly datasource?: { readonly uid: string }
  readonly gridPos: Readonly<Record<'x' | 'y' | 'w' | 'h', number>>
  readonly targets?: readonly { readonly expr: string; readonly legendFormat: string }[]
}

interface Dashboard {
  readonly panels: readonly Panel[]
  readonly templating: { readonly list: readonly Readonly<Record<'name' | 'type' | 'query', string>>[] }
}

const { groups } = parse(shipped('alerts.yaml')) as { groups: { rules: Rule[] }[] }

export const RULES: readonly Rule[] = groups.flatMap(({ rules }) => rules)
export const DASHBOARD = JSON.parse(shipped('dashboard.json')) as Dashboard
export const PANEL_QUERIES = DASHBOARD.panels.flatMap(({ title, targets = [] }) =>
  targets.map((target) => ({ title, ...target })),
)

/** The text of a file in deploy/monitoring. */
export function shipped(name: string): string {
  return readFileSync(join(DIRECTORY, name), 'utf8')
}
