/** Encodes messages into the storage format, for the front ends whose clients do not send that format. */
import type { Draft } from '../../rpc/draft.ts'
import { durationOf } from '../../rpc/durations.ts'
import type { Message } from '../../rpc/generated/apache-definition.ts'
import { Encoding } from '../../rpc/generated/apache-enums.ts'
import { codecOf } from '../../rpc/protos.ts'
import type { MessageSend } from './send-request.ts'

/** This type has the layout of `MessageSend.payload`, and its codec copies each body only once. */
const payloads = codecOf<{ readonly messages: readonly Message[] }>('apache.rocketmq.v2.SendMessageRequest')

export interface NewMessage extends Draft<Message> {
  /**
   * The delay or the delivery time as the sender gave it. It identifies a keyed message in place of `deliveryTimestamp`,
   * which changes when a relative delay is retried.
   */
  readonly scheduleMs?: number | undefined
}

export interface SendOrigin {
  readonly bornMs: number
  readonly bornHost: string
  /** See `MessageSend.isKeyed`. */
  readonly isKeyed?: boolean
}

/** The leader validates the messages. */
export function encodeSend(
  messages: readonly NewMessage[],
  { bornMs, bornHost, isKeyed = false }: SendOrigin,
): MessageSend {
  const bornTimestamp = durationOf(bornMs)
  const drafts = messages.map(({ topic, userProperties, systemProperties: given, body, scheduleMs }) => {
    const bodyEncoding = given?.bodyEncoding || Encoding.IDENTITY
    const systemProperties = { ...given, bodyEncoding, bornTimestamp, bornHost }
    // The storage format keeps the schedule in a field that otherwise only transactions use. The schedule must be stored,
    // because deduplication (`formerKeysOf`) and restores (`sendOf`) recompute a message's identity from its bytes.
    if (isKeyed && scheduleMs !== undefined)
      systemProperties.orphanedTransactionRecoveryDuration = durationOf(scheduleMs)
    return { topic, userProperties, systemProperties, body }
  })
  return { payload: payloads.encode({ messages: drafts }), isKeyed, isBackup: false }
}
