/**
 * The commands that the broker sends to clients over their telemetry streams: check a transaction, print a stack trace,
 * verify a message, reconnect. A reply carries its command's nonce, and is accepted only from the addressed client.
 */
import type { MessageToVerify } from '../../../admin/client-admin.ts'
import { onTopic, onGroup, type Permission } from '../../../auth/permission.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { Clock } from '../../../base/ports.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import type { TelemetryCommand } from '../../../rpc/generated/apache-service.ts'
import { CallerAccess } from '../access/caller-access.ts'
import type { ClientSessions, Session } from './client-sessions.ts'
import { telemetryCommands } from '../codecs.ts'
import { deliveredMessage } from '../receive/deliver-message.ts'
import { sentBy } from '../../../messaging/send/sent-by.ts'
import { OK } from '../../../messaging/status.ts'
import { statusBytes } from '../status-reply.ts'
import { WireWriter } from '../../../base/encoding/wire-writer.ts'

/** The reply timeout, the same as in RocketMQ's proxy. */
const REPLY_TIMEOUT_MS = 5_000
const QUESTIONS_MAX = 1_000

// Fields of TelemetryCommand, and of the commands that carry a message.
const STATUS = 1
const RECOVER_ORPHANED_TRANSACTION = 5
const VERIFY_MESSAGE = 7

/** A client's result for a message that it was asked to verify. */
export interface VerifyAnswer {
  /** A `Code` of apache.rocketmq.v2. */
  readonly code: number
  readonly message: string
}

interface PendingCommand {
  readonly clientId: string
  readonly answer: (command: TelemetryCommand) => void
}

/** Sends commands to the clients of one member. */
export class ClientCommands {
  readonly #sessions: ClientSessions
  readonly #clock: Clock
  readonly #storeHost: string
  readonly #access: CallerAccess
  readonly #pendingCommands = new Map<string, PendingCommand>()
  #asked = 0

  constructor(sessions: ClientSessions, clock: Clock, storeHost: string, access = new CallerAccess()) {
    this.#access = access
    this.#sessions = sessions
    this.#clock = clock
    this.#storeHost = storeHost
  }

  /**
   * Asks one producer of the topic for the outcome of a transaction. False if none has a stream here. The check
   * contains the message, so it goes only to a producer that currently has Pub on the topic, and whose stream has room.
   */
  check(topic: string, transactionId: string, stored: Uint8Array): boolean {
    this.#sessions.findProducer(topic, sentBy(topic, stored))
    const producers = this.#sessions
      .producersOf(topic, this.#clock.mono())
      .filter(({ stream }) => !stream.isCongested())
    if (producers.length === 0) return false
    const message = this.#messageBytes({ stored, queueId: 0, offset: 0 })
    const command = new WireWriter().bytes(1, message).text(2, transactionId)
    const bytes = commandBytes(RECOVER_ORPHANED_TRANSACTION, command)
    const publish = onTopic(topic, 'Pub')
    return producers.some((session) => this.push(session, bytes, publish))
  }

  /** Sends an unsolicited command if the client's user may currently receive it. False if it was not sent. */
  push({ caller, stream, settings }: Session, bytes: Uint8Array, ...needs: readonly Permission[]): boolean {
    const group = settings.subscription?.group?.name
    const all = group === undefined ? needs : [onGroup(group, 'Sub'), ...needs]
    return this.#access.mayReceive(caller, ...all) && stream.send(bytes)
  }

  /** The client's thread stack traces. Throws CLIENT_NOT_FOUND if the client has no stream here, and TIMEOUT. */
  async stack(clientId: string): Promise<string> {
    const answer = await this.#ask(clientId, (nonce) =>
      telemetryCommands.encode({
        status: OK,
        command: 'printThreadStackTraceCommand',
        printThreadStackTraceCommand: { nonce },
      }),
    )
    return answer.threadStackTrace?.threadStackTrace ?? answer.status?.message ?? ''
  }

