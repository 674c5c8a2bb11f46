/** The operations for classic clients, and the leader's job that expires leases and transfers retries. */
import { BrokerError, notLeader } from '../../base/errors.ts'
import type { QueueName } from '../consume/offsets/offset-operations.ts'
import { requireReadable } from '../catalog/topic-rules.ts'
import { LeaderJob } from '../leader-job.ts'
import type { RecallRequest } from '../leader-port.ts'
import { isRetryTopic, RETRY_PREFIX } from '../machine/catalog/topics.ts'
import type { QueueMapping } from '../machine/classic/classic-commands.ts'
import type { Resolution } from '../machine/transaction/transaction-commands.ts'
import type { GroupView } from '../machine/view.ts'
import { type DelayedPage, type TimerPosition, WaitingMessages } from '../query/waiting-messages.ts'
import { arrivalTime } from '../queue/arrival-time.ts'
import { type ClassicContext, proposeClassic } from './classic-context.ts'
import { ClassicOffsets } from './classic-offsets.ts'
import type {
  ClassicConsumers,
  ClassicMember,
  ClassicMessage,
  ClassicPopRequest,
  ClassicPullRequest,
  ClassicPullResult,
  ClassicSendRequest,
  ClassicSendResult,
  ClassicSubscription,
  CommitRequest,
  LockRequest,
  ModeRequest,
  PoppedMessage,
  SendBackRequest,
  SendBackResult,
  SendRetryRequest,
  StalledReset,
  CopyRequest,
  StagedSendRequest,
  StagedSendResult,
} from './classic-operations.ts'
import { sendClassic, sendStaged } from './classic-send.ts'
import { ConsumeModes } from './consume-modes.ts'
import { GroupMembers } from './group-members.ts'
import { MessageCopies } from './message-copies.ts'
import { QueueLocks } from './queue-locks.ts'
import { QueueSends } from './queue-sends.ts'
import { transferRetries } from './retry-transfer.ts'
import { sendBack, sendRetry } from './send-back.ts'
import { messageOfToken, topicOfToken, transactionOfToken } from './token-lookup.ts'
import { MemberFilters } from './member-filters.ts'

const ROUND_EVERY_MS = 1_000
/** The most batches of retries that a round transfers for one group, so that a backlog does not delay the expiry of leases. */
const TRANSFER_BATCHES_MAX = 16
const DELAYED_PAGE_MESSAGES = 256

/**
 * Runs on the leader only. Every method may throw `BrokerError` as those of `LeaderOperations`.
 * `pull`, `commitOffset` and `lock` throw FORBIDDEN while gRPC consumers receive for the group.
 */
export class ClassicBroker extends LeaderJob {
  readonly #context: ClassicContext
  readonly #modes: ConsumeModes
  readonly #offsets: ClassicOffsets
  readonly #locks: QueueLocks
  readonly #members: GroupMembers
  readonly #sends: QueueSends
  readonly #copies: MessageCopies
  readonly #listeners = new Set<(group: string) => void>()

  constructor(context: ClassicContext) {
    super({
      ...context,
      name: 'classic_groups',
      phrase: 'classic consumer groups could not be maintained',
      everyMs: ROUND_EVERY_MS,
      isDue: () => hasClassicState(context.view),
      // The sweeps of a round only free memory.
      hasHousekeeping: () => context.view.counts.groups > 0,
      round: () => this.#round(),
    })
    this.#context = context
    this.#modes = new ConsumeModes(context)
    const filters = new MemberFilters(context)
    this.#offsets = new ClassicOffsets(context, this.#modes, filters)
    this.#locks = new QueueLocks(context)
    this.#members = new GroupMembers(context, filters)
    this.#sends = new QueueSends(context)
    this.#copies = new MessageCopies(context, this.#sends)
  }

  override start(): void {
    this.#context.protocols.start()
    this.#modes.start()
    super.start()
  }

  override stop(): void {
    super.stop()
    this.#context.resets.clear()
    this.#offsets.stop()
    this.#copies.endSessions()
  }

