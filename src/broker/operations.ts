/** Implements `LeaderOperations`: each call validates its request, then proposes a command. */
import { millis } from '../base/brand.ts'
import { viewOf } from '../base/bytes.ts'
import { BrokerError, notLeader } from '../base/errors.ts'
import { RENEW_MS } from '../base/limits.ts'
import type { BrokerContext } from './context.ts'
import { releaseClientInSteps } from './bulk-driver.ts'
import { type ClientLiveness, clientHash } from './consume/client-liveness.ts'
import type { SubscriptionUses } from './subscription/subscription-uses.ts'
import type { MessageRecall } from './timer/recall.ts'
import type {
  AckRequest,
  ChangeInvisibleRequest,
  EndTransactionRequest,
  LeaderOperations,
  RecallRequest,
  ReceivedMessage,
  ReceiveRequest,
  SendRequest,
  SendResult,
} from './leader-port.ts'
import type { Command, Receipt, Reply, SentMessage } from './machine/commands.ts'
import {
  encodeCommand,
  encodeSend,
  encodeTransactionId,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_TRANSACTION,
} from './machine/index.ts'
import { Acknowledgements } from './consume/settle/acknowledgements.ts'
import { expectReply, type NameResolver } from './catalog/name-resolver.ts'
import type { DirectoryWatch } from './groups/directory-watch.ts'
import type { LiteOperations } from './lite/lite-operations.ts'
import type { TopicView } from './machine/view.ts'
import type { Receivers } from './consume/receive/receivers.ts'
import { isGroupClosed } from './machine/cluster/route-grace.ts'
import { requireReadable, requireTypes, requireWritable } from './catalog/topic-rules.ts'
import { isOtherMessage } from './queue/other-message.ts'
import type { TransactionMover } from './transaction/transaction-mover.ts'
import type { GroupProtocols } from './classic/group-protocols.ts'
import type { GroupFilters } from './filter/group-filters.ts'
import type { MessageFilter } from './filter/message-filter.ts'
import { ALL_MESSAGES } from './filter/tag-filter.ts'
import type { Admission } from './write/admission.ts'

export interface OperationsOptions extends Pick<BrokerContext, 'view' | 'log' | 'clock' | 'reader'> {
  readonly directory: Pick<DirectoryWatch, 'sendRefusal'>
  readonly names: NameResolver
  readonly uses: SubscriptionUses
  readonly filters: GroupFilters
  /** Whether the cluster was founded by a restore or a failover, and so reuses transaction numbers. */
  readonly hasPredecessor: () => boolean
  /** Moves a half message up when it is too far back for its commit. */
  readonly mover: TransactionMover
  readonly lite: LiteOperations
  readonly receivers: Receivers
  readonly liveness: ClientLiveness
  readonly admission: Admission
  readonly delays: MessageRecall
  readonly protocols: GroupProtocols
}

/** Attempts of a commit whose half message is too far back in the log and must be moved up. */
const MOVES_MAX = 4

export class Operations implements LeaderOperations {
  readonly #options: OperationsOptions
  readonly #names: NameResolver
  readonly #acks: Acknowledgements
  readonly #lateAcks: Acknowledgements

  constructor(options: OperationsOptions) {
    this.#options = options
    this.#names = options.names
    this.#acks = new Acknowledgements(options, options.receivers.pushBatches)
    this.#lateAcks = new Acknowledgements(options, options.receivers.pushBatches, true)
  }

  send(request: SendRequest): Promise<readonly SendResult[]> {
    return this.#options.admission.pace('send', this.#send(request))
  }

