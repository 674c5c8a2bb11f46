/**
 * Checks transactions. A half message is delivered only after its commit was requested, never if it is rolled
 * back, and always if its commit succeeded. `asSends` rewrites transactions as sends, so that the queue checker can
 * verify the resulting messages. Pure.
 */
import type { HistoryEvent, Operation } from '../history.ts'

/** A sentence for each message that was delivered before its commit was requested. */
export function seenTooSoon(history: readonly HistoryEvent[]): string[] {
  const committing = new Set<string>()
  const halves = new Set<string>()
  const seenEarly = new Set<string>()
  for (const event of history) {
    if (event.t === 'invoke' && event.v.f === 'half') halves.add(event.v.key)
    if (event.t === 'invoke' && (event.v.f === 'end' || event.v.f === 'check') && event.v.commit) {
      committing.add(event.v.key)
    }
    if (event.t !== 'ok') continue
    for (const { key } of event.seen ?? []) if (halves.has(key) && !committing.has(key)) seenEarly.add(key)
  }
  return [...seenEarly].map((key) => `${key} was seen before its commit was asked for`)
}

/**
 * Rewrites each transaction as a send. The send is acknowledged when its commit was or, if a check decides it, when its
 * half message was. It definitely failed if it is to be rolled back. Otherwise its outcome is unknown.
 */
export function asSends(history: readonly HistoryEvent[]): HistoryEvent[] {
  const operations = new Map<number, Operation>()
  const halves = new Map<string, number>()
  const events: HistoryEvent[] = []
  for (const event of history) {
    if (event.t === 'invoke') {
      operations.set(event.i, event.v)
      const { v } = event
      if (v.f === 'half') {
        halves.set(v.key, event.i)
        events.push({ ...event, v: { f: 'send', key: v.key } })
      } else if (v.f !== 'end' && v.f !== 'check') events.push(event)
      continue
    }
    const operation = event.t === 'nemesis' ? undefined : operations.get(event.ref)
    if (operation === undefined || event.t === 'nemesis') events.push(event)
    else if (operation.f === 'half') events.push(...endOfHalf(event, operation.fate))
    else if (operation.f === 'end') {
      const ref = halves.get(operation.key) ?? -1
      // A commit can be refused because a check has already committed the transaction.
      if (operation.commit && event.t === 'ok') events.push({ ...event, ref })
      else if (operation.commit) events.push({ ...event, t: 'info', ref, e: 'its commit failed' })
    } else if (operation.f !== 'check') events.push(event)
  }
  return events
}

type Ended = Exclude<HistoryEvent, { t: 'invoke' | 'nemesis' }>

/** Maps the completion of a half message to the completion of the equivalent send. */
function endOfHalf(event: Ended, fate: string): HistoryEvent[] {
  const { i, p, ts, ref } = event
  if (fate.endsWith('rollback')) return [{ i, p, ts, t: 'fail', ref, e: 'rolled back' }]
  // The producer commits it next, and the result of that commit decides.
  if (fate === 'commit' && event.t === 'ok') return []
  return [event]
}
