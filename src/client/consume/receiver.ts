/** The long polls of one consumer. */
import { randomUUID } from 'node:crypto'
import { durationOf } from '../../rpc/durations.ts'
import type {
  FilterExpression,
  Message as WireMessage,
  Resource,
} from '../../rpc/generated/apache-definition.ts'
import { Code } from '../../rpc/generated/apache-enums.ts'
import { FREE_HANDLERS_HEADER } from '../../rpc/own-client-headers.ts'
import type { HandledMessage } from '../api/handler-api.ts'
import type { Connection } from '../calls/connection.ts'
import { checkStatus } from '../errors/error-mapping.ts'
import { contentOf } from './message-content.ts'
import { Receipt, type ReceiptCalls, receiptCalls } from './receipt.ts'

export interface Source {
  readonly topic: Resource
  /** The topic's name as the application wrote it. */
  readonly writtenTopic: string
  readonly group: Resource
  readonly filter: FilterExpression
  readonly invisibleMs: number
}

export interface Poll {
  readonly signal: AbortSignal | undefined
  readonly batchSize: number
  readonly waitMs: number
  /** See `FREE_HANDLERS_HEADER`. */
  readonly freeHandlers?: number
}

export interface Claim {
  readonly message: HandledMessage
  readonly receipt: Receipt
  /** When the receive began. The invisible time started no earlier. */
  readonly askedMono: number
}

export class Receiver {
  readonly source: Source
  readonly #connection: Connection
  readonly #receiptCalls: ReceiptCalls

  constructor(connection: Connection, source: Source) {
    this.source = source
    this.#connection = connection
    this.#receiptCalls = receiptCalls(connection, source.topic, source.group)
  }

  receive({ signal, batchSize, waitMs, freeHandlers = 1 }: Poll): Promise<Claim[]> {
    const { topic, group, filter, invisibleMs } = this.source
    const receive = {
      group,
      messageQueue: { topic, id: 0 },
      filterExpression: filter,
      batchSize,
      invisibleDuration: durationOf(invisibleMs),
      // A retry with the same id returns the messages of a lost response.
      attemptId: randomUUID(),
    }
    const askedMono = this.#connection.options.clock.mono()
    const headers = freeHandlers > 1 ? { [FREE_HANDLERS_HEADER]: String(freeHandlers) } : {}
    return this.#connection.run({ signal, waitMs, key: 'receive' }, async ({ messaging }, request) => {
      // A member refuses a long poll whose deadline is near, as that of the last attempt can be.
      const longPollingTimeout = durationOf(Math.min(waitMs, request.timeoutMs))
      const options = { ...request, metadata: { ...request.metadata, ...headers } }
      const items = await messaging.collect('ReceiveMessage', { ...receive, longPollingTimeout }, options)
      for (const { status } of items) {
        if (status != null && status.code !== Code.MESSAGE_NOT_FOUND) checkStatus(status)
      }
      return items.flatMap(({ message }) => (message == null ? [] : [this.#claimOf(message, askedMono)]))
    })
  }

  #claimOf(wire: WireMessage, askedMono: number): Claim {
    const system = wire.systemProperties
    // A spread with further fields would give each message its own hidden class.
    const message = Object.assign(contentOf(wire, this.source.topic, this.source.writtenTopic), {
      messageGroup: system?.messageGroup,
      queueId: system?.queueId ?? 0,
      offset: system?.queueOffset ?? 0,
      attempt: system?.deliveryAttempt ?? 1,
    })
    const handle = { messageId: message.messageId, receiptHandle: system?.receiptHandle ?? '' }
    return { message, receipt: new Receipt(this.#receiptCalls, handle), askedMono }
  }
}
