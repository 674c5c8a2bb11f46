/**
 * Merges the small sends of one client to one topic that arrive in one socket read. They then share one call to the
 * leader, one command and one completion, which together cost more than a message. No send waits for a later read.
 * Sends that are alone in their topics share only the call (`send-each.ts`).
 * Sends are merged after each has chosen its broker group, so a client's retry finds the message in the same group.
 */
import { broken } from '../../../base/assert.ts'
import { FNV_START, fnv } from '../../../base/encoding/hash64.ts'
import { WIRE_BYTES, WireError, WireReader } from '../../../base/encoding/wire.ts'
import { bufferPool } from '../../../base/memory/buffer-pool.ts'
import type { GroupCallHead } from '../../../routing/groups/api.ts'
import { isRetryable } from '../../../routing/retry.ts'
import type { RoutedCall, Router } from '../../../routing/router.ts'
import { errorFor, isUndone, joinInPool, sendTogether, type Waiting } from './send-together.ts'

/** A merge copies the requests, which costs more than it saves if they are large. */
const REQUEST_BYTES_MAX = 8 * 1024
const SENDS_MAX = 128
/** Merged sends share the earliest deadline. Each differs from that of the first by at most this. */
const DUE_DIFFERENCE_MS_MAX = 10
/** Field numbers: `SendMessageRequest.messages` and `Message.topic`. */
const MESSAGES = 1
const TOPIC = 1

type SendRouter = Pick<Router<GroupCallHead>, 'call'>

interface Send extends Waiting {
  readonly call: RoutedCall<GroupCallHead>
  readonly resolve: (reply: readonly Uint8Array[]) => void
  readonly reject: (error: unknown) => void
}

type Merge = [Send, ...Send[]]

/** Takes the place of one broker group's router for `sendMessage`. */
export class SendMerger {
  readonly #router: SendRouter
  readonly #knowsSendEach: () => boolean
  /** The merges of this read, in the order of their first sends. */
  #merges: Merge[] = []
  /** The latest of them for each topic hash. After a collision the leader refuses the merge, which is harmless. */
  #latest = new Map<number, Merge>()

  /** `knowsSendEach`: whether every member of the group serves that call. */
  constructor(router: SendRouter, knowsSendEach: () => boolean = () => false) {
    this.#router = router
    this.#knowsSendEach = knowsSendEach
  }

  /** As `Router.call`, with the response that the request would get alone. */
  call(call: RoutedCall<GroupCallHead>): Promise<readonly Uint8Array[]> {
    const { request } = call
    const topic = request.byteLength <= REQUEST_BYTES_MAX ? topicHashOf(request) : undefined
    if (topic === undefined) {
      this.#startAll()
      return this.#router.call(call)
    }
    return new Promise((resolve, reject) => {
      const send: Send = { call, request, resolve, reject, taken: false, answer: undefined }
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
      if (merge.length > 1) void this.#sendMerged(merge)
      else if (!isShared) this.#sendAlone(merge[0])
      else if (last !== undefined && mayJoin(last, merge[0].call)) last.push(merge[0])
      else shared.push(merge)
    }
    for (const sends of shared) {
      if (sends.length === 1) this.#sendAlone(sends[0])
      else void this.#sendEach(sends)
    }
  }

  /** Ends as `#sendMerged` does, except that a refusal by the leader concerns only one send. */
  async #sendEach(sends: Merge): Promise<void> {
    const call = earliestOf(sends)
    const request = joinInPool(sends.map((send) => send.call.request))
    // The router asks after each failed attempt, which may have stored a send that the last attempt refuses.
    const givesUp = (mayHaveWorked: boolean): boolean => {
      for (const send of sends) send.taken ||= mayHaveWorked
      return call.givesUp?.(mayHaveWorked) === true
    }
    let responses: readonly Uint8Array[] = []
    try {
      responses = await this.#admitted(sends, {
        ...call,
        head: { ...call.head, method: 'sendEach' },
        request,
        givesUp,
      })
      // After an error the bytes may still be in use.
      bufferPool.release(request)
    } catch (error) {
      if (!isUndone(error) || isRetryable(error)) {
        for (const send of sends) send.reject(error)
        return
      }
    }
    for (const [at, send] of sends.entries()) {
      const response = responses.length === sends.length ? responses[at] : undefined
      if (response === undefined || response.length === 0) this.#sendAlone(send)
      else send.resolve([response])
    }
  }

  /** A timeout or an unknown outcome ends all sends. After a refusal, each is sent alone to get its own result. */
  async #sendMerged(merge: Merge): Promise<void> {
    const [first, ...others] = merge
    try {
      first.answer = await sendTogether(
        first,
        first.call.request,
        others,
        (all) => this.#callFor(merge, all),
        () => 1,
      )
    } catch (error) {
      for (const send of merge) send.reject(error)
      return
    }
    for (const send of merge) {
      if (send.answer === undefined) this.#sendAlone(send)
      else send.resolve([send.answer])
    }
  }

  async #callFor(merge: Merge, request: Uint8Array): Promise<Uint8Array> {
    const [reply] = await this.#admitted(merge, { ...earliestOf(merge), request })
    return reply ?? broken('the leader returns one message for a send')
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

  #sendAlone(send: Send): void {
    this.#router.call(send.call).then(send.resolve, (error: unknown) => send.reject(errorFor(send, error)))
  }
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

/**
 * A hash of the topic of a request that is exactly one message with a topic; otherwise `undefined`. A truncated request
 * must not be merged, because the next one would complete it.
 */
function topicHashOf(request: Uint8Array): number | undefined {
  const reader = new WireReader(request)
  try {
    if (!reader.next() || reader.field !== MESSAGES || reader.wireType !== WIRE_BYTES) return undefined
    if (reader.valueEnd !== request.length) return undefined
    reader.reset(reader.valueStart, reader.valueEnd)
    while (reader.next()) {
      if (reader.field === TOPIC) return fnv(request, reader.valueStart, reader.valueEnd, FNV_START) >> 2
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error
  }
  return undefined
}
