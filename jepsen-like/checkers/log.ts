/**
 * Checks a log with known positions: a queue that is read by offset, or a ledger. The positions
 * give the total order, so no search is needed. An acknowledged write is at its position and nowhere else, sequential
 * writes keep their order, and a read misses nothing that was acknowledged before it began. Pure.
 */
import type { HistoryEvent, Operation } from '../history.ts'

/** The lists hold one sentence for each violation. */
export interface LogFindings {
  readonly lost: readonly string[]
  readonly phantom: readonly string[]
  readonly doubled: readonly string[]
  readonly reordered: readonly string[]
  readonly stale: readonly string[]
  readonly acknowledged: number
  readonly failed: number
  readonly unknown: number
}

/** `first` is the position of the first entry. With `readToEnd`, every acknowledged write must have been read. */
export interface LogRules {
  readonly first: number
  readonly readToEnd: boolean
}

interface Write {
  readonly begun: number
  ended: 'ok' | 'fail' | 'info' | undefined
  at: number | undefined
  /** The id that its acknowledgement returned. */
  id: string | undefined
  /** The number of its retries that did not definitely fail. */
  repeats: number
}

/** An operation, and the known end of the log at its invocation. */
interface Begun {
  readonly operation: Operation
  readonly i: number
  /** The first position that had been neither acknowledged nor read by then. */
  readonly end: number
}

export function checkLog(history: readonly HistoryEvent[], rules: LogRules): LogFindings {
  const log = new LogJudge(rules)
  for (const event of history) {
    if (event.t === 'invoke') log.begin(event.i, event.v)
    else if (event.t !== 'nemesis') log.end(event)
  }
  return log.findings()
}

