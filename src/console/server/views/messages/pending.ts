/** The views of messages that are in no queue yet: delayed messages and the half messages of open transactions. */
import { z } from 'zod'
import type { Coverage } from '../../../../rpc/generated/admin-types.ts'
import type { DelayedPosition } from '../../../../rpc/generated/query-types.ts'
import type { TransactionDetail } from '../../../../rpc/generated/transactions-types.ts'
import type { Rpc, View } from '../../api.ts'
import { type Body, bodyOf, type MessageRow, rowOf } from './body.ts'
import { invalidCursor } from '../../../../admin/browse-cursor.ts'
import { PAGE_MESSAGES } from './search.ts'

const delayedRequest = z.object({ topic: z.string(), cursor: z.string() })

export interface DelayedPage {
  readonly rows: readonly (MessageRow & { readonly dueMs: number; readonly timerId: number })[]
  /** Empty on the last page. */
  readonly next: string
  readonly coverage: Coverage | undefined
}

/** One page of a topic's pending delayed messages. The cursor is `DUE_MS.TIMER_ID.BROKER_GROUP`. */
export const delayedMessagesView = {
  name: 'delayed-messages',
  request: delayedRequest,
  async run(rpc: Rpc, { topic, cursor }: z.output<typeof delayedRequest>): Promise<DelayedPage> {
    const request = { topic, start: startOf(cursor), messagesMax: PAGE_MESSAGES, withBody: true }
    const { messages, next, coverage } = await rpc.call('dledger.v1.Query/ListDelayedMessages', request)
    const rows = messages.flatMap(({ message, position }) =>
      message && position ? { ...rowOf(message), dueMs: position.dueMs, timerId: position.timerId } : [],
    )
    return { rows, next: next ? `${next.dueMs}.${next.timerId}.${next.brokerGroup ?? ''}` : '', coverage }
  },
} as const satisfies View

const transactionRequest = z.object({ transactionId: z.string() })

export interface HalfMessage extends Omit<TransactionDetail, 'body' | 'bodyEncoding'> {
  readonly body: Body
}

/** An open transaction with the decoded body of its half message. */
export const transactionView = {
  name: 'transaction',
  request: transactionRequest,
  async run(rpc: Rpc, request: z.output<typeof transactionRequest>): Promise<HalfMessage> {
    const { body, bodyEncoding, ...detail } = await rpc.call('dledger.v1.Transactions/Show', request)
    return { ...detail, body: bodyOf(body, bodyEncoding === 'GZIP') }
  },
} as const satisfies View

function startOf(cursor: string): DelayedPosition | undefined {
  if (cursor === '') return undefined
  const [matched, dueMs, timerId, brokerGroup] = /^(\d{1,15})\.(\d{1,15})\.(.*)$/.exec(cursor) ?? []
  if (matched === undefined) throw invalidCursor()
  return { dueMs: Number(dueMs), timerId: Number(timerId), ...(brokerGroup && { brokerGroup }) }
}