  /** Applied entries changed the members or subscriptions of these groups. */
  consumersChanged(groups: readonly string[]): void {
    this.#offsets.releaseHeld()
    for (const group of new Set(groups)) for (const listener of this.#listeners) listener(group)
  }

  /**
   * Stores the messages, all or none, in a topic of any type but LITE. Repeats are recognised by the identity in the
   * stored headers. Throws WRONG_BROKER_GROUP while this broker group drains. It may throw before it returns.
   */
  send(request: ClassicSendRequest): Promise<readonly ClassicSendResult[]> {
    this.#requireReady()
    return this.#context.admission.pace(
      'classicSend',
      sendClassic(this.#context, this.#sends, 'classicSend', request),
    )
  }

  /** As `send`, through several entries: all or none, and stored once however often it is retried. */
  async sendStaged(request: StagedSendRequest): Promise<StagedSendResult> {
    this.#requireReady()
    return this.#context.admission.pace('stagedSend', sendStaged(this.#context, this.#sends, request))
  }

  /** As `LeaderOperations.recall`, in a topic of any type. */
  async recall(request: RecallRequest): Promise<void> {
    this.#requireReady()
    await this.#context.delays.recallInAnyTopic(await this.#context.names.topic(request.topic), request)
  }

  /** Ends the transaction of a half message's token. Throws INVALID_TRANSACTION_ID unless it is open. */
  async endTransaction(token: bigint, resolution: Resolution, messageId?: string): Promise<void> {
    this.#requireReady()
    const { view, names, operations } = this.#context
    if (transactionOfToken(view, token) === undefined) await names.confirm()
    const open = transactionOfToken(view, token)
    const topic = this.topicOfToken(token)
    if (open === undefined || topic === undefined) {
      throw new BrokerError(
        'INVALID_TRANSACTION_ID',
        `no open transaction has the commit log offset ${token}`,
      )
    }
    const id = { topicId: open.topicId, transaction: open.transaction }
    await operations.endTransaction({ topic, id, resolution, messageId })
  }

  /** The topic that a token leads to, for the permission check; `undefined` if none. Reads this member's state, on any member. */
  topicOfToken(token: bigint): string | undefined {
    return topicOfToken(this.#context.view, token)?.name
  }

  /** The message of a token, in a queue or half; `undefined` if there is none. */
  async message(token: bigint): Promise<ClassicMessage | undefined> {
    this.#requireReady()
    await this.#context.names.confirm()
    return messageOfToken(this.#context, token)
  }

  /**
   * Messages from an offset on; below the minimum it continues at the minimum. A message in `%RETRY%group` or `%DLQ%group`
   * names its first topic, and `reconsumeTimesOf` (`retry-message.ts`) gives its count.
   */
  async pull(request: ClassicPullRequest): Promise<ClassicPullResult> {
    this.#requireReady()
    return this.#offsets.pull(request)
  }

  /**
   * As `LeaderOperations.receive`, whose `ack` and `changeInvisible` take the receipts. Throws FORBIDDEN while gRPC
   * consumers receive for the group, or classic ones pull the topic (`consume-modes.ts`).
   */
  async pop(request: ClassicPopRequest): Promise<readonly PoppedMessage[]> {
    this.#requireReady()
    const { names, protocols, operations, reader } = this.#context
    const topic = await names.topic(request.topic)
    requireReadable(topic)
    if (isRetryTopic(topic.name))
      throw new BrokerError('FORBIDDEN', `the retry topic "${topic.name}" can only be pulled`)
    const group = await names.contact(request.group, null)
    if (request.needsOrder && !group.fifo) {
      throw new BrokerError('BAD_REQUEST', `an ordered pop needs a FIFO group, which "${group.name}" is not`)
    }
    await protocols.admitClassic(group)
    const { startsAtOldest, user } = request
    await names.contact(group.name, topic, { startsAtOldest, user, filter: request.filter.text })
    await this.#modes.admit(group, topic, 'POP', request.pollUntilMono)
    const received = await operations.receive({ ...request, clientId: '', autoRenew: false, isPop: true })
    return Promise.all(
      received.map(async (one) => ({
        ...one,
        arrivedAtMs: arrivalTime(one.stored, await reader.entry(one.receipt.queue, one.receipt.offset)),
      })),
    )
  }

  /** Stores the mode that assignments name. Creates the group. */
  async setMode(request: ModeRequest): Promise<void> {
    this.#requireReady()
    await this.#modes.set(request)
  }

  /** Makes an existing topic static, or adds logical queues to it. It gets a queue for each. */
  async setQueueMapping(topic: string, mapping: QueueMapping): Promise<void> {
    this.#requireReady()
    const { id: topicId } = await this.#context.names.topic(topic)
    await proposeClassic(this.#context, { type: 'setQueueMapping', topicId, mapping })
  }

  /** Where a group without an offset starts. `undefined` leaves the choice to the client's `consumeFromWhere`. */
  async startOffset(group: string, queue: QueueName): Promise<number | undefined> {
    this.#requireReady()
    return this.#offsets.start(group, queue)
  }

  /** Where the group continues, whichever protocol it used before; `undefined` if it has no offset or does not exist. */
  async getOffset(group: string, queue: QueueName): Promise<number | undefined> {
    this.#requireReady()
    return this.#offsets.get(group, queue)
  }

  /**
   * Writes nothing if the offset is unchanged, or if the group was reset and its client has not pulled from there yet.
   * Throws ILLEGAL_OFFSET for an offset that does not belong to the queue (`offset-fences.ts`).
   */
  async commitOffset(request: CommitRequest): Promise<void> {
    this.#requireReady()
    await this.#offsets.commit(request)
  }

  /** Returns each once, a few seconds after the reset. Empty on a follower. */
  takeStalledResets(): StalledReset[] {
    return this.#offsets.takeStalledResets()
  }

  /** Schedules a retry in `%RETRY%group` or stores a dead letter. Throws OFFSET_NOT_FOUND if the message is gone. */
  async sendBack(request: SendBackRequest): Promise<SendBackResult> {
    this.#requireReady()
    return sendBack(this.#context, request)
  }

  /** As `sendBack`. It is also a dead letter if the group holds a queue lock, because an orderly consumer gave up. */
  async sendRetry(request: SendRetryRequest): Promise<SendBackResult> {
    this.#requireReady()
    return sendRetry(this.#context, request)
  }

  /** Ends the topic's previous copy session, and resolves when no copy of an earlier session can be stored any more. */
  async openCopy(topic: string, session: string): Promise<void> {
    this.#requireReady()
    await this.#copies.open(topic, session)
  }

  /** Stores all messages or, in a retry or dead letter topic, a prefix. Throws BUSY if the session has ended. */
  async copy(request: CopyRequest): Promise<void> {
    this.#requireReady()
    await this.#copies.copy(request)
  }

  /** A page of the topic's pending delayed messages. Throws TOPIC_NOT_FOUND. */
  async delayed(topic: string, start: TimerPosition): Promise<DelayedPage> {
    this.#requireReady()
    await this.#context.names.confirm()
    const waiting = new WaitingMessages(this.#context)
    return waiting.listDelayed(topic, start, DELAYED_PAGE_MESSAGES, new AbortController().signal)
  }

  /** Takes or renews locks for 60 s and returns the granted part of `queues`. */
  async lock(request: LockRequest): Promise<readonly QueueName[]> {
    this.#requireReady()
    return this.#locks.lock(request)
  }

  async unlock(request: LockRequest): Promise<void> {
    this.#requireReady()
    await this.#locks.unlock(request)
  }

  /**
   * A consumer's heartbeat. Creates the group and `%RETRY%group`, and writes only what changed. A member that is silent
   * for 120 s is removed.
   */
  async register(
    group: string,
    member: ClassicMember,
    subscriptions: readonly ClassicSubscription[],
    user?: string,
  ): Promise<void> {
    this.#requireReady()
    await this.#members.register(group, member, subscriptions)
    await this.#members.subscribe(group, member, subscriptions, user)
  }

  /** Removes a member. Its locks stay until they are released or expire. */
  async unregister(group: string, clientId: string): Promise<void> {
    this.#requireReady()
    // A commit that is still held when the last member has left is dropped.
    this.#offsets.releaseHeld()
    await this.#members.unregister(group, clientId)
  }

  /** A lower bound on the time since a member's last heartbeat. Time without a leader does not count. */
  silentMs(group: string, clientId: string): number {
    const id = this.#context.view.group(group)?.id
    return id === undefined ? 0 : this.#members.silentMs(id, clientId)
  }

  /** Reads this member's applied state, on any member. `undefined` for a group that never had a classic client. */
  consumers(group: string): ClassicConsumers | undefined {
    return this.#context.view.group(group)?.classic
  }

  /** Calls `listener`, on any member, when a group's members or subscriptions change. Returns an unsubscriber. */
  watchConsumers(listener: (group: string) => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  #requireReady(): void {
    if (!this.#context.log.leading) throw notLeader()
  }

  /** A group that fails does not hold up the others; the first failure is reported. */
  async #round(): Promise<void> {
    const { view, log, space, protocols } = this.#context
    protocols.sweep()
    this.#modes.sweep()
    this.#offsets.sweep()
    const failures: unknown[] = []
    // A migration or a send can give retries to a group that only gRPC consumers have used.
    const hasWork = (group: GroupView): boolean =>
      group.classic !== undefined ||
      (protocols.hasGrpcConsumers(group) && view.topic(RETRY_PREFIX + group.name) !== undefined)
    for (const group of [...view.groups()].filter(hasWork)) {
      if (!log.leading || space.isReserveExhausted) break
      try {
        await this.#members.expire(group)
        await this.#locks.expire(group)
        let batchesLeft = TRANSFER_BATCHES_MAX
        while (batchesLeft > 0 && (await transferRetries(this.#context, group))) batchesLeft--
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
        if (error.code !== 'GROUP_NOT_FOUND') failures.push(error)
      }
    }
    if (failures.length > 0) throw failures[0]
  }
}

/** Whether a group has been used by classic consumers, or has a topic `%RETRY%group`. */
function hasClassicState(view: ClassicContext['view']): boolean {
  for (const { classic } of view.groups()) if (classic !== undefined) return true
  for (const { name } of view.topics()) if (name.startsWith(RETRY_PREFIX) && !name.includes('+')) return true
  return false
}
