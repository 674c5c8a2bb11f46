/**
 * Checks conservation: every acknowledged message is delivered to each subscribed group, or is read from that group's
 * dead-letter queue, or had expired. The evidence is what clients saw, the configured retention and the contents of the
 * log files. No counter, offset or floor that the broker reports is used. Pure.
 *
 * All times are milliseconds on the harness's clock.
 */
import type { Verdict } from '../verdict.ts'

/** A message that must reach consumers: its send was acknowledged, and it was neither recalled nor rolled back. */
export interface OwedMessage {
  readonly key: string
  readonly topic: string
  /** When its send was first invoked. */
  readonly sentMs: number
  /** The earliest time at which it can have become deliverable, if later: its due time, or the invocation of its commit. */
  readonly availableMs?: number
  /** The time by which it was certainly deliverable: the last of acknowledgment, due time and acknowledged commit. */
  readonly owedMs: number
  /** The start of the segment that it expires with, if known. With `Period.logEnd` it shows when the size limit passed it. */
  readonly segmentStart?: number
}

/** A consumer group's subscription to a topic. */
export interface Subscription {
  readonly group: string
  readonly topic: string
  /** Only messages sent from this time on are owed, as for a group that starts at `latest`. Default: all. */
  readonly fromMs?: number
  /** Whether its filter selects a message. Default: all. */
  readonly selects?: (key: string) => boolean
  /**
   * The drains of this subscription: periods without faults in which its consumers polled for longer than the invisible
   * time and stopped only when no more messages arrived. A message owed before a drain began is delivered by its end.
   */
  readonly drains: readonly Period[]
  /**
   * Receives or pulls without faults that came back empty. A message owed before one was then in flight, parked or sent
   * back, so retention must move it up and only its age can expire it. Omit them if the run can exhaust the budget
   * for such moves.
   */
  readonly emptyPolls?: readonly Period[]
}

export interface Period {
  readonly startMs: number
  readonly endMs: number
  /** Where the log files ended at `endMs`, if they were inspected. */
  readonly logEnd?: number
}

/** A client of `group` received the message, from the topic or from the group's dead-letter queue. */
export interface Delivery {
  readonly key: string
  readonly group: string
  readonly deadLetter?: boolean
}

/** The first inspection of the log files that no longer found the segment that a message expires with. */
export interface Removal {
  readonly key: string
  readonly atMs: number
  /** Bytes from the start of that segment to the end of the log, at that inspection. */
  readonly logBytes: number
}

/** The harness's observations. */
export interface ConservationHistory {
  readonly messages: readonly OwedMessage[]
  readonly subscriptions: readonly Subscription[]
  readonly deliveries: readonly Delivery[]
  /** A message without a removal is still in the log, so retention cannot have taken it. */
  readonly removals: readonly Removal[]
}

/** The configured retention, and the minimum evidence for a verdict. */
export interface ConservationRules {
  readonly retentionMs: number
  /** Omitted if the size of the log is not limited. */
  readonly retentionBytes?: number
  /** How far the broker's time can be ahead of the harness's over the life of a message. */
  readonly clockErrorMs: number
  /** With fewer deliveries owed and judged, the verdict is `unknown`. */
  readonly judgedMin: number
}

/** A message that a group never received although it had not expired. */
export interface Loss {
  readonly key: string
  readonly group: string
  /** The evidence, as a sentence. */
  readonly description: string
}

/** The counts are of pairs of a message and a group to which it is owed. Each pair is counted once. */
export interface ConservationFindings {
  readonly verdict: Verdict
  readonly delivered: number
  readonly deadLettered: number
  readonly expired: number
  /** Not delivered, but no drain followed. One is enough for the verdict `unknown`. */
  readonly undrained: number
  readonly lost: readonly Loss[]
}

/** Accounts for each message in each group that is subscribed to its topic. */
export function checkConservation(
  history: ConservationHistory,
  rules: ConservationRules,
): ConservationFindings {
  const removals = new Map(history.removals.map((removal) => [removal.key, removal]))
  const counts = { delivered: 0, deadLettered: 0, expired: 0, undrained: 0 }
  const lost: Loss[] = []
  for (const subscription of history.subscriptions) {
    const { group, topic, fromMs = Number.NEGATIVE_INFINITY, drains, emptyPolls = [] } = subscription
    const own = history.deliveries.filter((delivery) => delivery.group === group)
    const delivered = new Set(own.filter(({ deadLetter }) => deadLetter !== true).map(({ key }) => key))
    const deadLettered = new Set(own.filter(({ deadLetter }) => deadLetter === true).map(({ key }) => key))
    for (const message of history.messages) {
      if (message.topic !== topic || message.sentMs < fromMs || subscription.selects?.(message.key) === false)
        continue
      const { key } = message
      if (deadLettered.has(key)) counts.deadLettered++
      else if (delivered.has(key)) counts.delivered++
      else {
        const drain = firstAfter(drains, message.owedMs)
        if (drain === undefined) {
          counts.undrained++
          continue
        }
        const reached = firstAfter([drain, ...emptyPolls], message.owedMs) ?? drain
        const reason = whyNotExpired(message, { removal: removals.get(key), drain, reached }, rules)
        if (reason === undefined) counts.expired++
        else lost.push({ key, group, description: `${key} of ${topic} never reached ${group}: ${reason}` })
      }
    }
  }
  const isEnough = counts.undrained === 0 && counts.delivered + counts.deadLettered >= rules.judgedMin
  return { verdict: lost.length > 0 ? false : isEnough || 'unknown', ...counts, lost }
}

/** The evidence about a message that was never delivered. */
interface Evidence {
  readonly removal: Removal | undefined
  /** The first drain that should have delivered it. */
  readonly drain: Period
  /** The first period in which the group read past it. */
  readonly reached: Period
}

/** Of the periods that began at or after a time, the one that ended first. */
function firstAfter(periods: readonly Period[], timeMs: number): Period | undefined {
  const later = periods.filter(({ startMs }) => startMs >= timeMs)
  return later.toSorted((a, b) => a.endMs - b.endMs)[0]
}

/**
 * Returns undefined if the message had expired. Its age is taken at the first evidence of its removal, so a premature
 * removal is not excused by the retention time passing later in the run.
 */
function whyNotExpired(
  { sentMs, availableMs = sentMs, segmentStart }: OwedMessage,
  { removal, drain, reached }: Evidence,
  { retentionMs, retentionBytes = Number.POSITIVE_INFINITY, clockErrorMs }: ConservationRules,
): string | undefined {
  if (removal === undefined) return 'it is still in the log'
  const goneMs = Math.min(removal.atMs, drain.endMs)
  const ageMs = Math.max(0, Math.round(goneMs - Math.max(sentMs, availableMs)))
  if (ageMs + clockErrorMs >= retentionMs) return undefined
  const age = `it was gone at an age of ${ageMs} ms, with a retention of ${retentionMs} ms`
  if (removal.atMs <= reached.endMs) {
    return removal.logBytes > retentionBytes ? undefined : `${age}, from a log of ${removal.logBytes} bytes`
  }
  // Queues are trimmed before files are deleted, so the size limit can have passed a segment that is still there.
  const { logEnd } = reached
  const isOverSize =
    logEnd !== undefined && segmentStart !== undefined && logEnd - segmentStart > retentionBytes
  return isOverSize ? undefined : `${age}, and the group read past it while the log still held it`
}
