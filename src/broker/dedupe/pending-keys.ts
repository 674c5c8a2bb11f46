/** The keys of the messages that this leader has proposed and whose proposals have not ended. */
import type { MessageKey } from '../machine/dedupe/message-key.ts'

/** A chained hash table of fixed size. A `Map` would need a string or a boxed number for each key. */
const BUCKETS = 1 << 14

interface Node<Value> {
  readonly key: MessageKey
  readonly value: Value
  next: Node<Value> | undefined
}

export class PendingKeys<Value> {
  readonly #buckets: (Node<Value> | undefined)[] = Array.from({ length: BUCKETS })

  /** The value of an equal key. */
  get(key: MessageKey): Value | undefined {
    let node = this.#buckets[bucketOf(key)]
    while (node !== undefined && !node.key.equals(key)) node = node.next
    return node?.value
  }

  add(key: MessageKey, value: Value): void {
    const bucket = bucketOf(key)
    this.#buckets[bucket] = { key, value, next: this.#buckets[bucket] }
  }

  /** Removes this very key object if it was added, and leaves equal ones. */
  delete(key: MessageKey): void {
    const bucket = bucketOf(key)
    let before: Node<Value> | undefined
    for (let node = this.#buckets[bucket]; node !== undefined; before = node, node = node.next) {
      if (node.key !== key) continue
      if (before === undefined) this.#buckets[bucket] = node.next
      else before.next = node.next
      return
    }
  }
}

function bucketOf({ low }: MessageKey): number {
  return low & (BUCKETS - 1)
}
