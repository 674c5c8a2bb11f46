/** The verdict of a drill, and the line that reports each step. Pure. */
import type { Outcome, StepResult } from './drill-steps.ts'
import { verdictText } from '../verify/verdict-text.ts'
import type { VerifyResult } from '../verify/verify-run.ts'

/** What `--json` prints. */
export interface DrillReport extends Outcome {
  readonly brokerGroup: string
  /** Whether every host that was partitioned confirmed that it is healed. */
  readonly healed: boolean
  readonly steps: readonly StepResult[]
  /** `null` if the drill did not start. */
  readonly verify: VerifyResult | null
}

export function notStarted(brokerGroup: string, reason: string): DrillReport {
  const outcome = { verdict: 'inconclusive', reason: `the drill did not start: ${reason}` } as const
  return { ...outcome, brokerGroup, healed: true, steps: [], verify: null }
}

/** The worst outcome of the traffic and the steps decides. */
export function drillReport(
  brokerGroup: string,
  steps: readonly StepResult[],
  verify: VerifyResult,
): DrillReport {
  const outcomes: readonly Outcome[] = [
    ...steps.map(({ fault, verdict, reason }) => ({ verdict, reason: `${fault}: ${reason}` })),
    {
      verdict: verify.verdict,
      reason: `verify: ${'sent' in verify ? verdictText(verify) : verify.lastError}`,
    },
  ]
  const problems = outcomes.filter(({ verdict }) => verdict !== 'pass')
  const hasFailed = problems.some(({ verdict }) => verdict === 'fail')
  return {
    verdict: hasFailed ? 'fail' : problems.length > 0 ? 'inconclusive' : 'pass',
    reason: problems.map(({ reason }) => reason).join('; '),
    brokerGroup,
    healed: steps.every(({ healed }) => healed),
    steps,
    verify,
  }
}

export function stepText({ fault, script, verdict, recoveryMs, sendWaitMs }: StepResult): string {
  const wait = sendWaitMs === undefined ? '' : `, sends waited up to ${(sendWaitMs / 1_000).toFixed(1)} s`
  const recovery = recoveryMs === null ? '' : `, healthy ${(recoveryMs / 1_000).toFixed(1)} s after the heal`
  return `${fault.padEnd(21)}${verdict}${script === '' ? '' : ` (${script})`}${wait}${recovery}`
}
