/** The progress lines and the report of `verify` as text. Pure. */
import type { VerifyReport, Violation } from '../../ops/verify/report.ts'
import type { Progress } from '../../ops/verify/traffic.ts'
import { secondsText, verdictText } from '../../ops/verify/verdict-text.ts'

/** A send that has waited this long is shown as an outage. */
const STALL_MS_MIN = 1_000

/** One line of progress. */
export function progressText({
  phase,
  elapsedMs,
  acknowledged,
  received,
  stalledMs,
  lastError,
}: Progress): string {
  const line = `${String(Math.round(elapsedMs / 1_000)).padStart(4)} s  ${phase}: ${acknowledged} acknowledged, ${received} received`
  if (stalledMs < STALL_MS_MIN) return line
  return `${line}; a send has waited ${secondsText(stalledMs)}${lastError === '' ? '' : ` (last error: ${lastError})`}`
}

/** The figures, then the verdict. */
export function reportText(report: VerifyReport): string {
  return `${figuresText(report)}\n\n${verdictText(report)}`
}

export function figuresText(report: VerifyReport): string {
  const violation = (kind: Violation): readonly [string, string] => {
    const examples = report.examples[kind]
    const more = report[kind] > examples.length ? ', ...' : ''
    return [kind, examples.length === 0 ? '0' : `${report[kind]} (${examples.join(', ')}${more})`]
  }
  const rows: readonly (readonly [string, string])[] = [
    ...(report.brokerGroups.length === 0 ? [] : [['broker groups', report.brokerGroups.join(', ')] as const]),
    ['acknowledged', `${report.acknowledged} of ${report.sent} sent in ${secondsText(report.durationMs)}`],
    ['received', String(report.received)],
    violation('lost'),
    violation('duplicated'),
    violation('reordered'),
    violation('unexpected'),
    ['redelivered', `${report.redelivered} (allowed by at-least-once delivery)`],
    [
      'longest outage',
      `${secondsText(report.longestOutageMs)} for sends, ${secondsText(report.longestDeliveryGapMs)} for deliveries`,
    ],
  ]
  return rows.map(([name, value]) => `${name.padEnd(16)}${value}`).join('\n')
}
