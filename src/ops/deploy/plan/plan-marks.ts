/** Marks what a plan does that weakens security, deletes messages or cannot be undone, and asks about it separately. */
import { unreachable } from '../../../base/assert.ts'
import { BrokerError } from '../../../base/errors.ts'
import {
  allHostsOf,
  type HostSet,
  memberConfigPathOf,
  NAMESRV_CONFIG_PATH,
} from '../../deployment/host-set.ts'
import { bytesText, listText } from '../../format.ts'
import type { Operator } from '../../operator.ts'
import { type ConfigRisk, memberRisks, nameServerRisks, type RiskValue } from './config-risks.ts'
import { confirmPlan } from '../confirm-plan.ts'
import type { LevelRise } from './plan-levels.ts'
import type { Facts, Step, Update } from './steps.ts'

interface Servers {
  /** The broker group; `undefined` for the name servers. */
  readonly group: string | undefined
  readonly hosts: readonly string[]
}

/** `notCompared`: the installed configuration is invalid for this version, so any change may be a risk. */
type Risk = ConfigRisk | { readonly type: 'notCompared' }
export type PlanMark = (Risk & Servers) | LevelRise

/** The files that a command writes on one host. */
export type HostWrites = Pick<Update, 'set' | 'host'> & {
  readonly files: readonly { readonly path: string; readonly text: string }[]
}

const CLAIMS: Readonly<Record<PlanMark['type'], string>> = {
  weakensSecurity: 'weakens security',
  deletesMessages: 'deletes messages',
  notCompared: 'replaces a configuration that it cannot check',
  raisesFormatLevel: 'cannot be undone',
}

/** One mark for each risk, with all hosts that have it. A new host is compared with another one of its set. */
export function configMarks(writes: readonly HostWrites[], hosts: Facts['hosts']): PlanMark[] {
  const marks = new Map<string, Risk & Servers>()
  for (const { set, host, files } of writes) {
    for (const { path, text } of files) {
      const group = set.groups.find(({ name }) => memberConfigPathOf(set, name) === path)?.name
      if (group === undefined && path !== NAMESRV_CONFIG_PATH) continue
      for (const risk of risksOf(group, installedText(set, host, path, hosts), text)) {
        const id = JSON.stringify([group, risk])
        const affected = [...new Set(marks.get(id)?.hosts).add(host)].sort()
        marks.set(id, { ...risk, group, hosts: affected })
      }
    }
  }
  return [...marks.values()]
}

export function updatesIn(steps: readonly Step[]): Update[] {
  return steps.filter((step) => step.type === 'update')
}

export function markText(mark: PlanMark): string {
  switch (mark.type) {
    case 'weakensSecurity':
      return `WEAKENS SECURITY: ${changeText(mark)}`
    case 'deletesMessages':
      return `DELETES MESSAGES: ${changeText(mark)}`
    case 'notCompared':
      return `NOT COMPARED: this version cannot read the installed configuration of ${serversText(mark)}, so its replacement may weaken security or delete messages`
    case 'raisesFormatLevel': {
      const rise = mark.from === undefined ? 'may rise' : `rises from ${mark.from}`
      return `IRREVERSIBLE: after step ${mark.step}, the format level of ${mark.group} ${rise} to ${mark.to}. Then there is no way back to the former version, except by restoring a backup from before.`
    }
    default:
      return unreachable(mark)
  }
}

export function reportMarks(operator: Operator, marks: readonly PlanMark[]): void {
  for (const mark of marks) operator.report(`warning: ${markText(mark)}`)
}

/** Asks nothing without marks. Throws as `confirmPlan` does. */
export async function confirmMarks(operator: Operator, marks: readonly PlanMark[]): Promise<void> {
  const claims = [...new Set(marks.map(({ type }) => CLAIMS[type]))]
  if (claims.length > 0) await confirmPlan(operator, `The plan ${listText(claims)}. Is that intended?`)
}

/** The marks as `--json` prints them. */
export function describedMarks(marks: readonly PlanMark[]): DescribedMark[] {
  return marks.map((mark) => ({ ...mark, description: markText(mark) }))
}

export type DescribedMark = PlanMark & { readonly description: string }

function installedText(set: HostSet, host: string, path: string, hosts: Facts['hosts']): string | undefined {
  return [host, ...allHostsOf(set)].flatMap((one) => hosts.get(one)?.files.get(path) ?? [])[0]
}

function risksOf(group: string | undefined, installed: string | undefined, desired: string): Risk[] {
  if (installed === undefined || installed === desired) return []
  try {
    return group === undefined ? nameServerRisks(installed, desired) : memberRisks(installed, desired)
  } catch (error) {
    if (error instanceof BrokerError && error.code === 'CONFIG_INVALID') return [{ type: 'notCompared' }]
    throw error
  }
}

function changeText(mark: ConfigRisk & Servers): string {
  const { key, from, to, effect } = mark
  return `${key} of ${serversText(mark)} goes from ${valueText(key, from)} to ${valueText(key, to)}: ${effect}`
}

function serversText({ group, hosts }: Servers): string {
  return `${group ?? 'the name server'} on ${listText(hosts)}`
}

function valueText(key: string, value: RiskValue): string {
  if (typeof value === 'object') return value?.join(', ') || 'none'
  return typeof value === 'number' && key.endsWith('.bytes') ? bytesText(value) : String(value)
}
