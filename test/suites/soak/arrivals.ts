/** Checks that every acknowledged message arrives intact. Only the messages that are under way take memory. */
import { randomBytes } from 'node:crypto'
import { MIB } from './plan.ts'

const FILLER = randomBytes(MIB).toString('base64')

export class Arrivals {
  /** The send time of the newest message that has arrived. */
  newestSentMs = -Infinity
  /** The send times by message number, oldest first. */
  readonly #pending = new Map<number, number>()
  #next = 0

  get pending(): number {
    return this.#pending.size
  }

  /** Call it before the send, because a message can arrive before its acknowledgement. */
  issue(bytes: number, nowMs: number): { readonly id: number; readonly body: string } {
    const id = this.#next++
    this.#pending.set(id, nowMs)
    return { id, body: bodyOf(id, bytes) }
  }

  /** The send was not acknowledged, so the message may or may not arrive. */
  excuse(id: number): void {
    this.#pending.delete(id)
  }

  /** Returns the send time, or `undefined` for a repeated or excused message. Throws if the body was never sent. */
  arrive(body: string): number | undefined {
    const [id = NaN, bytes = NaN] = body.split(' ', 2).map(Number)
    if (!(id < this.#next) || body !== bodyOf(id, bytes))
      throw new Error(`a body arrived that was never sent: ${body.slice(0, 40)}`)
    const sentMs = this.#pending.get(id)
    this.#pending.delete(id)
    this.newestSentMs = Math.max(this.newestSentMs, sentMs ?? -Infinity)
    return sentMs
  }

  /** The missing messages that were sent before `endMs`. */
  missing(endMs: number): number[] {
    return [...this.#pending].filter(([, sentMs]) => sentMs < endMs).map(([id]) => id)
  }
}

function bodyOf(id: number, bytes: number): string {
  const start = id % 65_536
  return `${id} ${bytes} ${FILLER.slice(start, start + bytes)}`
}
