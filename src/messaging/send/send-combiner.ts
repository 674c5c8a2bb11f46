/**
 * Combines the sends of one client into one call to the leader, because a call costs more than a small message. The request of
 * that call is the concatenation of theirs, and a send that gets no response from it is repeated alone.
 */
import { broken } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { bufferPool } from '../../base/memory/buffer-pool.ts'
import type { GroupCallHead } from '../../routing/groups/api.ts'
import { isRetryable } from '../../routing/retry.ts'
import type { RoutedCall, Router } from '../../routing/router.ts'

/** A merge copies the requests, which costs more than it saves if they are large. */
const REQUEST_BYTES_MAX = 8 * 1024
const SENDS_MAX = 128
/** Merged sends share the earliest deadline. Each differs from that of the first by at most this. */
const DUE_DIFFERENCE_MS_MAX = 10

/** What combining needs to know about a protocol's requests and responses. */
export interface SendFormat {
  /** A hash of the topic of a request that is exactly one complete message; otherwise `undefined`. */
  topicHashOf(request: Uint8Array): number | undefined
  countOf(request: Uint8Array): number
  /** One response for each send of a batch; `undefined` if the batch has failed. */
  split(response: Uint8Array, sends: readonly Send[]): Uint8Array[] | undefined
  /** Whether a batch that failed with this response may have been stored. */
  isUnknown(response: Uint8Array): boolean
  /** Whether a call that failed with this error has certainly stored nothing. */
  isUndone(error: unknown): boolean
}

export interface Send {
  readonly request: Uint8Array
  /** The number of messages in the request. */
  readonly count: number
  /** The combined attempts that may have stored the send, including one in flight. */
  storingAttempts: number
  response: Uint8Array | undefined
}

type SendRouter = Pick<Router<GroupCallHead>, 'call'>

interface RoutedSend extends Send {
  readonly call: RoutedCall<GroupCallHead>
  readonly resolve: (reply: readonly Uint8Array[]) => void
  readonly reject: (error: unknown) => void
}

type Merge = [RoutedSend, ...RoutedSend[]]

/**
 * Takes the place of one broker group's router, and combines the small sends of one socket read. No send waits for a later
 * read. Each has already chosen its broker group, so a client's retry finds the message in the same group.
 */
export class SendCombiner {
  readonly #format: SendFormat
  readonly #router: SendRouter
  readonly #knowsSendEach: () => boolean
  /** The merges of this read, in the order of their first sends. */
  #merges: Merge[] = []
  /** The latest of them for each topic hash. After a collision the leader refuses the merge, which is harmless. */
  #latest = new Map<number, Merge>()

  /** `knowsSendEach`: whether every member of the group serves that call. */
  constructor(format: SendFormat, router: SendRouter, knowsSendEach: () => boolean = () => false) {
    this.#format = format
    this.#router = router
    this.#knowsSendEach = knowsSendEach
  }

  /** As `Router.call`, with the response that the request would get alone. */
  call(call: RoutedCall<GroupCallHead>): Promise<readonly Uint8Array[]> {
    const { request } = call
    const topic = request.byteLength <= REQUEST_BYTES_MAX ? this.#format.topicHashOf(request) : undefined
    if (topic === undefined) {
      this.#startAll()
      return this.#router.call(call)
    }
    return new Promise((resolve, reject) => {
      const send: RoutedSend = {
        call,
        request,
        count: 1,
        resolve,
        reject,
        storingAttempts: 0,
        response: undefined,
      }
      const latest = this.#latest.get(topic)
      if (latest !== undefined && mayJoin(latest, call)) {
        latest.push(send)
        return
      }
      const merge: Merge = [send]
      this.#latest.set(topic, merge)
      if (this.#merges.push(merge) === 1) queueMicrotask(this.#startAll)
    })
  }

  readonly #startAll = (): void => {
    const merges = this.#merges
    if (merges.length === 0) return
    // Two merges of one topic must start in order, which the shared calls would not keep.
    const isShared = merges.length > 1 && merges.length === this.#latest.size && this.#knowsSendEach()
    this.#merges = []
    // A long-lived Map that is cleared would keep its old entries, and their requests, until a full collection.
    this.#latest = new Map()
    const shared: Merge[] = []
    for (const merge of merges) {
      const last = shared.at(-1)
      if (merge.length > 1) void this.#send(merge, (all) => this.#callAsBatch(merge, all))
      else if (!isShared) this.#sendAlone(merge[0])
      else if (last !== undefined && mayJoin(last, merge[0].call)) last.push(merge[0])
      else shared.push(merge)
    }
    for (const sends of shared) {
      if (sends.length === 1) this.#sendAlone(sends[0])
      else void this.#send(sends, (all) => this.#callForEach(sends, all))
    }
  }