  async #send(request: SendRequest): Promise<readonly SendResult[]> {
    this.#requireLeading()
    const { admission, view } = this.#options
    admission.requireCapacity('send')
    const topic = view.topic(request.topic) ?? (await this.#names.topic(request.topic))
    requireWritable(topic)
    requireTypes(topic, request.messageTypes)
    this.#requireUnfenced(topic, request)
    if (topic.messageType === MESSAGE_TYPE_LITE)
      return admission.admit('send', topic, request, () => this.#storeLite(topic, request))
    const { count, messages: stored, bytes, messageTypes } = request
    const { log, receivers } = this.#options
    const isNormal = messageTypes.size === 1 && messageTypes.has(MESSAGE_TYPE_NORMAL)
    if (isNormal) receivers.pendingSends.add(topic.id, request)
    try {
      const { reply } = await admission.admit('send', topic, request, () =>
        log.propose(encodeSend(topic.id, count, stored, bytes)),
      )
      const { messages } = expectReply(reply, 'sent')
      return messageTypes.has(MESSAGE_TYPE_TRANSACTION) ? withIds(topic, messages) : messages
    } finally {
      if (isNormal) receivers.pendingSends.remove(topic.id, request)
    }
  }

  /**
   * Applying the send checks the fence again, and decides. This check keeps the retries of a fenced producer out of the
   * log, and keeps a group from opening a lite topic that it does not own. It copies the messages, so other sends skip it.
   */
  #requireUnfenced(topic: TopicView, request: SendRequest): void {
    const { view } = this.#options
    const { own } = view.brokerGroups
    const isClosed = isGroupClosed(view)
    if (own === undefined && !isClosed) return
    const opensLite = [...(request.liteTopics ?? [])].some(
      (name) => view.liteTopic(topic.id, name) === undefined,
    )
    // The log refuses the send itself, but only after its lite topics were opened.
    const refusal = opensLite ? this.#options.directory.sendRefusal() : null
    if (refusal !== null) throw refusal
    if (!isClosed && topic.placement?.next === undefined && !opensLite) return
    const fenced = view.fenceOf(topic, viewOf(Buffer.concat(request.messages)))
    if (fenced !== undefined) throw new BrokerError(fenced.code, fenced.message)
  }

