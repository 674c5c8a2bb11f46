/** A made-up history, told operation by operation with a clock that the test sets. */
import { type Answer, History, type Operation, type SeenMessage } from '../../../../jepsen-like/history.ts'

export class HistoryBuilder {
  #time = 0
  readonly history = new History(() => this.#time)

  get events(): History['events'] {
    return this.history.events
  }

  at(time: number): this {
    this.#time = time
    return this
  }

  /** An operation that succeeds at once. */
  ok(operation: Operation, answer: Answer = {}): this {
    this.history.ok(1, this.history.invoke(1, operation), answer)
    return this
  }

  fail(operation: Operation, why = 'because'): this {
    this.history.fail(1, this.history.invoke(1, operation), why)
    return this
  }

  info(operation: Operation): this {
    this.history.info(1, this.history.invoke(1, operation), 'nobody knows')
    return this
  }

  /** Begins an operation and returns what ends it. */
  open(operation: Operation): (answer?: Answer) => this {
    const ref = this.history.invoke(1, operation)
    return (answer = {}) => {
      this.history.ok(1, ref, answer)
      return this
    }
  }

  receives(...keys: readonly string[]): this {
    return this.ok({ f: 'receive' }, { seen: keys.map((key) => ({ key, attempt: 1 })) })
  }

  acks(key: string): this {
    return this.ok({ f: 'ack', key, attempt: 1 })
  }

  /** A fault from one time to another. */
  fault(fault: string, begin: number, healed: number): this {
    this.history.nemesis(fault, 'begin', '', begin)
    this.history.nemesis(fault, 'end', '', healed)
    this.history.nemesis(fault, 'healed', '', healed)
    return this
  }
}

/** What a read from `from` on saw, one key a place. */
export function placed(from: number, ...keys: readonly string[]): { readonly seen: readonly SeenMessage[] } {
  return { seen: keys.map((key, n) => ({ key, attempt: 0, at: from + n })) }
}
