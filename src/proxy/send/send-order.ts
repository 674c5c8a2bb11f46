/**
 * Serializes a client's sends to one message group on this member: each waits for the response to the previous one. A
 * send that is retried at a new leader is therefore never overtaken by a later one.
 */
import { BrokerError } from '../../base/errors.ts'
import { WIRE_BYTES, WireError, WireReader } from '../../base/encoding/wire.ts'
import type { Deadline } from '../../routing/deadline.ts'

const MESSAGES = 1
const TOPIC = 1
const TOPIC_NAME = 2
const SYSTEM_PROPERTIES = 3
const MESSAGE_GROUP = 17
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
  const outer = new WireReader(request)
  const message = new WireReader(request)
  const inner = new WireReader(request)
  try {
    while (outer.next()) {
      if (outer.field !== MESSAGES || outer.wireType !== WIRE_BYTES) continue
      message.reset(outer.valueStart, outer.valueEnd)
      const group = textIn(request, message, inner, SYSTEM_PROPERTIES, MESSAGE_GROUP)
      if (group === '') continue
      message.reset(outer.valueStart, outer.valueEnd)
      groups ??= new Set()
      groups.add(`${clientId}\0${textIn(request, message, inner, TOPIC, TOPIC_NAME)}\0${group}`)
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    return []
  }
  return groups === undefined ? [] : [...groups]
}

/** Reads `field` of the sub-message at `partField` as one character per byte; empty if it is absent. */
function textIn(
  bytes: Uint8Array,
  message: WireReader,
  inner: WireReader,
  partField: number,
  field: number,
): string {
  let text = ''
  while (message.next()) {
    if (message.field !== partField || message.wireType !== WIRE_BYTES) continue
    inner.reset(message.valueStart, message.valueEnd)
    while (inner.next()) {
      if (inner.field !== field || inner.wireType !== WIRE_BYTES) continue
      const end = Math.min(inner.valueEnd, inner.valueStart + TEXT_BYTES_MAX)
      text = String.fromCharCode(...bytes.subarray(inner.valueStart, end))
    }
  }
  return text
}
