/** Turns the findings of the workloads' checkers into verdicts. Pure. */
import type { LogFindings } from '../checkers/log.ts'
import { checkQueue, type QueueRules } from '../../src/ops/verify/checkers/queue.ts'
import { stuckIn } from '../checkers/stuck.ts'
import type { HistoryEvent } from '../history.ts'
import { type Judgement, verdictOfTooFewWrites } from '../verdict.ts'

const EXAMPLES_MAX = 5
/** A receive whose response is lost hides its messages for the invisibility period. This may happen twice in a row. */
const STUCK_TIMES = 2

/** Additional findings of a workload. */
export interface MoreFindings {
  /** Violations: one sentence per kind, with its count. */
  readonly bad?: readonly string[]
  /** Reasons that make the verdict unknown if there is no violation. */
  readonly doubts?: readonly string[]
  /** The machine was overloaded, so slowness proves nothing. */
  readonly wasBusy?: boolean
  /** The extra time that messages may have waited behind deliberately unacknowledged ones. */
  readonly waitedMs?: number
  /** Information that does not affect the verdict. */
  readonly notes?: readonly string[]
}

/** Checks a history of sends, receives and acks. */
export function judgeQueue(
  judge: string,
  history: readonly HistoryEvent[],
  rules: QueueRules,
  { bad: more = [], doubts: also = [], wasBusy = false, waitedMs = 0, notes = [] }: MoreFindings = {},
): Judgement {
  const found = checkQueue(history, rules)
  const stuck = describeCases(
    'messages were stuck',
    stuckIn(history, STUCK_TIMES * rules.invisibleMs + waitedMs),
  )
  const few = tooFewWritesOf('sends', found.acknowledged, found.failedSends + found.unknownSends, {
    ...rules,
    wasBusy,
  })
  const bad = [
    ...describeCases('acknowledged messages lost', found.lost),
    ...describeCases('messages from nowhere', found.phantom),
    ...describeCases('messages handed out twice at a time', found.doubled),
    ...describeCases('messages came again after their ack had succeeded', found.resurrected),
    ...(wasBusy ? [] : stuck),
    ...few.bad,
    ...more,
  ]
  if (bad.length > 0) return { judge, verdict: false, details: bad }
  const doubts = [...(wasBusy ? stuck : []), ...few.doubts, ...also]
  if (!rules.drained) doubts.push('not everything acknowledged was received before the run gave up')
  return { judge, verdict: doubts.length === 0 || 'unknown', details: [...doubts, ...notes] }
}

/** Judges the findings on a log's writes and reads. */
export function judgeLog(
  judge: string,
  found: LogFindings,
  rules: { readonly acknowledgedMin: number; readonly readToEnd: boolean; readonly wasBusy: boolean },
): Judgement {
  const few = tooFewWritesOf('writes', found.acknowledged, found.failed + found.unknown, rules)
  const bad = [
    ...few.bad,
    ...describeCases('acknowledged entries lost', found.lost),
    ...describeCases('entries from nowhere', found.phantom),
    ...describeCases('places or entries doubled', found.doubled),
    ...describeCases('entries out of order', found.reordered),
    ...describeCases('stale answers', found.stale),
  ]
  if (bad.length > 0) return { judge, verdict: false, details: bad }
  const doubts = [...few.doubts]
  if (!rules.readToEnd) doubts.push('not everything acknowledged was read before the run gave up')
  return { judge, verdict: doubts.length === 0 || 'unknown', details: doubts }
}

/** Reports too few acknowledged writes as a violation or a doubt. `others` counts failed and unknown writes. */
function tooFewWritesOf(
  what: string,
  acknowledged: number,
  others: number,
  { acknowledgedMin, wasBusy }: { readonly acknowledgedMin: number; readonly wasBusy: boolean },
): { readonly bad: readonly string[]; readonly doubts: readonly string[] } {
  if (acknowledged >= acknowledgedMin) return { bad: [], doubts: [] }
  const words = [`only ${acknowledged} ${what} were acknowledged, ${others} were not`]
  const isBad = verdictOfTooFewWrites(acknowledged, others, { wasStalled: wasBusy }) === false
  return isBad ? { bad: words, doubts: [] } : { bad: [], doubts: words }
}

/** Formats the number of cases and the first few. Returns an empty list if there are none. */
export function describeCases(what: string, cases: readonly string[]): string[] {
  if (cases.length === 0) return []
  const more = cases.length > EXAMPLES_MAX ? ' ...' : ''
  return [`${cases.length} ${what}: ${cases.slice(0, EXAMPLES_MAX).join('; ')}${more}`]
}
