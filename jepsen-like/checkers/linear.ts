/**
 * Checks linearizability: whether the operations on one object have a total order that respects real time and the
 * object's model. It uses the search of Wing and Gong with Lowe's memoization of configurations: Wing, Gong,
 * "Testing and verifying concurrent objects", 1993; Lowe, "Testing for linearizability", 2017. Pure.
 */

/** An operation as a client observed it. `end` is infinite if its outcome is unknown. */
export interface Timed<Op> {
  readonly begin: number
  readonly end: number
  readonly op: Op
}

/** The sequential specification. `step` returns the state after `op`, or `undefined` if its result is impossible. */
export interface Model<State extends string | number, Op> {
  readonly initial: State
  step(state: State, op: Op): State | undefined
}

/** A call or a return in a time-ordered list. A call links to its return. Returns with an infinite end come last. */
interface Entry {
  readonly operation: number
  readonly match: Entry | undefined
  prev: Entry | undefined
  next: Entry | undefined
}

/** Returns `unknown` if the search does not finish within `stepsMax` steps. */
export function isLinearizable<State extends string | number, Op>(
  operations: readonly Timed<Op>[],
  model: Model<State, Op>,
  stepsMax = 2_000_000,
): boolean | 'unknown' {
  const head = listOf(operations)
  const done = new Bits(operations.length)
  const seen = new Set<string>()
  const stack: { readonly entry: Entry; readonly state: State }[] = []
  let state = model.initial
  let entry = head.next
  let known = operations.filter(({ end }) => end !== Number.POSITIVE_INFINITY).length
  for (let steps = 0; known > 0; steps++) {
    if (steps > stepsMax) return 'unknown'
    const operation = entry === undefined ? undefined : operations[entry.operation]
    if (entry?.match !== undefined && operation !== undefined) {
      const next = model.step(state, operation.op)
      done.flip(entry.operation)
      const mark = `${next} ${done.text()}`
      if (next !== undefined && !seen.has(mark)) {
        seen.add(mark)
        stack.push({ entry, state })
        state = next
        lift(entry)
        if (operation.end !== Number.POSITIVE_INFINITY) known--
        entry = head.next
      } else {
        done.flip(entry.operation)
        entry = entry.next
      }
      continue
    }
    // Backtrack: this is a return whose call could not be linearized, or nothing is left to try.
    const last = stack.pop()
    if (last === undefined) return false
    state = last.state
    done.flip(last.entry.operation)
    unlift(last.entry)
    if (operations[last.entry.operation]?.end !== Number.POSITIVE_INFINITY) known++
    entry = last.entry.next
  }
  return true
}

function listOf<Op>(operations: readonly Timed<Op>[]): Entry {
  const points = operations.flatMap((timed, operation) => {
    const back: Entry = { operation, match: undefined, prev: undefined, next: undefined }
    const call: Entry = { operation, match: back, prev: undefined, next: undefined }
    return [
      { ts: timed.begin, entry: call, isReturn: false },
      { ts: timed.end, entry: back, isReturn: true },
    ]
  })
  // On a tie, calls sort first, so that the two operations count as concurrent.
  points.sort((a, b) => a.ts - b.ts || Number(a.isReturn) - Number(b.isReturn))
  const head: Entry = { operation: -1, match: undefined, prev: undefined, next: undefined }
  let last = head
  for (const { entry } of points) {
    last.next = entry
    entry.prev = last
    last = entry
  }
  return head
}

/** Removes a call and its return from the list. */
function lift(call: Entry): void {
  for (const one of [call, call.match]) {
    if (one?.prev !== undefined) one.prev.next = one.next
    if (one?.next !== undefined) one.next.prev = one.prev
  }
}

/** Reinserts them, in reverse order. */
function unlift(call: Entry): void {
  for (const one of [call.match, call]) {
    if (one?.prev !== undefined) one.prev.next = one
    if (one?.next !== undefined) one.next.prev = one
  }
}

/** The set of linearized operations. `text` is a unique key for the set. */
class Bits {
  readonly #words: Uint16Array

  constructor(count: number) {
    this.#words = new Uint16Array(Math.ceil(count / 15))
  }

  flip(at: number): void {
    const word = Math.floor(at / 15)
    this.#words[word] = (this.#words[word] ?? 0) ^ (1 << (at % 15))
  }

  text(): string {
    return String.fromCharCode(...this.#words)
  }
}
