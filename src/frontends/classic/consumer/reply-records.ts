/** The records in the answer to a pull or pop. The leader encodes them, or sends references for the entry member to encode. */
import {
  BYTES,
  converted,
  decoded,
  encoded,
  list,
  NUMBER,
  optional,
  struct,
  TEXT,
  U32,
} from '../../../base/encoding/layout.ts'
import { BrokerError } from '../../../base/errors.ts'
import { DecompressionBudget } from '../../../broker/api/messages.ts'
import {
  type Referable,
  REFERENCES,
  type References,
  storedAt,
} from '../../../messaging/path/follower-deliveries.ts'
import type { Call, ReferenceResolver, Reply } from '../api.ts'
import { bodyOf } from '../codec/command.ts'
import { textField } from '../codec/fields.ts'
import { encodeRecord } from '../message/record.ts'
import type { ConsumerContext } from './context.ts'

/** What a record has beside its stored message. */
interface RecordFacts {
  /** Replaces the topic of the answer. */
  readonly topic?: string | undefined
  readonly queueId: number
  readonly queueOffset: number
  readonly commitLogOffset: bigint
  readonly arrivedAtMs: number
  readonly reconsumeTimes?: number | undefined
  readonly popReceipt?: string | undefined
}

export type ReplyRecord = RecordFacts & Referable

export interface ReplyRecords<Record = ReplyRecord> {
  readonly topic: string
  readonly storeAddress: Uint8Array
  readonly bytesMax: number
  readonly records: readonly Record[]
}

/** The remark of an answer whose body is `REFERENCED`. No client sees it. */
const REFERENCES_REMARK = 'REFERENCES'

const TOKEN = converted(
  struct({ high: U32, low: U32 }),
  (token: bigint) => ({ high: Number(token >> 32n), low: Number(BigInt.asUintN(32, token)) }),
  ({ high, low }) => (BigInt(high) << 32n) | BigInt(low),
)

const REFERENCED = struct<ReplyRecords<RecordFacts> & { readonly references: References }>({
  references: REFERENCES,
  topic: TEXT,
  storeAddress: BYTES,
  bytesMax: NUMBER,
  records: list(
    struct<RecordFacts>({
      topic: optional(TEXT),
      queueId: NUMBER,
      queueOffset: NUMBER,
      commitLogOffset: TOKEN,
      arrivedAtMs: NUMBER,
      reconsumeTimes: optional(NUMBER),
      popReceipt: optional(TEXT),
    }),
  ),
})

/** The part of an answer that carries the first `count` records. */
export interface Content extends Pick<Reply, 'remark' | 'body'> {
  readonly count: number
}

/** Encodes the records that fit, at least one. Decompression can make a record larger than its stored message. */
export function encodeRecords({ cluster }: ConsumerContext, answer: ReplyRecords): Content {
  const { storeAddress, bytesMax } = answer
  const decompression = new DecompressionBudget()
  const body: Uint8Array[] = []
  let bytes = 0
  for (const one of answer.records) {
    const { stored, topic = answer.topic, queueId, queueOffset, commitLogOffset } = one
    const { arrivedAtMs, reconsumeTimes, popReceipt } = one
    const record = encodeRecord(
      {
        stored,
        storeAddress,
        cluster,
        topic,
        queueId,
        queueOffset,
        commitLogOffset,
        arrivedAtMs,
        reconsumeTimes,
        popReceipt,
      },
      decompression,
    )
    bytes += record.byteLength
    if (bytes > bytesMax && body.length > 0) break
    body.push(record)
    if (decompression.isSpent) break
  }
  return { remark: 'FOUND', body, count: body.length }
}

/** References to all records; `undefined` if the leader must encode them. */
export function referToRecords(
  context: ConsumerContext,
  call: Call,
  answer: ReplyRecords,
): Content | undefined {
  const references = call.acceptsReferences === true ? context.deliveries?.refer(answer.records) : undefined
  if (references === undefined) return undefined
  const body = encoded(REFERENCED, { ...answer, references })
  return { remark: REFERENCES_REMARK, body, count: answer.records.length }
}

/** Only a pull can have records that do not fit. Its client continues at the first of them. */
export function recordResolver(context: ConsumerContext): ReferenceResolver | undefined {
  const { deliveries } = context
  if (deliveries === undefined) return undefined
  return {
    isWanted: () => deliveries.wantsReferences,
    resolve: async (command, reply, signal) => {
      if (reply.remark !== REFERENCES_REMARK) return reply
      const answer = decoded(REFERENCED, bodyOf(reply))
      const build = (stored: readonly Uint8Array[]): Reply => {
        const records = answer.records.map((facts, at) => ({ ...facts, stored: storedAt(stored, at) }))
        const { remark, body, count } = encodeRecords(context, { ...answer, records })
        const nextBeginOffset = records[count]?.queueOffset
        const fields = nextBeginOffset === undefined ? reply.fields : { ...reply.fields, nextBeginOffset }
        return { code: reply.code, remark, fields, body }
      }
      // A follower cannot release the claims of a pop, so a pop waits for memory until its deadline.
      const isPop = answer.records[0]?.popReceipt !== undefined
      for (;;) {
        try {
          return await deliveries.resolve(
            answer.references,
            textField(command, 'consumerGroup'),
            signal,
            build,
          )
        } catch (error) {
          if (!isPop || !(error instanceof BrokerError) || error.code !== 'BUSY') throw error
        }
      }
    },
  }
}
