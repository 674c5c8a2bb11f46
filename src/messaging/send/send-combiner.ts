/**
 * Merges the small sends of one client to one topic, so that they share one scan and one command. A call costs more
 * than a small message does. The result of a merge is an ordinary batch request.
 *
 * A batch is stored atomically, so if it is refused, each send is repeated alone. A batch has one topic, so a client
 * that changes the topic with every send gains less.
 *
 * The merge happens on the entry member, after access control. Merging on the leader costs the leader about 6% more CPU
 * time for forwarded sends. Merging before access control saves about 4%, which does not justify a second path beside
 * the one that quotas, the audit log and clusters need.
 */
import type { LeaderPath } from '../path/leader-path.ts'
import { unchanged } from '../path/operation-call.ts'
import { errorFor, type MergeableSend, sendMerged } from './merged-send.ts'
import { topicHashOf } from './send-keys.ts'
import type { SendCall } from './send-request.ts'

/** A merge copies the payloads, which costs more than it saves if they are large. */
const PAYLOAD_BYTES_MAX = 8 * 1024
const SENDS_MAX = 128
/** Merged sends share the earliest deadline. Each differs from that of the first by at most this. */
const DUE_DIFFERENCE_MS_MAX = 10

interface WaitingSend extends MergeableSend {
  readonly call: SendCall<unknown>
  resolve(reply: unknown): void
  reject(error: unknown): void
}

type Merge = [WaitingSend, ...WaitingSend[]]

/**
 * Stands before one broker group's path, and merges the sends of one turn. No send waits for a later turn. Each has
 * already chosen its broker group, so a client's retry finds the message in the same group.
 */
export class SendCombiner {
  readonly #path: Pick<LeaderPath, 'call' | 'beforeFlush'>
  /** The merges of this turn, in the order of their first sends. */
  #merges: Merge[] = []
  /** The latest of them for each topic hash. After a collision the leader refuses the merge, which is harmless. */
  #latest = new Map<number, Merge>()

  constructor(path: Pick<LeaderPath, 'call' | 'beforeFlush'>) {
    this.#path = path
  }

  /** As `LeaderPath.call`, with the result that the send would get alone. */
  call<Reply>(call: SendCall<Reply>): Promise<Reply> {
    const { request } = call
    const topic = request.payload.byteLength <= PAYLOAD_BYTES_MAX ? topicHashOf(request.payload) : undefined
    if (topic === undefined) {
      this.#startAll()
      return this.#path.call(call)
    }
    return new Promise((resolve, reject) => {
      const send: WaitingSend = {
        call,
        request,
        count: 1,
        resolve,
        reject,
        storingAttempts: 0,
        result: undefined,
      }
      const latest = this.#latest.get(topic)
      if (latest !== undefined && mayJoin(latest, call)) {
        latest.push(send)
        return
      }
      const merge: Merge = [send]
      this.#latest.set(topic, merge)
      if (this.#merges.push(merge) === 1) this.#path.beforeFlush(this.#startAll)
    })
  }

  readonly #startAll = (): void => {
    const merges = this.#merges
    if (merges.length === 0) return
    this.#merges = []
    // A long-lived Map that is cleared would keep its old entries, and their requests, until a full collection.
    this.#latest = new Map()
    for (const merge of merges) {
      if (merge.length === 1) merge[0].resolve(this.#path.call(merge[0].call))
      else void this.#send(merge)
    }
  }

  async #send(merge: Merge): Promise<void> {
    let { call } = merge[0]
    for (const send of merge) if (send.call.deadline.dueMono < call.deadline.dueMono) call = send.call
    try {
      await sendMerged(merge, (request) =>
        this.#path.call({
          ...call,
          request,
          encode: unchanged,
          count: merge.length,
          bytes: request.payload.byteLength,
        }),
      )
      for (const send of merge) {
        if (send.result !== undefined) send.resolve(send.call.encode(send.result, send.request))
        else
          send.resolve(
            this.#path.call(send.call).catch((error: unknown) => Promise.reject(errorFor(send, error))),
          )
      }
    } catch (error) {
      for (const send of merge) send.reject(error)
    }
  }
}

/** The client id is part of a message's identity for deduplication, and includes the user. */
function mayJoin(merge: Merge, { client, request, deadline, givesUp }: SendCall<unknown>): boolean {
  const first = merge[0].call
  return (
    merge.length < SENDS_MAX &&
    client.clientId === first.client.clientId &&
    request.isKeyed === first.request.isKeyed &&
    Math.abs(deadline.dueMono - first.deadline.dueMono) <= DUE_DIFFERENCE_MS_MAX &&
    (givesUp === undefined) === (first.givesUp === undefined)
  )
}
