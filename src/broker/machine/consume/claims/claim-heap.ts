/**
 * A min-heap of claims by the time they become visible. A rescheduled claim is pushed again. Its stale entry is
 * dropped lazily, when it reaches the top or when the heap has doubled since its last rebuild.
 */

/** The fields of a claim that the heap reads. */
export interface Timed {
  readonly visibleAt: number
  readonly offset: number
  /** Incremented whenever the claim is rescheduled. An entry with an earlier value is stale. */
  readonly turn: number
  /** The claim has been removed. */
  readonly gone: boolean
}

const COMPACT_AT_MIN = 64
/** Popping this share of a heap costs about as much as rebuilding it. */
const POPPED_SHARE_MAX = 1 / 32

/** Smallest `visibleAt` first, among equal ones the smallest offset. */
export class ClaimHeap<T extends Timed> {
  #claims: T[] = []
  #turns: number[] = []
  #keys: number[] = []
  #compactAt = COMPACT_AT_MIN

  /** The number of entries, including stale ones. */
  get size(): number {
    return this.#keys.length
  }

  /** Adds a claim that is new or has just been rescheduled. */
  push(claim: T): void {
    if (this.#keys.length >= this.#compactAt) this.#compact()
    this.#siftUp(this.#keys.length, claim, claim.turn, claim.visibleAt)
  }

  /** The claim that becomes visible first. */
  peek(): T | undefined {
    this.dropStale()
    return this.#claims[0]
  }

  /** Removes the claim that becomes visible first. */
  pop(): T | undefined {
    this.dropStale()
    return this.#removeTop()
  }

  /** Removes up to `max` claims that are visible at `time`, earliest first. */
  popUntil(time: number, max: number): T[] {
    const claims: T[] = []
    while (claims.length < max) {
      const top = this.peek()
      if (top === undefined || top.visibleAt > time) break
      this.#removeTop()
      claims.push(top)
    }
    return claims
  }

  /** Removes all claims that are visible at `time`, in any order. A large number costs one pass over the heap. */
  takeUntil(time: number, taken: (claim: T) => void): void {
    for (let left = this.#popsMax; left > 0; left--) {
      const top = this.peek()
      if (top === undefined || top.visibleAt > time) return
      this.#removeTop()
      taken(top)
    }
    this.#compact(time, taken)
  }

  get #popsMax(): number {
    return COMPACT_AT_MIN + this.#keys.length * POPPED_SHARE_MAX
  }

  /** Whether the claim has a current entry. A linear scan, for invariant checks only. */
  has(claim: T): boolean {
    return this.#claims.some((other, at) => other === claim && this.#turns[at] === claim.turn)
  }

  /** Removes the stale entries at the top. */
  dropStale(): void {
    for (let left = this.#popsMax; left > 0; left--) {
      const top = this.#claims[0]
      if (top === undefined || !isOld(top, this.#turns[0] as number)) return
      this.#removeTop()
    }
    this.#compact()
  }

  #removeTop(): T | undefined {
    const top = this.#claims[0]
    const claim = this.#claims.pop()
    const turn = this.#turns.pop()
    const key = this.#keys.pop()
    if (claim !== undefined && this.#keys.length > 0) this.#sink(claim, turn as number, key as number)
    return top
  }

  /** Rebuilds the heap without stale entries. Claims visible at `time` are removed and passed to `taken`. */
  #compact(time = Number.NEGATIVE_INFINITY, taken?: (claim: T) => void): void {
    const claims = this.#claims
    const turns = this.#turns
    this.#claims = []
    this.#turns = []
    this.#keys = []
    for (let at = 0; at < claims.length; at++) {
      const claim = claims[at] as T
      const turn = turns[at] as number
      if (isOld(claim, turn)) continue
      if (claim.visibleAt <= time) taken?.(claim)
      else this.#siftUp(this.#keys.length, claim, turn, claim.visibleAt)
    }
    this.#compactAt = Math.max(COMPACT_AT_MIN, 2 * this.#keys.length)
  }

  #set(at: number, claim: T, turn: number, key: number): void {
    this.#claims[at] = claim
    this.#turns[at] = turn
    this.#keys[at] = key
  }

  #move(from: number, to: number): void {
    this.#set(to, this.#claims[from] as T, this.#turns[from] as number, this.#keys[from] as number)
  }

  #siftUp(from: number, claim: T, turn: number, key: number): void {
    let at = from
    while (at > 0) {
      const parent = (at - 1) >> 1
      if (!this.#isBefore(key, claim.offset, parent)) break
      this.#move(parent, at)
      at = parent
    }
    this.#set(at, claim, turn, key)
  }

  #sink(claim: T, turn: number, key: number): void {
    const size = this.#keys.length
    let at = 0
    for (;;) {
      let child = 2 * at + 1
      if (child >= size) break
      if (child + 1 < size && this.#isBefore(this.#keyAt(child + 1), this.#offsetAt(child + 1), child))
        child++
      if (this.#isBefore(key, claim.offset, child)) break
      this.#move(child, at)
      at = child
    }
    this.#set(at, claim, turn, key)
  }

  #keyAt(at: number): number {
    return this.#keys[at] as number
  }

  #offsetAt(at: number): number {
    return (this.#claims[at] as T).offset
  }

  #isBefore(key: number, offset: number, other: number): boolean {
    const otherKey = this.#keyAt(other)
    return key < otherKey || (key === otherKey && offset < this.#offsetAt(other))
  }
}

function isOld(claim: Timed, turn: number): boolean {
  return claim.gone || claim.turn !== turn
}
