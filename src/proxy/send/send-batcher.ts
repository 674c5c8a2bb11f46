/**
 * Batches the sends that queue up for one message group (`send-order.ts`), so that a pipelining client is not limited
 * to one message per round trip. The send at the head of the queue carries those directly after it: their concatenated
 * requests form one valid request, which is stored atomically.
 */
import { Code } from '../../rpc/generated/apache-enums.ts'
import { BATCH_MESSAGES_MAX, ENTRY_BYTES_TARGET } from '../../base/limits.ts'
import { BrokerError } from '../../base/errors.ts'
import { WIRE_BYTES, WireReader } from '../../base/encoding/wire.ts'
import type { Deadline } from '../../routing/deadline.ts'
import { Refusal } from '../refusal.ts'
import { SendOrder } from './send-order.ts'
import { isRetryable } from '../../routing/retry.ts'

/** Field numbers: `SendMessageRequest.messages`, and the status and entries of the response. */
const MESSAGES = 1
const STATUS = 1
const ENTRIES = 2
const STATUS_CODE = 1

/** A send that waits for its turn. */
interface Waiting {
  /** `undefined` if the send spans several message groups. A batch then ends before it. */
  readonly request: Uint8Array | undefined
  /** It was included in a batch, so it may have been stored. */
  taken: boolean
  /** Its share of the batch's response. */
  answer: Uint8Array | undefined
}

/** One for each member. */
export class SendBatcher {
  readonly #order = new SendOrder()
  /** The waiting sends of each message group, in order. */
  readonly #waiting = new Map<string, Set<Waiting>>()

  /** The number of message groups with sends in progress. */
  get groups(): number {
    return this.#order.groups
  }

  /**
   * Sends a request after all earlier ones of its message groups, alone or batched with later ones. A batched request
   * that got no response is resent in its own turn with the same message ids. If `resends` is false, its outcome stays
   * unknown instead, because in a cluster the resend could reach another broker group. Throws as `SendOrder.run`.
   */
  async run(
    groups: readonly string[],
    request: Uint8Array,
    deadline: Deadline,
    send: (request: Uint8Array) => Promise<Uint8Array>,
    resends = true,
  ): Promise<Uint8Array> {
    const own: Waiting = {
      request: groups.length === 1 ? request : undefined,
      taken: false,
      answer: undefined,
    }
    for (const group of groups) this.#enter(group, own)
    try {
      return await this.#order.run(groups, deadline, async () => {
        this.#leave(groups, own)
        if (own.answer !== undefined) return own.answer
        if (own.taken && !resends) {
          const message = 'sendMessage: it was sent together with others and not confirmed'
          throw new BrokerError('TIMEOUT', message, { outcome: 'unknown' })
        }
        const others = own.request === undefined ? [] : this.#batchableWith(groups[0] ?? '', request)
        return (await sendTogether(own, request, others, send)) ?? (await send(request))
      })
    } catch (error) {
      if (!own.taken || !(error instanceof BrokerError) || error.outcome === 'unknown') throw error
      const message = `sendMessage: it was sent together with others and not confirmed, and now: ${error.message}`
      throw new BrokerError(error.code, message, { outcome: 'unknown', cause: error })
    } finally {
      this.#leave(groups, own)
    }
  }

  /** The waiting sends that can be batched with `request`. */
  #batchableWith(group: string, request: Uint8Array): Waiting[] {
    const others: Waiting[] = []
    let bytes = request.byteLength
    let messages = countOf(request)
    for (const one of this.#waiting.get(group) ?? []) {
      if (one.request === undefined || one.answer !== undefined) break
      bytes += one.request.byteLength
      messages += countOf(one.request)
      if (bytes > ENTRY_BYTES_TARGET || messages > BATCH_MESSAGES_MAX) break
      others.push(one)
    }
    return others
  }

  #enter(group: string, own: Waiting): void {
    const waiting = this.#waiting.get(group)
    if (waiting === undefined) this.#waiting.set(group, new Set([own]))
    else waiting.add(own)
  }

  #leave(groups: readonly string[], own: Waiting): void {
    for (const group of groups) {
      const waiting = this.#waiting.get(group)
      if (waiting?.delete(own) === true && waiting.size === 0) this.#waiting.delete(group)
    }
  }
}

/** Returns the response to `request`, or `undefined` if it must be sent alone. The others get theirs in `answer`. */
async function sendTogether(
  own: Waiting,
  request: Uint8Array,
  others: readonly Waiting[],
  send: (request: Uint8Array) => Promise<Uint8Array>,
): Promise<Uint8Array | undefined> {
  if (others.length === 0) return undefined
  const requests = [request, ...others.map((one) => one.request ?? new Uint8Array())]
  const takenBefore = others.map((one) => one.taken)
  for (const one of others) one.taken = true
  const restore = (): void => {
    for (const [i, one] of others.entries()) one.taken = takenBefore[i] ?? false
  }
  const answer = await send(Buffer.concat(requests)).catch((error: unknown) => {
    const isUndone = error instanceof Refusal || (error instanceof BrokerError && error.outcome === 'none')
    if (isUndone) restore()
    if (!isUndone || isRetryable(error)) throw error
  })
  const answers = answer && cutAnswer(answer, requests.map(countOf))
  if (answer !== undefined && answers === undefined && isUnknown(answer)) {
    // One request hit a defect, possibly after the batch was stored. Sent separately, only that one fails.
    own.taken = true
  } else if (answers === undefined) {
    // Refused, because one request is invalid or the batch is too large. This attempt stored nothing.
    restore()
  }
  for (const [i, one] of others.entries()) one.answer = answers?.[i + 1]
  return answers?.[0]
}

function isUnknown(answer: Uint8Array): boolean {
  const response = new WireReader(answer)
  while (response.next()) {
    if (response.field !== STATUS) continue
    const status = new WireReader(answer.subarray(response.valueStart, response.valueEnd))
    return status.next() && status.field === STATUS_CODE && status.low === Code.PROXY_TIMEOUT
  }
  return false
}

/** Splits a `SendMessageResponse` into one per request; `undefined` unless it has one entry per message. */
function cutAnswer(answer: Uint8Array, counts: readonly number[]): Uint8Array[] | undefined {
  const reader = new WireReader(answer)
  let status: Uint8Array = new Uint8Array()
  const entries: Uint8Array[] = []
  while (reader.next()) {
    const field = answer.subarray(reader.fieldStart, reader.valueEnd)
    if (reader.field === STATUS) status = field
    else if (reader.field === ENTRIES) entries.push(field)
  }
  if (entries.length !== counts.reduce((sum, count) => sum + count, 0)) return undefined
  let start = 0
  return counts.map((count) => Buffer.concat([status, ...entries.slice(start, (start += count))]))
}

/** Counts the messages of a request that has already been parsed once. */
function countOf(request: Uint8Array): number {
  const reader = new WireReader(request)
  let count = 0
  while (reader.next()) if (reader.field === MESSAGES && reader.wireType === WIRE_BYTES) count++
  return count
}
