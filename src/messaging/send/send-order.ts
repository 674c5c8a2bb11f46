/**
 * Serializes a client's sends to one message group on this member, so that a send that is retried at a new leader is never
 * overtaken by a later one. The first send of a queue is combined with those directly behind it, so that a pipelining client
 * is not limited to one message per round trip.
 *
 * The lanes of `path/lanes.ts` would not do. They order the calls to one broker group, so a send that waits for the new
 * owner of its message group would be overtaken. A batch can also have several message groups.
 */
import { assert } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { BATCH_MESSAGES_MAX, ENTRY_BYTES_TARGET } from '../../base/limits.ts'
import type { Deadline } from '../../routing/deadline.ts'
import { errorFor, type MergeableSend, sendMerged } from './merged-send.ts'
import { outlineOf } from './send-outline.ts'
import type { MessageSend, Stored } from './send-request.ts'

interface QueuedSend extends MergeableSend {
  readonly groups: readonly string[]
  wake: (() => void) | undefined
}

/** One for each member. */
export class SendOrder {
  /** The unfinished sends of each message group, in order. Rule: no queue is empty. */
  readonly #queues = new Map<string, Set<QueuedSend>>()

  /** The number of message groups with sends in progress. */
  get groups(): number {
    return this.#queues.size
  }

  /**
   * Sends a well-formed request after all earlier ones of its message groups, or throws `BrokerError` if the deadline expires
   * first. A combined send that got no result is resent in its own turn with the same message ids. If `resends` is false,
   * its outcome stays unknown instead, because in a cluster the resend could reach another broker group.
   */
  async run(
    groups: readonly string[],
    request: MessageSend,
    deadline: Deadline,
    call: (request: MessageSend) => Promise<readonly Stored[]>,
    resends = true,
  ): Promise<readonly Stored[]> {
    const { count } = outlineOf(request.payload)
    const own: QueuedSend = {
      request,
      count,
      groups,
      storingAttempts: 0,
      result: undefined,
      wake: undefined,
    }
    for (const group of groups) this.#queues.set(group, (this.#queues.get(group) ?? new Set()).add(own))
    try {
      if (!this.#isFirst(own)) await turnOf(own, deadline)
      assert(this.#isFirst(own), 'a send starts after the earlier sends of its message groups')
      if (own.result !== undefined) return own.result
      if (own.storingAttempts > 0 && !resends) {
        const message = 'sendMessage: it was sent together with others and not confirmed'
        throw new BrokerError('TIMEOUT', message, { outcome: 'unknown' })
      }
      const sends = this.#combinable(groups[0] ?? '')
      assert(sends.length === 0 || sends[0] === own, 'a merge starts with the send whose turn it is')
      if (sends.length > 1) await sendMerged(sends, call)
      return own.result ?? (await call(request))
    } catch (error) {
      throw errorFor(own, error)
    } finally {
      this.#leave(own)
    }
  }

  #firstOf(group: string): QueuedSend | undefined {
    return this.#queues.get(group)?.values().next().value
  }

  #isFirst(send: QueuedSend): boolean {
    return send.groups.every((group) => this.#firstOf(group) === send)
  }

  /** The sends at the front of a queue that fit one batch. A send to several message groups is never combined. */
  #combinable(group: string): QueuedSend[] {
    const sends: QueuedSend[] = []
    let bytes = 0
    let count = 0
    for (const send of this.#queues.get(group) ?? []) {
      if (send.groups.length > 1 || send.result !== undefined) break
      if (send.request.isKeyed !== (sends[0] ?? send).request.isKeyed) break
      bytes += send.request.payload.byteLength
      count += send.count
      if (bytes > ENTRY_BYTES_TARGET || count > BATCH_MESSAGES_MAX) break
      sends.push(send)
    }
    return sends
  }

  #leave(send: QueuedSend): void {
    const successors = new Set<QueuedSend>()
    for (const group of send.groups) {
      const wasQueued = this.#queues.get(group)?.delete(send) === true
      assert(wasQueued, 'a send leaves each of its queues once')
      const next = this.#firstOf(group)
      if (next === undefined) this.#queues.delete(group)
      else successors.add(next)
    }
    for (const next of successors) if (this.#isFirst(next)) next.wake?.()
  }
}

async function turnOf(send: QueuedSend, deadline: Deadline): Promise<void> {
  try {
    await deadline.wait(new Promise<void>((resolve) => (send.wake = resolve)))
  } catch (error) {
    if (error !== deadline.over || deadline.over === undefined) throw error
    const message = 'sendMessage: timed out behind earlier sends of its message group, nothing was done'
    throw new BrokerError(deadline.over.code, message, { outcome: 'none', cause: error })
  }
}
