/** Orders the advice of all findings of a cluster as one list, from harmless to destructive. Pure. */
import { shellWord } from '../../../base/text/shell-word.ts'
import { FLAG, type Field, NUMBER, NUMBERS, TEXTS } from '../../../health/findings/declaration.ts'
import { type Finding, type FindingCode, FINDINGS } from '../../../health/findings/finding.ts'
import { adjustedAdvice } from '../../../health/status/verdict/status-advice.ts'
import type {
  BrokerGroupStatus,
  ObservedMember,
  StatusFinding,
} from '../../../rpc/generated/monitor-types.ts'
import { findingSteps, type Step } from './finding-steps.ts'

/** In the order of the list. */
const KINDS = ['compare', 'safe', 'confirm', 'irreversible', 'lossy'] as const

export type AdviceStep = (Step | Check) & {
  /** The broker groups that the step is for. */
  readonly groups: readonly string[]
}

/** A look at the group that changes nothing. The page has its text. */
interface Check extends Pick<Step, 'commands'> {
  /** `compare`: the members that do not answer may have a leader. `confirm`: a step that cannot be undone follows. */
  readonly kind: 'compare' | 'confirm'
  /** The members whose consoles to open. */
  readonly members: readonly Pick<ObservedMember, 'id' | 'endpoint' | 'consoleUrl'>[]
}

/** Rule: a command that cannot be undone comes after a command that changes nothing. */
export function adviceSteps(groups: readonly BrokerGroupStatus[]): AdviceStep[] {
  const steps = new Map<string, AdviceStep>()
  for (const group of groups) {
    for (const step of groupSteps(group)) {
      const key = JSON.stringify(step)
      steps.set(key, { ...step, groups: [...new Set([...(steps.get(key)?.groups ?? []), group.group])] })
    }
  }
  return [...steps.values()].sort((a, b) => KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind))
}

function groupSteps({ findings, leaderId, members }: BrokerGroupStatus): (Step | Check)[] {
  const all = findings.map(typedFinding)
  const states = members.flatMap(({ status }) => status ?? [])
  const steps = all.flatMap((finding) =>
    findingSteps(finding, all).map((step, at) =>
      at === 0 ? { ...step, text: adjustedAdvice(finding, step.text, states) } : step,
    ),
  )
  const silent = members.filter(({ status }) => !status)
  if (leaderId === 0 && silent.length > 0) {
    const others = silent.map(({ id, endpoint, consoleUrl }) => ({
      id,
      endpoint,
      ...(consoleUrl !== undefined && { consoleUrl }),
    }))
    return [{ kind: 'compare', members: others, commands: statusOf(silent) }, ...steps]
  }
  if (steps.every(({ kind }) => kind === 'safe')) return steps
  return [{ kind: 'confirm', members: [], commands: statusOf(members) }, ...steps]
}

function statusOf(members: readonly ObservedMember[]): Step['commands'] {
  return [{ line: `dledger-cli status -e ${shellWord(members.map(({ endpoint }) => endpoint).join(','))}` }]
}

/** Decodes the fields, which the monitor sends as strings. The monitor of this process made the finding, so its code is declared. */
function typedFinding({ code, fields }: StatusFinding): Finding {
  const declared: Readonly<Record<string, Field<unknown>>> = FINDINGS[code as FindingCode].fields
  const values = Object.entries(fields).map(([name, text]) => [name, fieldValue(declared[name], text)])
  return { ...Object.fromEntries(values), code } as Finding
}

function fieldValue(field: Field<unknown> | undefined, text: string): unknown {
  const items = text === '' ? [] : text.split(',')
  if (field === NUMBERS) return items.map(Number)
  if (field === TEXTS) return items
  if (field === NUMBER) return Number(text)
  return field === FLAG ? text === 'true' : text
}
