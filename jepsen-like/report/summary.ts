/** The machine-readable result of a run: `summary.json`. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { GROUP_FAULTS } from '../groups/faults.ts'
import { FAULTS } from '../nemesis/faults.ts'
import type { Target } from '../nemesis/fault.ts'
import type { Verdict } from '../verdict.ts'
import type { RunReport } from './text.ts'

export const SUMMARY_FILE = 'summary.json'

export interface Summary {
  readonly verdict: Verdict
  /** The findings of each checker. */
  readonly judgements: readonly {
    readonly judge: string
    readonly verdict: Verdict
    readonly stories: readonly string[]
  }[]
  /** Operations of all clients that were acknowledged. */
  readonly operations: number
  /** The number of mutating operations, and of those with an unknown outcome. */
  readonly changes: number
  readonly unknown: number
  /** The injected faults and their targets, in order. */
  readonly faults: readonly { readonly name: string; readonly target: Target }[]
  readonly pauses: readonly { readonly name: string; readonly ms: number }[]
  readonly again: string
}

export function summaryOf({
  verdict,
  judgements,
  availability,
  operations,
  known,
  again,
}: RunReport): Summary {
  const targetOf = (name: string): Target =>
    [...FAULTS, ...GROUP_FAULTS].find((fault) => fault.name === name)?.target ?? 'none'
  return {
    verdict,
    judgements: judgements.map(({ judge, verdict: one, details }) => ({
      judge,
      verdict: one,
      stories: details,
    })),
    operations,
    changes: known.changes,
    unknown: known.unknown,
    faults: availability.windows.map(({ fault }) => ({ name: fault, target: targetOf(fault) })),
    pauses: availability.kinds.flatMap(({ fault, alone, pauseMs }) =>
      alone === 0 ? [] : [{ name: fault, ms: pauseMs }],
    ),
    again,
  }
}

/** The summary in a run's directory, or `undefined` if the run ended without a verdict. */
export function readSummary(folder: string): Summary | undefined {
  const file = join(folder, SUMMARY_FILE)
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Summary) : undefined
}
