/** PULL_MESSAGE and LITE_PULL_MESSAGE. They run on the leader, so no offset comes from a replica that is behind. */
import { asBrokerError } from '../../../base/health/defects.ts'
import { BrokerError } from '../../../base/errors.ts'
import { POLLING_MS_MAX, RECEIVE_BYTES_MAX } from '../../../base/limits.ts'
import { TOOLS_GROUP } from '../../../base/text/system-names.ts'
import type { ClassicPullResult, ClassicSubscription } from '../../../broker/api/classic.ts'
import type { QueueName } from '../../../broker/api/delivery.ts'
import type { MessageFilter } from '../../../broker/api/messages.ts'
import type { Call, Command, Handler, Reply } from '../api.ts'
import { RemotingError } from '../codec/command.ts'
import { bigintField, integerField, textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { subscriptionVersion } from '../session/bodies.ts'
import { addressText } from '../session/registrations.ts'
import {
  ANSWER_MS,
  type ConsumerContext,
  consumes,
  queueNameOf,
  queueViewOf,
  requireMayUseGroup,
} from './context.ts'
import { classicFilter } from './filters.ts'
import { encodeRecords, recordResolver, referToRecords } from './reply-records.ts'

/** Bits of the request's `sysFlag`. */
const COMMITS = 1
const MAY_WAIT = 2
const HAS_SUBSCRIPTION = 4

/** The most messages in one reply. */
export const PULL_MESSAGES_MAX = 1024
/** After a rebalance, a client pulls with a new subscription version just before its heartbeat announces it. */
const HEARTBEAT_WAIT_MS = 2_000
const HEARTBEAT_CHECK_MS = 25

export function pullHandlers(context: ConsumerContext): Handler[] {
  const pulls = new Pulls(context)
  return [RequestCode.PULL_MESSAGE, RequestCode.LITE_PULL_MESSAGE].map((code) => ({
    code,
    at: 'leader',
    permissions: consumes,
    timeoutMs: (command) => waitMsOf(command) + ANSWER_MS,
    // A reader that does not wait would take "no new message" for the end of the queue.
    emptyPoll: (command) =>
      waitMsOf(command) > 0 ? pulls.unread(ResponseCode.PULL_NOT_FOUND, command) : undefined,
    references: recordResolver(context),
    handle: (call: Call, command: Command) => pulls.pull(call, command),
  }))
}

class Pulls {
  readonly #context: ConsumerContext
  readonly #filters = new WeakMap<ClassicSubscription, MessageFilter>()

  constructor(context: ConsumerContext) {
    this.#context = context
  }

  async pull(call: Call, command: Command): Promise<Reply> {
    const { broker, budget, clock } = this.#context
    const group = textField(command, 'consumerGroup')
    const queue = queueNameOf(command)
    const offset = integerField(command, 'queueOffset')
    const sysFlag = integerField(command, 'sysFlag')
    const wanted = integerField(command, 'maxMsgNums')
    if (wanted < 0) throw new BrokerError('BAD_REQUEST', 'the header field "maxMsgNums" must not be negative')
    // The Go pull consumer sends 0 unless a batch size is set, and RocketMQ serves such a pull.
    const messagesMax = Math.min(Math.max(wanted, 1), PULL_MESSAGES_MAX)
    const stored = sysFlag & HAS_SUBSCRIPTION ? undefined : await this.#awaitSubscription(call, command)
    const filter = stored === undefined ? includedFilter(command) : this.#filterOf(stored)
    const isDetached = this.#isDetached(group)
    if (!isDetached) await requireMayUseGroup(broker, call, group)
    if (!isDetached && sysFlag & COMMITS)
      this.#commit(call, group, queue, integerField(command, 'commitOffset'))
    const { signal } = call
    const peer = addressText(call.peer)
    const pollUntilMono = clock.mono() + Math.min(waitMsOf(command), call.remainingMs() - ANSWER_MS)
    const memory = budget?.replyMemory(signal, group)
    try {
      const request = {
        ...queue,
        group,
        offset,
        filter,
        user: call.principal?.name,
        messagesMax,
        bytesMax: bytesMaxOf(command),
        pollUntilMono,
        signal,
        memory,
        isDetached,
        connection: isDetached && group !== TOOLS_GROUP ? peer : undefined,
        peer,
      }
      const result = await broker.classic.pull(request)
      // What the old filter passed over while the pull waited may be what the new one selects.
      if (stored !== undefined && !isSameFilter(stored, this.#subscription(group, queue.topic))) {
        return this.unread(ResponseCode.PULL_RETRY_IMMEDIATELY, command)
      }
      return this.#reply(call, command, offset, result)
    } finally {
      memory?.release()
    }
  }

  /** An answer that leaves the client's offset as it is. */
  unread(code: number, command: Command): Reply {
    const offset = integerField(command, 'queueOffset')
    const { minOffset = 0, nextOffset = 0 } = queueViewOf(this.#context.broker, queueNameOf(command)) ?? {}
    return { code, fields: fieldsOf(offset, { minOffset, maxOffset: Math.max(offset, nextOffset) }) }
  }

  #reply(call: Call, command: Command, offset: number, result: ClassicPullResult): Reply {
    const { status, messages, nextOffset } = result
    const [first] = messages
    if (first === undefined) {
      const empty = nextOffset > offset ? ResponseCode.PULL_RETRY_IMMEDIATELY : ResponseCode.PULL_NOT_FOUND
      const code = status === 'moved' ? ResponseCode.PULL_OFFSET_MOVED : empty
      return { code, fields: fieldsOf(nextOffset, result) }
    }
    const context = this.#context
    const records = messages.map(
      ({ position, stored, queueId, offset: queueOffset, token, arrivedAtMs }) => ({
        position,
        stored,
        queueId,
        queueOffset,
        commitLogOffset: token,
        arrivedAtMs,
      }),
    )
    const answer = {
      topic: first.topic,
      storeAddress: context.storeAddress(),
      bytesMax: bytesMaxOf(command),
      records,
    }
    const { remark, body, count } = referToRecords(context, call, answer) ?? encodeRecords(context, answer)
    const fields = fieldsOf(messages[count]?.offset ?? nextOffset, result)
    return { code: ResponseCode.SUCCESS, remark, fields, body }
  }

  /** The client never applies SQL92 itself, so a pull is refused rather than served with no filter or an older one. */
  async #awaitSubscription(call: Call, command: Command): Promise<ClassicSubscription> {
    const { clock, broker } = this.#context
    const [group, topic] = [textField(command, 'consumerGroup'), textField(command, 'topic')]
    const version = subscriptionVersion(Number(bigintField(command, 'subVersion', 0n)))
    const untilMono = clock.mono() + HEARTBEAT_WAIT_MS
    for (;;) {
      const stored = this.#subscription(group, topic)
      if (stored !== undefined && stored.version >= version) return stored
      if (clock.mono() < untilMono && !call.signal.aborted) {
        await clock.sleep(HEARTBEAT_CHECK_MS, call.signal).catch(() => undefined)
        continue
      }
      await broker.names.group(group)
      const subject = `the subscription of group "${group}" to topic "${topic}"`
      throw stored === undefined
        ? new RemotingError(ResponseCode.SUBSCRIPTION_NOT_EXIST, `no heartbeat has announced ${subject}`)
        : new RemotingError(ResponseCode.SUBSCRIPTION_NOT_LATEST, `${subject} is older than the client's`)
    }
  }

  #subscription(group: string, topic: string): ClassicSubscription | undefined {
    return this.#context.broker.classic.consumers(group)?.subscriptions.find((one) => one.topic === topic)
  }

  #filterOf(subscription: ClassicSubscription): MessageFilter {
    const known = this.#filters.get(subscription)
    if (known !== undefined) return known
    const filter = classicFilter(subscription.expressionType, subscription.expression)
    this.#filters.set(subscription, filter)
    return filter
  }

  #isDetached(group: string): boolean {
    const members = this.#context.broker.classic.consumers(group)?.members ?? []
    return group === TOOLS_GROUP || (members.length > 0 && members.every((member) => member.isBroadcasting))
  }

  /**
   * The pull does not wait for its commit, which the client repeats every 5 s. It only moves forward, because a pull that
   * was held through an election carries an old offset.
   */
  #commit({ requestKey, peer, principal }: Call, group: string, name: QueueName, offset: number): void {
    const { broker } = this.#context
    const id = broker.machine.group(group)?.id
    const queue = queueViewOf(broker, name)?.queue
    if (id === undefined || queue === undefined) return
    if (offset <= (broker.machine.pullOffset(id, queue)?.offset ?? -1)) return
    const commit = {
      ...name,
      requestKey,
      group,
      offset,
      isOfPull: true,
      peer: addressText(peer),
      user: principal?.name,
    }
    broker.classic.commitOffset(commit).catch(asBrokerError)
  }
}

function waitMsOf(command: Command): number {
  if (!(integerField(command, 'sysFlag') & MAY_WAIT)) return 0
  return Math.max(0, Math.min(integerField(command, 'suspendTimeoutMillis', 0), POLLING_MS_MAX))
}

function bytesMaxOf(command: Command): number {
  const asked = integerField(command, 'maxMsgBytes', 0)
  return asked > 0 ? Math.min(asked, RECEIVE_BYTES_MAX) : RECEIVE_BYTES_MAX
}

function includedFilter(command: Command): MessageFilter {
  return classicFilter(
    textField(command, 'expressionType', '') || 'TAG',
    textField(command, 'subscription', '*'),
  )
}

function isSameFilter(one: ClassicSubscription, other: ClassicSubscription | undefined): boolean {
  return one.expression === other?.expression && one.expressionType === other.expressionType
}

type Bounds = Pick<ClassicPullResult, 'minOffset' | 'maxOffset'>

function fieldsOf(nextBeginOffset: number, { minOffset, maxOffset }: Bounds): Reply['fields'] {
  return { nextBeginOffset, minOffset, maxOffset, suggestWhichBrokerId: 0 }
}
