/**
 * Serializes a client's sends to one message group on this member: each waits for the response to the previous one. A
 * send that is retried at a new leader is therefore never overtaken by a later one.
 */
import { BrokerError } from '../../../base/errors.ts'
import { WireError } from '../../../base/encoding/wire.ts'
import type { Deadline } from '../../../routing/deadline.ts'
import { Refusal } from '../refusal.ts'
import type { Range } from './scan-message.ts'
import { outlineOf } from './send-outline.ts'

/** Longer names are truncated here, because the leader refuses them anyway. */
const TEXT_BYTES_MAX = 256

/** One for each member. */
export class SendOrder {
  /** For each message group, resolves when its latest send and all earlier ones have finished. */
  readonly #last = new Map<string, Promise<void>>()

  /** The number of message groups with sends in progress. */
  get groups(): number {
    return this.#last.size
  }

  /**
   * Runs `send` after all earlier sends of its message groups. Throws `BrokerError` with outcome none if the deadline
   * expires before its turn.
   */
  async run<T>(groups: readonly string[], deadline: Deadline, send: () => Promise<T>): Promise<T> {
    const before = groups.map((group) => this.#last.get(group)).filter((last) => last !== undefined)
    let leave = (): void => undefined
    const own = new Promise<void>((resolve) => (leave = resolve))
    const over: Promise<void> = Promise.all([...before, own]).then(() => this.#forget(groups, over))
    for (const group of groups) this.#last.set(group, over)
    try {
      if (before.length > 0) await this.#turn(before, deadline)
      return await send()
    } finally {
      leave()
    }
  }

  async #turn(before: readonly Promise<void>[], deadline: Deadline): Promise<void> {
    try {
      await deadline.wait(Promise.all(before))
    } catch (error) {
      if (error !== deadline.over || deadline.over === undefined) throw error
      const message = 'sendMessage: timed out behind earlier sends of its message group, nothing was done'
      throw new BrokerError(deadline.over.code, message, { outcome: 'none', cause: error })
    }
  }

  #forget(groups: readonly string[], over: Promise<void>): void {
    for (const group of groups) if (this.#last.get(group) === over) this.#last.delete(group)
  }
}

/**
 * The distinct message groups of a `SendMessageRequest`, as keys that include the client id and the topic. Empty if
 * there are none, or if the request is malformed, which the leader will report.
 */
export function messageGroupsOf(request: Uint8Array, clientId: string): readonly string[] {
  let groups: Set<string> | undefined
  try {
    for (const { topic, messageGroup } of outlineOf(request).keyed) {
      if (messageGroup.end === messageGroup.start) continue
      groups ??= new Set()
      groups.add(`${clientId}\0${textIn(request, topic)}\0${textIn(request, messageGroup)}`)
    }
  } catch (error) {
    if (!(error instanceof WireError || error instanceof Refusal)) throw error
    return []
  }
  return groups === undefined ? [] : [...groups]
}

/** Reads a range as one character per byte. */
function textIn(bytes: Uint8Array, { start, end }: Range): string {
  const codes: number[] = []
  for (let at = start; at < Math.min(end, start + TEXT_BYTES_MAX); at += 1) codes.push(bytes[at] as number)
  return String.fromCharCode(...codes)
}
