/**
 * Sends to one message group wait for each other (`send-order.ts`). So that a client which does not wait for answers is not
 * held to one message a round, the send whose turn it is takes those right behind it along: their requests, one after the
 * other, are the bytes of one request, which is stored whole or not at all.
 */
import { Code } from '../../rpc/generated/apache-enums.ts'
import { BATCH_MESSAGES_MAX, ENTRY_BYTES_TARGET } from '../../base/limits.ts'
import { BrokerError } from '../../base/errors.ts'
import { WIRE_BYTES, WireReader } from '../../base/wire.ts'
import type { Deadline } from '../../routing/deadline.ts'
import { Refusal } from '../refusal.ts'
import { SendOrder } from './send-order.ts'
import { isPassing } from '../../routing/retry.ts'

/** `SendMessageRequest.messages`, and the answer's status and entries. */
const MESSAGES = 1
const STATUS = 1
const ENTRIES = 2
const STATUS_CODE = 1

/** A send that waits for its turn. */
interface Waiting {
  /** `undefined` when it belongs to several message groups: then nobody takes it along, nor what is behind it. */
  readonly request: Uint8Array | undefined
  /** It went along: it may be stored. */
  taken: boolean
  /** What it was answered when it went along. */
  answer: Uint8Array | undefined
}

/** One for each node. */
export class SendBatcher {
  readonly #order = new SendOrder()
  /** By message group, in the order of their turns. */
  readonly #waiting = new Map<string, Set<Waiting>>()

  /** Message groups with sends under way. */
  get groups(): number {
    return this.#order.groups
  }

  /**
   * Sends a request after all that came before it in one of its message groups, alone or with those behind it. What went
   * along and got no answer is sent again in its turn: it has the same message ids. Without `resends` its outcome
   * stays unknown instead, because in a cluster the second send could reach another broker group. Throws as `SendOrder.run`.
   */
  async run(
    groups: readonly string[],
    request: Uint8Array,
    patience: Deadline,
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
      return await this.#order.run(groups, patience, async () => {
        this.#leave(groups, own)
        if (own.answer !== undefined) return own.answer
        if (own.taken && !resends) {
          const message = 'sendMessage: it was sent together with others and not confirmed'
          throw new BrokerError('TIMEOUT', message, { outcome: 'unknown' })
        }
        const others = own.request === undefined ? [] : this.#behind(groups[0] ?? '', request)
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

  /** Those that can go along with a request. */
  #behind(group: string, request: Uint8Array): Waiting[] {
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

/** The answer to `request`; `undefined` when it has to be sent alone. The others find theirs when it is their turn. */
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
    if (!isUndone || isPassing(error)) throw error
  })
  const answers = answer && cutAnswer(answer, requests.map(countOf))
  if (answer !== undefined && answers === undefined && isUnknown(answer)) {
    // One of them met a defect, perhaps after they were stored. Sent alone, only that one fails.
    own.taken = true
  } else if (answers === undefined) {
    // Refused: something of one of them is wrong, or the leader does not take so much, and nothing was stored this time.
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

/** Cuts a `SendMessageResponse` into one for each request; `undefined` when it has not an entry for each message. */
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

/** How many messages a request holds. It was read before. */
function countOf(request: Uint8Array): number {
  const reader = new WireReader(request)
  let count = 0
  while (reader.next()) if (reader.field === MESSAGES && reader.wireType === WIRE_BYTES) count++
  return count
}
