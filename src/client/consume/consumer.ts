/** The consumer of the public client: checks the arguments, and offers the three ways to receive. */
import { z } from 'zod'
import {
  INVISIBLE_MS_MAX,
  INVISIBLE_MS_MIN,
  POLLING_MS_MAX,
  RECEIVE_MESSAGES_MAX,
} from '../../base/limits.ts'
import { storedName } from '../../base/text/display-names.ts'
import type { FilterExpression } from '../../rpc/generated/apache-definition.ts'
import { FilterType } from '../../rpc/generated/apache-enums.ts'
import { CALL_OPTIONS, callback, parseArgument, TIME_LIMIT_MS } from '../api/arguments.ts'
import type { Consumer, ConsumerOptions, ReceivedMessage, ReceiveOptions } from '../api/client-api.ts'
import type { ConsumerRunOptions, MessageHandler } from '../api/handler-api.ts'
import type { Connection } from '../calls/connection.ts'
import { isInterruption, isTransient, publicError } from '../errors/error-mapping.ts'
import { resource } from '../send/wire-message.ts'
import { ConsumerRun } from './consumer-run.ts'
import { ListedReceiver } from './presence.ts'
import { receivedMessageOf } from './received-message.ts'

const CONCURRENCY_MAX = 1_024

const TAG = z.string().regex(/^[^|]*[^|\s][^|]*$/, 'expected a tag that is not blank and has no |')
const OPTIONS = z.strictObject({
  topic: z.string().min(1),
  group: z.string().min(1),
  filter: z
    .union([z.strictObject({ tags: z.array(TAG).min(1) }), z.strictObject({ sql: z.string().min(1) })], {
      error: 'expected { tags: string[] } or { sql: string }',
    })
    .optional(),
  invisibleMs: z.int().min(INVISIBLE_MS_MIN).max(INVISIBLE_MS_MAX).default(30_000),
})
const RECEIVE_OPTIONS = CALL_OPTIONS.extend({
  batchSize: z.int().min(1).max(RECEIVE_MESSAGES_MAX).default(1),
  waitMs: z.int().min(0).max(POLLING_MS_MAX).default(10_000),
})
const RUN_OPTIONS = CALL_OPTIONS.extend({
  concurrency: z.int().min(1).max(CONCURRENCY_MAX).default(1),
  handlerTimeoutMs: TIME_LIMIT_MS.min(1).optional(),
  stopTimeoutMs: TIME_LIMIT_MS.optional(),
})

export class GroupConsumer implements Consumer {
  readonly #connection: Connection
  readonly #receiver: ListedReceiver

  constructor(connection: Connection, options: ConsumerOptions) {
    const { topic, group, filter, invisibleMs } = parseArgument('options', OPTIONS, options)
    const { namespace } = connection.options
    this.#connection = connection
    this.#receiver = new ListedReceiver(connection, {
      topic: resource(storedName(topic), namespace),
      writtenTopic: topic,
      group: resource(storedName(group), namespace),
      filter: expressionOf(filter),
      invisibleMs,
    })
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<ReceivedMessage> {
    return this.messages()
  }

  async run(handler: MessageHandler, options: ConsumerRunOptions = {}): Promise<void> {
    const settings = parseArgument('options', RUN_OPTIONS, options)
    const checked = parseArgument('handler', callback<MessageHandler>(), handler)
    const scope = this.#connection.scope(undefined)
    this.#receiver.stayListed(scope.signal)
    try {
      await new ConsumerRun(this.#connection, this.#receiver, checked, settings).run()
    } finally {
      scope.end()
    }
  }

  async *messages(options: ReceiveOptions = {}): AsyncIterableIterator<ReceivedMessage> {
    const parsed = parseArgument('options', RECEIVE_OPTIONS, options)
    const scope = this.#connection.scope(parsed.signal)
    this.#receiver.stayListed(scope.signal)
    try {
      while (!scope.signal.aborted) {
        const batch = await this.receive(parsed).catch((thrown: unknown) => {
          const error = publicError(thrown)
          if (isTransient(error)) this.#connection.options.report(error)
          else if (!isInterruption(error)) throw error
          return []
        })
        for (const message of batch) if (!scope.signal.aborted) yield message
      }
    } finally {
      scope.end()
    }
  }

  async receive(options: ReceiveOptions = {}): Promise<ReceivedMessage[]> {
    const { signal, batchSize, waitMs } = parseArgument('options', RECEIVE_OPTIONS, options)
    return (await this.#receiver.receive({ signal, batchSize, waitMs })).map(receivedMessageOf)
  }
}

function expressionOf(filter: ConsumerOptions['filter']): FilterExpression {
  if (filter !== undefined && 'sql' in filter) return { type: FilterType.SQL, expression: filter.sql }
  return { type: FilterType.TAG, expression: filter?.tags.join('||') ?? '*' }
}
