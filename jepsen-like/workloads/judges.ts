/** What the workloads make of the findings of their checkers. Pure. */
import type { LogFindings } from '../checkers/log.ts'
import { checkQueue, type QueueRules } from '../../src/cli/verify/checkers/queue.ts'
import { stuckIn } from '../checkers/stuck.ts'
import type { HistoryEvent } from '../history.ts'
import { type Judgement, verdictOfFew } from '../verdict.ts'

const EXAMPLES_MAX = 5
/** A receive whose answer was lost holds its messages for the invisible time; of the next one it may happen again. */
const STUCK_TIMES = 2

/** What besides is known of a run. */
export interface MoreFindings {
  /** Violations, and how many there are of each kind in one sentence. */
  readonly bad?: readonly string[]
  /** Why nothing can be said, if nothing was bad. */
  readonly doubts?: readonly string[]
  /** The machine had too little time for all, so slowness proves nothing. */
  readonly wasBusy?: boolean
  /** Messages may have waited so much longer behind others that were not acknowledged on purpose. */
  readonly waitedMs?: number
  /** What is worth telling and no violation. */
  readonly notes?: readonly string[]
}

/** Judges what was sent, received and acknowledged. */
export function judgeQueue(
  judge: string,
  history: readonly HistoryEvent[],
  rules: QueueRules,
  { bad: more = [], doubts: also = [], wasBusy = false, waitedMs = 0, notes = [] }: MoreFindings = {},
): Judgement {
  const found = checkQueue(history, rules)
  const stuck = story('messages were stuck', stuckIn(history, STUCK_TIMES * rules.invisibleMs + waitedMs))
  const few = fewOf('sends', found.acknowledged, found.failedSends + found.unknownSends, {
    ...rules,
    wasBusy,
  })
  const bad = [
    ...story('acknowledged messages lost', found.lost),
    ...story('messages from nowhere', found.phantom),
    ...story('messages handed out twice at a time', found.doubled),
    ...story('messages came again after their ack had succeeded', found.resurrected),
    ...(wasBusy ? [] : stuck),
    ...few.bad,
    ...more,
  ]
  if (bad.length > 0) return { judge, verdict: false, stories: bad }
  const doubts = [...(wasBusy ? stuck : []), ...few.doubts, ...also]
  if (!rules.drained) doubts.push('not everything acknowledged was received before the run gave up')
  return { judge, verdict: doubts.length === 0 || 'unknown', stories: [...doubts, ...notes] }
}

/** Judges what was written to a log and read from it. */
export function judgeLog(
  judge: string,
  found: LogFindings,
  rules: { readonly acknowledgedMin: number; readonly readToEnd: boolean; readonly wasBusy: boolean },
): Judgement {
  const few = fewOf('writes', found.acknowledged, found.failed + found.unknown, rules)
  const bad = [
    ...few.bad,
    ...story('acknowledged entries lost', found.lost),
    ...story('entries from nowhere', found.phantom),
    ...story('places or entries doubled', found.doubled),
    ...story('entries out of order', found.reordered),
    ...story('stale answers', found.stale),
  ]
  if (bad.length > 0) return { judge, verdict: false, stories: bad }
  const doubts = [...few.doubts]
  if (!rules.readToEnd) doubts.push('not everything acknowledged was read before the run gave up')
  return { judge, verdict: doubts.length === 0 || 'unknown', stories: doubts }
}

/** That too few writes were acknowledged, as a violation or as a doubt; `others` failed or have an unknown outcome. */
function fewOf(
  what: string,
  acknowledged: number,
  others: number,
  { acknowledgedMin, wasBusy }: { readonly acknowledgedMin: number; readonly wasBusy: boolean },
): { readonly bad: readonly string[]; readonly doubts: readonly string[] } {
  if (acknowledged >= acknowledgedMin) return { bad: [], doubts: [] }
  const words = [`only ${acknowledged} ${what} were acknowledged, ${others} were not`]
  const isBad = verdictOfFew(acknowledged, others, { stoodStill: wasBusy }) === false
  return isBad ? { bad: words, doubts: [] } : { bad: [], doubts: words }
}

/** How many there are, and the first few; nothing when there are none. */
export function story(what: string, cases: readonly string[]): string[] {
  if (cases.length === 0) return []
  const more = cases.length > EXAMPLES_MAX ? ' ...' : ''
  return [`${cases.length} ${what}: ${cases.slice(0, EXAMPLES_MAX).join('; ')}${more}`]
}