  /** Asks a client to consume a message as a test, and returns its result. Throws as `stack`. */
  async verify(clientId: string, message: MessageToVerify): Promise<VerifyAnswer> {
    const answer = await this.#ask(
      clientId,
      (nonce) =>
        commandBytes(VERIFY_MESSAGE, new WireWriter().text(1, nonce).bytes(2, this.#messageBytes(message))),
      ...(message.topic === undefined ? [] : [onTopic(message.topic, 'Sub')]),
    )
    return { code: answer.status?.code ?? Code.OK, message: answer.status?.message ?? '' }
  }

  /** Asks a client to reconnect. There is no reply. Throws CLIENT_NOT_FOUND. */
  reconnect(clientId: string): void {
    const nonce = this.#nextNonce()
    const sent = this.push(
      this.#sessionOf(clientId),
      telemetryCommands.encode({
        status: OK,
        command: 'reconnectEndpointsCommand',
        reconnectEndpointsCommand: { nonce },
      }),
    )
    if (!sent) throw notHere(clientId)
  }

  /** Notifies a client that its subscription to a lite topic has ended. There is no reply. */
  unsubscribeLite(clientId: string, liteTopic: string): void {
    const session = this.#sessions.ofClient(clientId)
    if (session === undefined) return
    this.push(
      session,
      telemetryCommands.encode({
        status: OK,
        command: 'notifyUnsubscribeLiteCommand',
        notifyUnsubscribeLiteCommand: { liteTopic },
      }),
    )
  }

  /** Handles a client command other than settings. An unexpected reply is dropped. */
  answered(clientId: string, command: TelemetryCommand): void {
    // One official client replies to a verification with `verifyMessageCommand` instead of a result.
    const { threadStackTrace, verifyMessageResult, verifyMessageCommand } = command
    const nonce = (threadStackTrace ?? verifyMessageResult ?? verifyMessageCommand)?.nonce
    if (nonce === undefined) return
    const question = this.#pendingCommands.get(nonce)
    if (question === undefined || question.clientId !== clientId) return
    this.#pendingCommands.delete(nonce)
    question.answer(command)
  }

  async #ask(
    clientId: string,
    encode: (nonce: string) => Uint8Array,
    ...needs: readonly Permission[]
  ): Promise<TelemetryCommand> {
    const session = this.#sessionOf(clientId)
    if (this.#pendingCommands.size >= QUESTIONS_MAX)
      throw new BrokerError('BUSY', 'too many requests to clients are pending')
    const nonce = this.#nextNonce()
    return new Promise((resolve, reject) => {
      const cancelTimer = this.#clock.timer(REPLY_TIMEOUT_MS, () => {
        this.#pendingCommands.delete(nonce)
        reject(
          new BrokerError('TIMEOUT', `client ${clientId} did not answer in ${REPLY_TIMEOUT_MS / 1000} s`),
        )
      })
      this.#pendingCommands.set(nonce, {
        clientId,
        answer: (command) => {
          cancelTimer()
          resolve(command)
        },
      })
      if (this.push(session, encode(nonce), ...needs)) return
      cancelTimer()
      this.#pendingCommands.delete(nonce)
      reject(notHere(clientId))
    })
  }

  #sessionOf(clientId: string): Session {
    const session = this.#sessions.ofClient(clientId)
    if (session === undefined) throw notHere(clientId)
    return session
  }

  #messageBytes({ stored, queueId, offset }: MessageToVerify): Uint8Array {
    return deliveredMessage({
      stored,
      queueId,
      offset,
      attempt: 1,
      receiptHandle: '',
      storeHost: this.#storeHost,
      deadLetterTopic: null,
    })
  }

  #nextNonce(): string {
    this.#asked += 1
    return String(this.#asked)
  }
}

function commandBytes(field: number, command: WireWriter): Uint8Array {
  return new WireWriter().bytes(STATUS, OK_BYTES).bytes(field, command.view()).done()
}

const OK_BYTES = statusBytes(OK)

function notHere(clientId: string): BrokerError {
  return new BrokerError(
    'CLIENT_NOT_FOUND',
    `client ${clientId} has no stream on this member that may receive this`,
  )
}
