/** The report of a drill as text. Pure. */
import { countText } from '../../ops/format.ts'
import { figuresText } from '../verify/verify-text.ts'
import type { DrillReport } from '../../ops/drill/drill-report.ts'

/** What follows the lines of the steps: the figures of the traffic, then the verdict. */
export function drillText({ verdict, reason, brokerGroup, steps, verify }: DrillReport): string {
  const passed = `group ${brokerGroup} recovered from ${countText(steps.length, 'partition')}, and every acknowledged message was delivered, in order.`
  return [
    ...(verify !== null && 'sent' in verify ? ['', figuresText(verify), ''] : []),
    `${verdict.toUpperCase()}: ${verdict === 'pass' ? passed : reason}`,
  ].join('\n')
}
