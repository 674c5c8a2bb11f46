/**
 * Finds stuck messages: acknowledged, but not delivered after enough fault-free time. Time in which a fault was active
 * or healing does not count; the rest is summed. Pure.
 */
import type { HistoryEvent, Operation } from '../history.ts'
import { windowsOf } from './availability.ts'

interface Span {
  readonly begin: number
  readonly end: number
}

/** A sentence for each message that waited for more than `msMax` of fault-free time since it was stored and due. */
export function stuckIn(history: readonly HistoryEvent[], msMax: number): string[] {
  const sends = new Map<number, Extract<Operation, { f: 'send' }>>()
  const since = new Map<string, number>()
  const seen = new Map<string, number>()
  for (const event of history) {
    if (event.t === 'invoke' && event.v.f === 'send') sends.set(event.i, event.v)
    if (event.t !== 'ok') continue
    const send = sends.get(event.ref)
    if (send !== undefined) since.set(send.key, Math.max(event.ts, send.due ?? 0))
    for (const { key } of event.seen ?? []) if (!seen.has(key)) seen.set(key, event.ts)
  }
  const faultSpans = faultSpansOf(history)
  const last = history.at(-1)?.ts ?? 0
  return [...since].flatMap(([key, from]) => {
    const to = seen.get(key) ?? last
    if (to - from <= msMax) return []
    const ms = faultFreeMs(from, to, faultSpans)
    if (ms <= msMax) return []
    return [
      `${key} ${seen.has(key) ? 'was delivered only' : 'was still undelivered'} after ${Math.round(ms)} fault-free ms`,
    ]
  })
}

/** The union of all fault windows, as disjoint spans. */
function faultSpansOf(history: readonly HistoryEvent[]): readonly Span[] {
  const spans: { begin: number; end: number }[] = []
  for (const { begin, healed } of windowsOf(history).sort((a, b) => a.begin - b.begin)) {
    const before = spans.at(-1)
    if (before !== undefined && begin <= before.end) before.end = Math.max(before.end, healed)
    else spans.push({ begin, end: healed })
  }
  return spans
}

function faultFreeMs(from: number, to: number, faultSpans: readonly Span[]): number {
  const overlap = ({ begin, end }: Span): number => Math.max(0, Math.min(end, to) - Math.max(begin, from))
  return faultSpans.reduce((ms, span) => ms - overlap(span), to - from)
}