class LogJudge {
  readonly #rules: LogRules
  readonly #begun = new Map<number, Begun>()
  readonly #writes = new Map<string, Write>()
  /** The key that reads and acknowledgements showed at each position. */
  readonly #keys = new Map<number, string>()
  readonly #read = new Set<number>()
  readonly #details = {
    phantom: new Set<string>(),
    doubled: new Set<string>(),
    reordered: new Set<string>(),
    stale: new Set<string>(),
  }
  readonly #refused: { readonly expected: number; readonly begun: Begun; readonly endedAt: number }[] = []
  /** The position after the last one that was acknowledged or read. */
  #end: number

  constructor(rules: LogRules) {
    this.#rules = rules
    this.#end = rules.first
  }

  begin(i: number, operation: Operation): void {
    this.#begun.set(i, { operation, i, end: this.#end })
    if (operation.f === 'send' || operation.f === 'append') {
      const nothing = { ended: undefined, at: undefined, id: undefined, repeats: 0 }
      this.#writes.set(operation.key, { begun: i, ...nothing })
    } else if (operation.f === 'repeat') {
      const write = this.#writes.get(operation.key)
      if (write !== undefined) write.repeats++
    }
  }

  end(event: Exclude<HistoryEvent, { t: 'invoke' | 'nemesis' }>): void {
    const begun = this.#begun.get(event.ref)
    if (begun === undefined) return
    const { operation } = begun
    if (operation.f === 'send' || operation.f === 'append' || operation.f === 'repeat') {
      this.#endWrite(begun, operation, event)
    } else if (operation.f === 'pull' || operation.f === 'scan') {
      if (event.t === 'ok') this.#endRead(begun, operation.from, event.seen ?? [], operation.f === 'scan')
      else if (event.t === 'fail') this.#refusedRead(begun, operation.from, event.e)
    } else if (operation.f === 'length' && event.t === 'ok') {
      this.#reaches(begun, event.value ?? 0, 'was told as the end')
    }
  }

  #endWrite(
    begun: Begun,
    operation: Extract<Operation, { f: 'send' | 'append' | 'repeat' }>,
    event: Exclude<HistoryEvent, { t: 'invoke' | 'nemesis' }>,
  ): void {
    const write = this.#writes.get(operation.key)
    if (write === undefined) return
    const expected = operation.f === 'append' ? operation.expected : undefined
    if (operation.f !== 'repeat') write.ended = event.t
    else if (event.t === 'fail') write.repeats--
    if (event.t === 'fail' && expected !== undefined && event.e.startsWith('CONDITION_FAILED')) {
      this.#refused.push({ expected, begun, endedAt: event.i })
    }
    if (event.t !== 'ok') return
    const at = event.value ?? -1
    if (expected !== undefined && at !== expected + 1) {
      this.#details.stale.add(`${operation.key} was to be entry ${expected + 1} or none, and is entry ${at}`)
    }
    if (operation.f !== 'repeat' && at < begun.end) {
      this.#details.reordered.add(
        `${operation.key} is at ${at}, before what was acknowledged when its write began`,
      )
    }
    this.#place(operation.key, at)
    if (event.id !== undefined && event.id !== (write.id ??= event.id)) {
      this.#details.doubled.add(`${operation.key} was called ${write.id} and ${event.id}`)
    }
    if (operation.f !== 'repeat') write.at = at
    this.#end = Math.max(this.#end, at + 1)
  }

  #endRead(begun: Begun, from: number, seen: readonly { key: string; at?: number }[], toEnd: boolean): void {
    for (const [n, { key, at = -1 }] of seen.entries()) {
      if (at !== from + n)
        this.#details.stale.add(`a read from ${from} has ${at} where ${from + n} was expected`)
      const write = this.#writes.get(key)
      if (write === undefined || (write.ended === 'fail' && write.repeats === 0)) {
        this.#details.phantom.add(`${key} at ${at}`)
      }
      this.#place(key, at)
      this.#read.add(at)
    }
    const reached = from + seen.length
    if (toEnd) this.#reaches(begun, reached, `was the end of a read from ${from}`)
    else if (seen.length === 0 && from < begun.end) this.#reaches(begun, from, 'was the end for a pull')
    this.#end = Math.max(this.#end, reached)
  }

  #refusedRead(begun: Begun, from: number, why: string): void {
    if (/ILLEGAL_OFFSET|INDEX_OUT_OF_RANGE/.test(why) && from < begun.end) {
      this.#reaches(begun, from, 'was called behind the end')
    }
  }

  /** A read must not report an end before `begun.end`, which was already known when it began. */
  #reaches(begun: Begun, end: number, words: string): void {
    if (end >= begun.end) return
    this.#details.stale.add(`${end} ${words}, although ${begun.end - 1} was known before (event ${begun.i})`)
  }

  /** Each position has one key, and each key has one position. */
  #place(key: string, at: number): void {
    const other = this.#keys.get(at)
    if (other !== undefined && other !== key) {
      this.#details.doubled.add(`${at} is the place of ${other} and of ${key}`)
    }
    this.#keys.set(at, key)
    const write = this.#writes.get(key)
    if (write?.at !== undefined && write.at !== at) {
      this.#details.doubled.add(`${key} is at ${write.at} and at ${at}`)
    } else if (write !== undefined) write.at = at
  }

  findings(): LogFindings {
    for (const { expected, begun, endedAt } of this.#refused) this.#judgeRefusal(expected, begun, endedAt)
    const writes = [...this.#writes]
    const acknowledged = writes.filter(([, write]) => write.ended === 'ok')
    const lost = acknowledged.flatMap(([key, { at = -1 }]) => (this.#read.has(at) ? [] : [`${key} at ${at}`]))
    return {
      lost: this.#rules.readToEnd ? lost : [],
      phantom: [...this.#details.phantom],
      doubled: [...this.#details.doubled],
      reordered: [...this.#details.reordered],
      stale: [...this.#details.stale],
      acknowledged: acknowledged.length,
      failed: writes.filter(([, write]) => write.ended === 'fail').length,
      unknown: writes.filter(([, write]) => write.ended === 'info').length,
    }
  }

  /** A compare-and-append may fail only if another entry could have been the last one at some point during the call. */
  #judgeRefusal(expected: number, begun: Begun, endedAt: number): void {
    if (begun.end !== expected + 1) return
    const next = this.#keys.get(expected + 1)
    const nextBegun = next === undefined ? undefined : this.#writes.get(next)?.begun
    if (nextBegun !== undefined && nextBegun < endedAt) return
    if (next === undefined && this.#hasUnknown(endedAt)) return
    this.#details.stale.add(`an append behind ${expected} was refused although that was the last entry`)
  }

  /** Whether a write that began before this event has an unknown position, and so could be anywhere. */
  #hasUnknown(before: number): boolean {
    for (const write of this.#writes.values()) {
      if (write.at === undefined && write.ended !== 'fail' && write.begun < before) return true
    }
    return false
  }
}
