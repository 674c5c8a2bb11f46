/** Annotates a violation with the timeline of the messages that it names, and the faults active at each event. Pure. */
import { type FaultWindow, windowsOf } from '../checkers/availability.ts'
import type { HistoryEvent, Operation } from '../history.ts'
import type { Judgement } from '../verdict.ts'

/** The number of messages shown per violation, and of first and last events shown per message. */
const KEYS_MAX = 4
const FIRST_MAX = 5
const LAST_MAX = 7

/** If the verdict is false, appends to each violation the events of the keys that it names, one per line. */
export function withTimelines(judgement: Judgement, history: readonly HistoryEvent[]): Judgement {
  if (judgement.verdict !== false) return judgement
  const words = new Set(judgement.details.flatMap(namesIn))
  const lines = linesOf(history, words)
  const details = judgement.details.map((detail) => {
    const keys = [...new Set(namesIn(detail))].filter((word) => lines.has(word)).slice(0, KEYS_MAX)
    return [detail, ...keys.flatMap((key) => [`  ${key}`, ...shortened(lines.get(key) ?? [])])].join('\n  ')
  })
  return { ...judgement, details }
}

/** Possible references to the history: `event 12`, and every word, because keys contain no spaces. */
function namesIn(detail: string): string[] {
  const words = detail.split(/\s+/).map((word) => word.replace(/[;:,.]+$/, ''))
  return [...(detail.match(/event \d+/g) ?? []), ...words]
}

/** The event lines for each of the words that is a key or names an event. */
function linesOf(history: readonly HistoryEvent[], words: ReadonlySet<string>): Map<string, string[]> {
  const windows = windowsOf(history)
  const operations = new Map<number, Operation>()
  const lines = new Map<string, string[]>()
  const addLine = (key: string, { ts, i }: HistoryEvent, what: string): void => {
    const line = `    ${(ts / 1_000).toFixed(3).padStart(9)} s  ${what} (event ${i})${faultsAt(windows, ts)}`
    lines.set(key, [...(lines.get(key) ?? []), line])
  }
  for (const event of history) {
    if (event.t === 'nemesis') continue
    const name = `event ${event.t === 'invoke' ? event.i : event.ref}`
    if (words.has(name))
      addLine(name, event, event.t === 'invoke' ? `${detailsOf(event.v)} begins` : endOf(event))
    if (event.t === 'invoke') {
      if (!('key' in event.v) || !words.has(event.v.key)) continue
      operations.set(event.i, event.v)
      addLine(event.v.key, event, `${detailsOf(event.v)} begins`)
      continue
    }
    const operation = operations.get(event.ref)
    if (operation !== undefined && 'key' in operation) {
      addLine(operation.key, event, `${operation.f} of event ${event.ref} ${endOf(event)}`)
    }
    if (event.t !== 'ok') continue
    for (const { key, attempt, at } of event.seen ?? []) {
      if (!words.has(key)) continue
      addLine(key, event, attempt > 0 ? `comes, attempt ${attempt}` : `is read at ${at ?? '?'}`)
    }
  }
  return lines
}

/** The operation and its arguments, except the key. */
function detailsOf({ f, ...given }: Operation): string {
  const details = Object.entries(given).filter(([name]) => name !== 'key')
  return [f, ...details.map(([name, value]) => `${name} ${String(value)}`)].join(' ')
}

function endOf(event: Exclude<HistoryEvent, { t: 'invoke' | 'nemesis' }>): string {
  if (event.t !== 'ok') return `${event.t === 'fail' ? 'failed' : 'has an unknown outcome'}: ${event.e}`
  return event.value === undefined ? 'succeeded' : `was answered ${event.value}`
}

function faultsAt(windows: readonly FaultWindow[], ts: number): string {
  const names = windows.flatMap(({ fault, about, begin, end, healed }) => {
    if (ts < begin || ts > healed) return []
    return [`${fault} ${ts > end ? 'healing' : 'at work'}: ${about}`]
  })
  return names.length === 0 ? '' : `, ${names.join(', ')}`
}

function shortened(lines: readonly string[]): readonly string[] {
  const left = lines.length - FIRST_MAX - LAST_MAX
  if (left <= 0) return lines
  return [...lines.slice(0, FIRST_MAX), `    ... ${left} more events`, ...lines.slice(-LAST_MAX)]
}
