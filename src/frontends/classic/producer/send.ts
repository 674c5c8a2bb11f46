/** Sends (10, 310, 320): single and batch, to a topic or to the retry topic of a consumer group. */
import { setImmediate } from 'node:timers/promises'
import { onGroup, onTopic, type Permission } from '../../../auth/permission.ts'
import { utf8, utf8Text } from '../../../base/bytes.ts'
import { BrokerError } from '../../../base/errors.ts'
import { BATCH_MESSAGES_MAX } from '../../../base/limits.ts'
import { isName, TOPIC_NAME } from '../../../base/text/request-rules.ts'
import {
  confirmGroup,
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_TRANSACTION,
  RETRY_PREFIX,
  wouldCreateGroup,
} from '../../../broker/api/catalog.ts'
import { type ClassicSendResult, queueToken } from '../../../broker/api/classic.ts'
import { readStoredHeader } from '../../../broker/api/messages.ts'
import type { TopicView } from '../../../broker/api/state.ts'
import { OWNED_CLIENT_IDS_LEVEL } from '../../../broker/machine/levels.ts'
import type { Call, Command, Handler, Reply } from '../api.ts'
import { textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { addressBytes, offsetMessageId, plainHost } from '../message/address.ts'
import { countBatch } from '../message/batch.ts'
import { REGION } from '../message/format.ts'
import { IllegalMessage } from '../message/illegal-message.ts'
import { PropertyScan } from '../message/property-scan.ts'
import { type ClassicSend, type StoredSend, storeInParts, storeMessages } from '../message/store-message.ts'
import { REQUEST_MS } from '../server/call.ts'
import { LANE_BATCH_BYTES_MAX } from '../server/ordered-lanes.ts'
import type { ProducerOptions } from './options.ts'
import { classicRecallHandle } from './recall.ts'
import { withOwnedRequester } from './reply.ts'
import { fieldNames, type SendHeader, sendHeaderOf } from './send-header.ts'
import { writeOf } from './send-quotas.ts'
import { TopicCreation } from './topic-creation.ts'

const SEND_CODES = [RequestCode.SEND_MESSAGE, RequestCode.SEND_MESSAGE_V2, RequestCode.SEND_BATCH_MESSAGE]
/** The wire size of one part of a staged batch. Even a part of empty messages must convert in milliseconds, to less than 4 MiB. */
const STAGED_PART_BYTES = 128 * 1024
const IDS_PER_SLICE = 8_192
const LARGE_BATCH_MS = 10_000

/** The entry member learns the producer group, for check-back, and the leader stores. */
export function sendHandlers(options: ProducerOptions): Handler[] {
  const sends = new Sends(options)
  return SEND_CODES.flatMap((code): Handler[] => [
    {
      code,
      at: 'entry',
      permissions: sendPermissions,
      timeoutMs: ({ body }) =>
        code === RequestCode.SEND_BATCH_MESSAGE && body.length >= LANE_BATCH_BYTES_MAX
          ? LARGE_BATCH_MS
          : REQUEST_MS,
      handle(call, command) {
        if (options.quotas.isAnySet) options.quotas.admit(writeOf(call, command))
        const names = fieldNames(command)
        options.clients.noteSend(
          call,
          command,
          textField(command, names.producerGroup),
          textField(command, names.topic),
        )
        return call.toLeader(command)
      },
    },
    {
      code,
      at: 'leader',
      permissions: 'internal',
      orderKey(command) {
        const names = fieldNames(command)
        return `${command.fields[names.queueId]} ${command.fields[names.topic]}`
      },
      handle: (call, command) => sends.send(call, command),
    },
  ])
}

function sendPermissions(command: Command): Permission[] {
  const topic = textField(command, fieldNames(command).topic)
  return [
    topic.startsWith(RETRY_PREFIX) ? onGroup(topic.slice(RETRY_PREFIX.length), 'Sub') : onTopic(topic, 'Pub'),
  ]
}

class Sends {
  readonly #options: ProducerOptions
  readonly #topics: TopicCreation
  /** Consecutive sends mostly come from one connection. */
  #born = { peerHost: '', port: 0, host: '', address: addressBytes('', 0) }

  constructor(options: ProducerOptions) {
    this.#options = options
    this.#topics = new TopicCreation(options)
  }

  /** Proposes before its first `await` if the topic is known. */
  async send(call: Call, command: Command): Promise<Reply> {
    try {
      const header = sendHeaderOf(command)
      if (header.topic.startsWith(RETRY_PREFIX)) return await this.#sendRetry(call, header, command.body)
      const found = this.#topics.resolve(header, call.isConfined)
      const topic = found instanceof Promise ? await found : found
      const send = this.#sendOf(call, header, command.body, topic.name, topic.messageType)
      if (isStaged(send)) return await this.#sendStaged(call, send)
      const stored = storeMessages(send)
      if (header.batch) requirePlainBatch(stored)
      const results = await this.#options.broker.classic.send(stored)
      return this.#reply(topic, send, stored, results)
    } catch (error) {
      const isIllegalTopic = error instanceof BrokerError && error.code === 'ILLEGAL_TOPIC'
      if (!(error instanceof IllegalMessage || isIllegalTopic)) throw error
      return { code: ResponseCode.MESSAGE_ILLEGAL, remark: error.message }
    }
  }

  /** Works in slices, between which the member serves other requests. */
  async #sendStaged(call: Call, send: ClassicSend): Promise<Reply> {
    const { broker, storeAddress } = this.#options
    const { topic, queueId } = send
    const first = await broker.classic.sendStaged({ topic, queueId, parts: plainParts(call, send) })
    const [address, count] = [storeAddress(), countBatch(send.body)]
    const idAt = (index: number): string =>
      offsetMessageId(address, queueToken(first.queue, first.offset + index))
    const slices: string[] = []
    for (let start = 0; start < count; start += IDS_PER_SLICE) {
      const length = Math.min(IDS_PER_SLICE, count - start)
      slices.push(Array.from({ length }, (_, i) => idAt(start + i)).join(','))
      await setImmediate()
    }
    const place = { msgId: slices.join(','), queueId: first.queueId, queueOffset: first.offset }
    return {
      code: ResponseCode.SUCCESS,
      fields: { ...place, transactionId: batchIdOf(send), MSG_REGION: REGION, TRACE_ON: 'true' },
    }
  }

  /** A consumer does this when request 36 has failed, and when an orderly consumer gives up. */
  async #sendRetry(call: Call, header: SendHeader, body: Uint8Array): Promise<Reply> {
    if (header.batch) throw new IllegalMessage('a batch cannot be sent to a retry topic')
    const { broker } = this.#options
    const group = header.topic.slice(RETRY_PREFIX.length)
    if (wouldCreateGroup(broker.machine, call, group))
      await confirmGroup(broker.machine, broker.names.confirm(), group)
    const firstTopic = new PropertyScan(Buffer.from(header.properties)).text('RETRY_TOPIC') ?? ''
    const send = this.#sendOf(
      call,
      header,
      body,
      isName(TOPIC_NAME, firstTopic) ? firstTopic : header.topic,
      MESSAGE_TYPE_NORMAL,
    )
    const converted = storeMessages(send)
    const stored = Buffer.concat(converted.messages)
    const typed = readStoredHeader(stored)
    const { token } = await broker.classic.sendRetry({
      requestKey: call.requestKey,
      group,
      stored,
      reconsumeTimes: header.reconsumeTimes,
      maxReconsumeTimes: header.maxReconsumeTimes,
      delayMs: typed?.messageType === MESSAGE_TYPE_DELAY ? Math.max(0, typed.value - typed.storedAtMs) : 0,
    })
    // A waiting retry has no place in a queue yet.
    return this.#reply(undefined, send, converted, [{ queueId: 0, offset: 0, repeated: false, token }])
  }

  #sendOf(call: Call, header: SendHeader, body: Uint8Array, topic: string, topicType: number): ClassicSend {
    const { broker, delayLevelsMs, delayMsMax, checkAfterMs } = this.#options
    const { host, port } = call.peer
    if (host !== this.#born.peerHost || port !== this.#born.port) {
      this.#born = { peerHost: host, port, host: plainHost(host), address: addressBytes(host, port) }
    }
    // Members of an older version cannot deliver to an owned id.
    const user = broker.machine.level >= OWNED_CLIENT_IDS_LEVEL ? call.principal?.name : undefined
    return {
      requestKey: call.requestKey,
      topic,
      topicType,
      queueId: header.queueId,
      producerGroup: header.producerGroup,
      sysFlag: header.sysFlag,
      flag: header.flag,
      reconsumeTimes: header.reconsumeTimes,
      bornMs: header.bornTimestamp,
      bornHost: this.#born.host,
      bornAddress: this.#born.address,
      properties: utf8(user === undefined ? header.properties : withOwnedRequester(header.properties, user)),
      isBatch: header.batch,
      isRetry: header.topic.startsWith(RETRY_PREFIX),
      body,
      nowMs: broker.storeTime(),
      delayLevelsMs,
      delayMsMax,
      checkAfterMs,
    }
  }

  #reply(
    topic: TopicView | undefined,
    send: ClassicSend,
    { messageIds }: StoredSend,
    results: readonly ClassicSendResult[],
  ): Reply {
    const { brokerName, storeAddress } = this.#options
    const address = storeAddress()
    const [first] = results
    const [messageId] = messageIds
    const timer = first?.timer
    return {
      code: ResponseCode.SUCCESS,
      fields: {
        msgId: results.map(({ token }) => offsetMessageId(address, token)).join(','),
        queueId: first?.queueId,
        queueOffset: first?.offset,
        // RocketMQ answers every send with its id, also outside a transaction.
        transactionId: send.isBatch ? batchIdOf(send) : messageId && utf8Text(messageId),
        recallHandle:
          timer &&
          topic &&
          messageId &&
          classicRecallHandle(brokerName, topic.name, { topicId: topic.id, timer, messageId }),
        MSG_REGION: REGION,
        TRACE_ON: 'true',
      },
    }
  }
}

/**
 * A smaller batch fits one entry, even with the longest names. A staged one is proposed only after an `await`, which
 * keeps the order of a connection's sends because nothing follows so large a request in its lane's batch.
 */
function isStaged({ isBatch, body }: ClassicSend): boolean {
  return isBatch && body.length >= LANE_BATCH_BYTES_MAX && countBatch(body) > BATCH_MESSAGES_MAX
}

/** Ends with TIMEOUT once the client has been given up, so that the batch is not stored after its next send. */
function* plainParts(call: Call, send: ClassicSend): Generator<StoredSend> {
  for (const part of storeInParts(send, STAGED_PART_BYTES)) {
    requirePlainBatch(part)
    yield part
    if (call.remainingMs() <= 0) throw new BrokerError('TIMEOUT', 'the batch could not be stored in time')
  }
}

function batchIdOf({ properties }: ClassicSend): string | undefined {
  return new PropertyScan(properties).text('UNIQ_KEY')
}

function requirePlainBatch({ messageTypes }: StoredSend): void {
  if (messageTypes.has(MESSAGE_TYPE_DELAY) || messageTypes.has(MESSAGE_TYPE_TRANSACTION)) {
    throw new IllegalMessage('a batch cannot contain delayed or transactional messages')
  }
}