  async #send(sends: Merge, call: (request: Uint8Array) => Promise<readonly Uint8Array[]>): Promise<void> {
    try {
      await sendCombined(this.#format, sends, call)
    } catch (error) {
      for (const send of sends) send.reject(error)
      return
    }
    for (const send of sends) {
      if (send.response === undefined) this.#sendAlone(send)
      else send.resolve([send.response])
    }
  }

  /** Sends to one topic form an ordinary batch, so they also share a command. */
  async #callAsBatch(sends: Merge, request: Uint8Array): Promise<readonly Uint8Array[]> {
    const [reply] = await this.#admitted(sends, { ...earliestOf(sends), request })
    return batchResponses(this.#format, sends, reply ?? broken('the leader returns one message for a send'))
  }

  /** Sends to different topics are stored or refused one by one. */
  #callForEach(sends: Merge, request: Uint8Array): Promise<readonly Uint8Array[]> {
    const call = earliestOf(sends)
    // The router asks after each failed attempt, which may have stored a send that the last attempt refuses.
    const givesUp = (mayHaveWorked: boolean): boolean => {
      if (mayHaveWorked) for (const send of sends) send.storingAttempts++
      return call.givesUp?.(mayHaveWorked) === true
    }
    return this.#admitted(sends, { ...call, head: { ...call.head, method: 'sendEach' }, request, givesUp })
  }

  /** The router admits the call as one request with all the bytes, so the other sends are counted here. */
  async #admitted(merge: Merge, call: RoutedCall<GroupCallHead>): Promise<readonly Uint8Array[]> {
    call.admission.enter(0, merge.length - 1)
    try {
      return await this.#router.call(call)
    } finally {
      call.admission.leave(0, merge.length - 1)
    }
  }

  #sendAlone(send: RoutedSend): void {
    this.#router.call(send.call).then(send.resolve, (error: unknown) => send.reject(errorFor(send, error)))
  }
}

/**
 * Makes one call for all sends, and gives each its `response`. A refused call or an empty response leaves a send without one,
 * and the caller must then repeat it alone. Throws after a timeout or an unknown outcome.
 */
export async function sendCombined(
  format: SendFormat,
  sends: readonly Send[],
  call: (request: Uint8Array) => Promise<readonly Uint8Array[]>,
): Promise<void> {
  const request = joinInPool(sends)
  for (const send of sends) send.storingAttempts++
  let responses: readonly Uint8Array[]
  try {
    responses = await call(request)
  } catch (error) {
    if (!format.isUndone(error)) throw error
    for (const send of sends) send.storingAttempts--
    if (isRetryable(error)) throw error
    return
  }
  // Only a call without an error has certainly stopped using the bytes.
  bufferPool.release(request)
  let at = 0
  for (const send of sends) {
    const response = responses.length === sends.length ? responses[at++] : undefined
    if (response !== undefined && response.length > 0) send.response = response
    else send.storingAttempts--
  }
}

/** A batch is stored atomically, so its response has a result for every send or for none. */
export function batchResponses(
  format: SendFormat,
  sends: readonly Send[],
  response: Uint8Array,
): Uint8Array[] {
  const responses = format.split(response, sends)
  // One send may have hit a defect after the batch was stored. When each is repeated alone, only that one fails.
  if (responses === undefined && format.isUnknown(response)) for (const send of sends) send.storingAttempts++
  return responses ?? []
}

/** The error of a send's own attempt, with the outcome `unknown` if a combined call may have stored it. */
export function errorFor({ storingAttempts }: Send, error: unknown): unknown {
  if (storingAttempts === 0 || !(error instanceof BrokerError) || error.outcome === 'unknown') return error
  const message = `sendMessage: it was sent together with others and not confirmed, and now: ${error.message}`
  return new BrokerError(error.code, message, { outcome: 'unknown', cause: error })
}

/** The caller holds the result. */
function joinInPool(sends: readonly Send[]): Uint8Array {
  let bytes = 0
  for (const { request } of sends) bytes += request.length
  const joined = bufferPool.take(bytes)
  bufferPool.hold(joined)
  let at = 0
  for (const { request } of sends) {
    joined.set(request, at)
    at += request.length
  }
  return joined
}

function earliestOf(merge: Merge): RoutedCall<GroupCallHead> {
  return merge.reduce((a, b) => (b.call.deadline.dueMono < a.call.deadline.dueMono ? b : a)).call
}

/** The client id is part of a message's identity for deduplication, and includes the user. */
function mayJoin(merge: Merge, { head, deadline, givesUp }: RoutedCall<GroupCallHead>): boolean {
  const first = merge[0].call
  return (
    merge.length < SENDS_MAX &&
    head.clientId === first.head.clientId &&
    Math.abs(deadline.dueMono - first.deadline.dueMono) <= DUE_DIFFERENCE_MS_MAX &&
    (givesUp === undefined) === (first.givesUp === undefined)
  )
}
