/** The verdict of a run as a sentence, which is also part of the result of a drill. Pure. */
import { countText } from '../format.ts'
import type { VerifyReport } from './report.ts'

export function verdictText(report: VerifyReport): string {
  const { verdict, drained, unverified, lastError, outageMsMax } = report
  if (verdict === 'pass') return 'PASS: every acknowledged message was delivered, in order.'
  const cause = lastError === '' ? '' : ` Last error: ${lastError}`
  const undrained = `The run could not drain, so loss cannot be ruled out; ${countText(unverified, 'acknowledged message was', 'acknowledged messages were')} not received.${cause}`
  if (verdict === 'inconclusive') return `INCONCLUSIVE: ${undrained}`
  if (outageMsMax !== null && Object.values(report.examples).every((keys) => keys.length === 0)) {
    const outage = secondsText(Math.max(report.longestOutageMs, report.longestDeliveryGapMs))
    return `FAIL: an outage of ${outage} exceeded --max-outage (${secondsText(outageMsMax)}). Every acknowledged message was delivered, in order.${cause}`
  }
  return `FAIL: the cluster violated its delivery guarantees.${drained ? '' : ` ${undrained}`}`
}

export function secondsText(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`
}
