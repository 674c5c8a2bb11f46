/** Transactional sends of the public client: half messages, their resolution, and the answers to the broker's checks. */
import { z } from 'zod'
import { broken } from '../../base/assert.ts'
import { storedName } from '../../base/text/display-names.ts'
import type { Resource } from '../../rpc/generated/apache-definition.ts'
import { Code, TransactionResolution, TransactionSource } from '../../rpc/generated/apache-enums.ts'
import type { RecoverOrphanedTransactionCommand } from '../../rpc/generated/apache-service.ts'
import { callback, parseArgument, signalOf, TIME_LIMIT_MS } from '../api/arguments.ts'
import type { CallOptions } from '../api/call-options.ts'
import { CheckStreams } from './check-streams.ts'
import type { Connection } from '../calls/connection.ts'
import type { Scope } from '../calls/scope.ts'
import { applicationFailure, withinLimit } from '../errors/application-failure.ts'
import { DledgerError } from '../api/dledger-error.ts'
import { checkStatus, isInterruption, publicError } from '../errors/error-mapping.ts'
import { contentOf } from '../consume/message-content.ts'
import { resource } from '../send/wire-message.ts'
import { prepareSend, TOPIC } from '../send/send.ts'
import { transmitHalf } from '../send/transmit.ts'
import type {
  CheckedMessage,
  Resolution,
  Transaction,
  TransactionalMessage,
  TransactionalProducer,
  TransactionalProducerOptions,
  TransactionChecker,
} from '../api/transaction-api.ts'

const CHECKERS_MAX = 16

const OPTIONS = z.strictObject({
  topic: TOPIC,
  checker: callback<TransactionChecker>(),
  checkerTimeoutMs: TIME_LIMIT_MS.min(1).optional(),
})
const RESOLUTION = z.enum(['commit', 'rollback', 'unknown'])
const UNSET = z.undefined({ error: 'not allowed in a transaction' }).optional()
const PLAIN_MESSAGE = z.object({ messageGroup: UNSET, deliverAt: UNSET, delayMs: UNSET, priority: UNSET })
const RESOLUTIONS = { commit: TransactionResolution.COMMIT, rollback: TransactionResolution.ROLLBACK }

interface TransactionRef {
  readonly messageId: string
  readonly transactionId: string
  readonly source: number
}

export class TopicTransactions implements TransactionalProducer {
  readonly #connection: Connection
  readonly #newId: () => string
  readonly #topic: Resource
  readonly #writtenTopic: string
  readonly #checker: TransactionChecker
  readonly #checkerTimeoutMs: number | undefined
  readonly #open: Scope
  /** The checks that are being answered, by transaction id. */
  readonly #answers = new Map<string, Promise<void>>()
  #listening: Promise<void> | undefined

  constructor(connection: Connection, options: TransactionalProducerOptions, newId: () => string) {
    const { topic, checker, checkerTimeoutMs } = parseArgument('options', OPTIONS, options)
    this.#connection = connection
    this.#newId = newId
    this.#topic = resource(storedName(topic), connection.options.namespace)
    this.#writtenTopic = topic
    this.#checker = checker
    this.#checkerTimeoutMs = checkerTimeoutMs
    this.#open = connection.scope(undefined)
  }

  /** Starts to answer checks. A failure closes the producer. */
  async start(options?: CallOptions): Promise<this> {
    const streams = new CheckStreams(this.#connection, this.#topic, (check) => this.#take(check))
    try {
      await streams.verify(signalOf(options))
    } catch (error) {
      await this.close()
      throw error
    }
    this.#listening = streams.maintain(this.#open.signal)
    return this
  }

  async begin(message: TransactionalMessage, options?: CallOptions): Promise<Transaction> {
    if (this.#open.signal.aborted) throw new DledgerError('CLOSED', 'the producer is closed')
    parseArgument('message', PLAIN_MESSAGE, message)
    const { clientId, namespace } = this.#connection.options
    const send = prepareSend(clientId, this.#topic.name, [message], this.#newId, namespace)
    const half = send.messages[0] ?? broken('a send has a message')
    const transactionId = await transmitHalf(this.#connection, send, signalOf(options))
    const transaction = { messageId: half.messageId, transactionId, source: TransactionSource.SOURCE_CLIENT }
    return {
      messageId: half.messageId,
      commit: (callOptions) => this.#end(transaction, 'commit', callOptions),
      rollback: (callOptions) => this.#end(transaction, 'rollback', callOptions),
    }
  }

  async close(): Promise<void> {
    this.#open.end()
    await this.#listening
    await Promise.all(this.#answers.values())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #end(
    transaction: TransactionRef,
    resolution: 'commit' | 'rollback',
    options?: CallOptions,
  ): Promise<void> {
    const end = { ...transaction, topic: this.#topic, resolution: RESOLUTIONS[resolution] }
    const run = { signal: signalOf(options), allowsBackup: true, key: 'end transaction' }
    await this.#connection.run(run, async ({ messaging }, request) => {
      const { status } = await messaging.call('EndTransaction', end, request)
      if (status?.code === Code.INVALID_TRANSACTION_ID)
        throw new DledgerError('TRANSACTION_ENDED', status.message)
      checkStatus(status)
    })
  }

  /** Resolves once the check has a slot. */
  async #take({ message, transactionId }: RecoverOrphanedTransactionCommand): Promise<void> {
    const answers = this.#answers
    while (answers.size >= CHECKERS_MAX) await Promise.race(answers.values())
    if (message == null || answers.has(transactionId) || this.#open.signal.aborted) return
    const answer = this.#answer(contentOf(message, this.#topic, this.#writtenTopic), transactionId)
    answers.set(
      transactionId,
      answer.finally(() => answers.delete(transactionId)),
    )
  }

  async #answer(message: CheckedMessage, transactionId: string): Promise<void> {
    const transaction = {
      messageId: message.messageId,
      transactionId,
      source: TransactionSource.SOURCE_SERVER_CHECK,
    }
    try {
      const resolution = await this.#decide(message)
      if (resolution !== 'unknown') await this.#end(transaction, resolution)
    } catch (thrown) {
      const error = publicError(thrown)
      if (!isInterruption(error) && !this.#connection.closed.aborted) this.#connection.options.report(error)
    }
  }

  async #decide(message: CheckedMessage): Promise<Resolution> {
    const { messageId } = message
    const { closed: signal, options } = this.#connection
    const [checker, timeoutMs] = [this.#checker, this.#checkerTimeoutMs]
    const call = (): unknown => checker(message)
    try {
      const result =
        timeoutMs === undefined ? call() : withinLimit({ clock: options.clock, timeoutMs, signal }, call)
      return parseArgument('result', RESOLUTION, await result)
    } catch (cause) {
      throw applicationFailure(`the checker failed on message ${messageId}`, cause, messageId)
    }
  }
}
