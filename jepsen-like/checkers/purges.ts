/** Checks a topic that is read to its end before each purge and after the last one. Pure. */
import type { HistoryEvent, Operation } from '../history.ts'

export interface PurgeFindings {
  /** Acknowledged while no purge was in progress, and never delivered. */
  readonly lost: readonly string[]
  /** Acknowledged before a purge began, and delivered after it had ended. */
  readonly resurrected: readonly string[]
  /** The acknowledged messages that had to be delivered. */
  readonly owed: number
  readonly purges: number
}

/** An operation, between two event numbers. One that did not succeed may take effect at any later time. */
interface Span {
  readonly operation: Operation
  readonly start: number
  end: number
}

export function checkPurges(history: readonly HistoryEvent[]): PurgeFindings {
  const spans = new Map<number, Span>()
  /** By key: the start of the last receive that returned it. */
  const received = new Map<string, number>()
  for (const event of history) {
    if (event.t === 'invoke') spans.set(event.i, { operation: event.v, start: event.i, end: Infinity })
    if (event.t !== 'ok') continue
    const span = spans.get(event.ref)
    if (span !== undefined) span.end = event.i
    for (const { key } of event.seen ?? []) received.set(key, Math.max(event.ref, received.get(key) ?? 0))
  }
  const purges = [...spans.values()].filter(({ operation }) => operation.f === 'purge')
  const lost: string[] = []
  const resurrected: string[] = []
  let owed = 0
  for (const { operation, start, end } of spans.values()) {
    if (operation.f !== 'send' || end === Infinity) continue
    const receivedAt = received.get(operation.key)
    if (purges.some((purge) => end < purge.start && purge.end < (receivedAt ?? 0)))
      resurrected.push(operation.key)
    if (purges.some((purge) => start < purge.end && purge.start < end)) continue
    owed++
    if (receivedAt === undefined) lost.push(operation.key)
  }
  return { lost, resurrected, owed, purges: purges.length }
}