  async #storeLite(topic: TopicView, request: SendRequest): Promise<readonly SendResult[]> {
    const { count, messages: stored, bytes, liteTopics = [] } = request
    return this.#options.lite.withOpen(topic.id, liteTopics, async () => {
      const { reply } = await this.#options.log.propose(encodeSend(topic.id, count, stored, bytes))
      return reply.type === 'changedMeanwhile' ? undefined : expectReply(reply, 'sent').messages
    })
  }

  async endTransaction({ topic: name, id, resolution, messageId }: EndTransactionRequest): Promise<void> {
    this.#requireLeading()
    const topic = await this.#names.topic(name)
    if (topic.id !== id.topicId) {
      throw new BrokerError('INVALID_TRANSACTION_ID', `the transaction does not belong to topic "${name}"`)
    }
    if (this.#options.hasPredecessor()) await this.#requireHalfMessage(id, messageId)
    for (let moves = 0; moves < MOVES_MAX; moves++) {
      const reply = await this.#propose({ type: 'endTransaction', ...id, resolution })
      if (reply.type !== 'tooFar') return void expectReply(reply, 'ended')
      await this.#options.mover.move(id.transaction)
    }
    throw new BrokerError('BUSY', 'the log advances faster than the half message can be relocated')
  }

  /** Refuses an id that the predecessor issued for another message. */
  async #requireHalfMessage(id: EndTransactionRequest['id'], messageId: string | undefined): Promise<void> {
    const { reader, view } = this.#options
    // The log may hold a half message with this number that is not applied yet.
    if (view.transaction(id.transaction) === undefined) await this.#names.confirm()
    if (await isOtherMessage(reader, view.transaction(id.transaction), messageId)) {
      throw new BrokerError(
        'INVALID_TRANSACTION_ID',
        'the transaction id belongs to a message with another id',
      )
    }
  }

  async recall(request: RecallRequest): Promise<void> {
    this.#requireLeading()
    await this.#options.delays.recall(await this.#names.topic(request.topic), request)
  }

  async receive(request: ReceiveRequest): Promise<readonly ReceivedMessage[]> {
    this.#requireLeading()
    const topic = await this.#names.topic(request.topic)
    requireReadable(topic)
    const { protocols, receivers, view, filters } = this.#options
    const isGrpc = request.isPop !== true
    if (isGrpc && protocols.isClassic(request.group)) await protocols.admitGrpc(request.group)
    const { clientId, isSessionless, filter } = request
    const group = await this.#names.contact(request.group, topic, {
      clientId,
      isSessionless,
      filter: filter.text,
    })
    if (view.incompleteBinding(group.id) !== undefined) await this.#options.lite.completeBinding(group.id)
    const call = filters.enterReceive(group, topic, request)
    if (isGrpc) protocols.receiveStarted(group.id)
    try {
      if (call?.settled !== undefined) await call.settled
      const noted = this.#options.uses.note(group, topic, filter.text)
      if (noted !== undefined) await noted
      return await receivers.receive(group.id, topic.id, request, call?.filters)
    } finally {
      if (call !== undefined) filters.leave(call)
      if (isGrpc) protocols.receiveEnded(group.id)
    }
  }

  ack(request: AckRequest): Promise<readonly boolean[]> {
    return (request.acceptsLate === true ? this.#lateAcks : this.#acks).add(request)
  }

  async changeInvisible(
    request: ChangeInvisibleRequest,
  ): Promise<{ readonly valid: boolean; readonly receipt: Receipt }> {
    this.#requireLeading()
    const reply = await this.#propose({
      type: 'changeInvisible',
      request: request.requestKey,
      receipt: request.receipt,
      invisibleMs: millis(request.invisibleMs),
      ...(request.suspend === true && { suspend: true }),
      ...(request.acceptsLate === true && { suspend: request.suspend === true, acceptsLate: true }),
    })
    const { valid, deadline } = expectReply(reply, 'changed')
    return { valid, receipt: valid ? { ...request.receipt, deadline } : request.receipt }
  }

  async release(receipts: readonly Receipt[]): Promise<void> {
    this.#requireLeading()
    if (receipts.length > 0) await this.#propose({ type: 'release', deliveries: receipts })
  }

  async handedOver(receipts: readonly Receipt[]): Promise<void> {
    this.#requireLeading()
    const deliveries = receipts.filter((receipt) => this.#options.view.isRenewed(receipt))
    if (deliveries.length === 0) return
    await this.#propose({ type: 'renew', invisibleMs: millis(RENEW_MS), deliveries })
  }

  async contact(
    group: string,
    topics: readonly string[],
    clientId: string,
    isSessionless = false,
    filters: readonly (MessageFilter | undefined)[] = [],
  ): Promise<void> {
    this.#requireLeading()
    this.clientSeen(clientId)
    const { view } = this.#options
    if (topics.length === 0) await this.#names.contact(group, null)
    for (const [at, name] of topics.entries()) {
      const topic = view.topic(name)
      if (topic === undefined) continue
      const filter = filters[at] ?? ALL_MESSAGES
      const first = { clientId, isSessionless, filter: filter.text }
      this.#options.filters.announced(await this.#names.contact(group, topic, first), name, filter)
    }
  }

  async terminate(clientId: string, group: string | null): Promise<void> {
    this.#requireLeading()
    this.#options.liveness.ended(clientId)
    const groupId = group === null ? null : this.#options.view.group(group)?.id
    if (groupId === undefined) return
    this.#flushAcks()
    await releaseClientInSteps(this.#options, {
      type: 'releaseClient',
      client: clientHash(clientId),
      groupId,
    })
  }

  clientSeen(clientId: string): void {
    this.#options.liveness.seen(clientId, this.#options.clock.mono())
  }

  confirmAbsent(): Promise<void> {
    return this.#names.confirm()
  }

  #requireLeading(): void {
    if (!this.#options.log.leading) throw notLeader()
  }

  #flushAcks(): void {
    this.#acks.flush()
    this.#lateAcks.flush()
  }

  async #propose(command: Command): Promise<Reply> {
    this.#flushAcks()
    return (await this.#options.log.propose(encodeCommand(command))).reply
  }
}

function withIds({ id: topicId }: TopicView, messages: readonly SentMessage[]): readonly SendResult[] {
  return messages.map(({ queueId, offset, repeated, timer, transaction }) => {
    const result = { queueId, offset, repeated, timer }
    return transaction === undefined
      ? result
      : { ...result, transactionId: encodeTransactionId({ topicId, transaction }) }
  })
}
