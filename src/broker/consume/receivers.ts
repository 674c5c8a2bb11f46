/**
 * Waiting receivers on the leader, and the claims that are proposed for them. There is no polling: a receiver is
 * planned when it arrives, when messages arrive in its topic, when a claim on its queues ends, and when a message
 * becomes visible again.
 *
 * A group has at most one round of claims in progress per queue. The receivers of a round are planned together, and all
 * claims of one turn share a log entry. Receivers that are idle when a send enters the log claim its messages in the
 * same entry (`early-claims.ts`). Small claims are throttled (`small-claims.ts`).
 */
import { randomBytes } from 'node:crypto'
import { rethrowInvariant } from '../../base/assert.ts'
import type { Millis, QueueOffset } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { RECEIVE_BYTES_MAX, RECEIVERS_PARKED_MAX } from '../../base/limits.ts'
import type { Clock } from '../../base/ports.ts'
import { type Chosen, Draft } from './claim-planner.ts'
import { EarlyClaimPlanner } from './early-claims.ts'
import { type PendingMessages, PendingSends } from './pending-sends.ts'
import { dropUnreadableClaims } from './skip-unreadable.ts'
import { SmallClaims } from './small-claims.ts'
import { ALL_MESSAGES } from '../filter/tag-filter.ts'
import { type MessageLookup, type Missing, UNREADABLE } from '../filter/filter-reads.ts'
import { expectReply } from '../catalog/name-resolver.ts'
import type { ReceivedMessage, ReceiveRequest } from '../leader-port.ts'
import { LiteTurns } from '../lite/lite-planner.ts'
import type {
  ClaimedMessage,
  ClaimPart,
  ClientHash,
  Command,
  GroupId,
  Pointer,
  QueueNumber,
  Receipt,
  TopicId,
} from '../machine/commands.ts'
import { encodeCommand, MESSAGE_TYPE_LITE } from '../machine/index.ts'
import { INTEGRITY_LEVEL } from '../machine/levels.ts'
import { isDeadLetterTopic, isRetryTopic } from '../machine/catalog/topics.ts'
import type { MachineView } from '../machine/view.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import type { ReplicatedLog } from '../replicated-log.ts'
import { type Caller, LongPolls, NOTHING_FETCHED, type Room, type Waiting } from './long-poll.ts'
import { type ClaimHead, receiverOf, type RoundPlan, roundPlanner } from './receive-round.ts'
import { isExpired } from './time-to-live.ts'
import { isReadable } from '../catalog/topic-rules.ts'
import { attemptOf } from '../machine/consume/delivery-number.ts'
import type { Traffic } from '../traffic/traffic.ts'
import { Watchers, type WatchersOptions } from './watchers.ts'

/**
 * A room pauses for this long after two empty rounds of claims. One empty round means that the state changed after
 * planning; a second suggests that the same state would yield the same plan forever.
 */
const EMPTY_CLAIMS_PAUSE_MS = 100
/** A reply of this size is worth its fixed cost, however few messages it has. */
const SMALL_REPLY_BYTES_MAX = 64 * 1024

/** One receiver's share of a round. */
interface Planned {
  readonly waiting: Waiting
  readonly plan: RoundPlan
  /** The parts of an early claim, whose plan has no pointers yet. */
  readonly early?: readonly ClaimPart[]
}

export interface ReceiversOptions {
  readonly view: MachineView
  readonly log: ReplicatedLog
  readonly reader: MessageReader
  readonly protocols: WatchersOptions['protocols']
  readonly traffic: Traffic
  readonly clock: Clock
  /** The current log time. */
  readonly now: () => Millis
}

export class Receivers {
  /** Callers that wait without claiming. */
  readonly watchers: Watchers
  /** The sends that `claimEarly` claims for. */
  readonly pendingSends = new PendingSends()
  readonly #options: ReceiversOptions
  readonly #smallClaims = new SmallClaims<Room>()
  readonly #rooms = new LongPolls()
  readonly #liteTurns = new LiteTurns()
  #parked = 0
  #expired = 0

  constructor(options: ReceiversOptions) {
    this.#options = options
    this.watchers = new Watchers(options)
  }

  /** The number of pairs of group and topic with waiting receivers or claims in progress. */
  get rooms(): number {
    return this.#rooms.size
  }

  /** The number of waiting calls. */
  get parked(): number {
    return this.#parked + this.watchers.count
  }

  /** Messages that were not delivered because their time to live had expired, since this member started. */
  get expired(): number {
    return this.#expired
  }

  /** The clients with a receive in progress for the group. */
  clientsOf(groupId: GroupId): string[] {
    const rooms = [...this.#rooms.all()].filter((room) => room.groupId === groupId)
    const clients = rooms.flatMap((room) => Array.from(room.waiting, ({ request }) => request.clientId))
    return [...new Set([...clients, ...this.watchers.clientsOf(groupId)])]
  }

  /** Delivers messages of the topic to a group. Empty if none arrived before the polling deadline. */
  async receive(
    groupId: GroupId,
    topicId: TopicId,
    request: ReceiveRequest,
  ): Promise<readonly ReceivedMessage[]> {
    if (this.#parked >= RECEIVERS_PARKED_MAX) throw new BrokerError('BUSY', 'too many receivers are waiting')
    const isLite = this.#options.view.topicById(topicId)?.messageType === MESSAGE_TYPE_LITE
    const room = this.#rooms.open(groupId, topicId, isLite)
    return new Promise((resolve, reject) => {
      const waiting: Waiting = {
        request,
        receiver: receiverOf(request),
        caller: { resolve, reject },
        key: request.requestKey,
        claiming: false,
        cancelTimer: () => undefined,
      }
      const giveUp = (): void => {
        if (!waiting.claiming) this.#end(room, waiting, [])
      }
      const left = Math.max(0, request.pollUntilMono - this.#options.clock.mono())
      waiting.cancelTimer = this.#options.clock.timer(left, () => {
        // A poll must not end empty while its messages only wait for their turn.
        if (!waiting.claiming && this.#smallClaims.cancel(room)) this.#pump(room, true)
        giveUp()
      })
      request.signal.addEventListener('abort', giveUp, { once: true })
      room.waiting.add(waiting)
      room.lite?.add(waiting)
      this.#parked++
      const held = this.#options.view.claimsOfRequest(request.requestKey)
      if (held.length > 0) void this.#repeat(room, waiting)
      else if (request.signal.aborted) giveUp()
      else this.#pump(room)
    })
  }

  /** A retried receive gets the same messages again, and their invisible time restarts. */
  async #repeat(room: Room, waiting: Waiting): Promise<void> {
    const { requestKey: request, invisibleMs } = waiting.request
    waiting.claiming = true
    try {
      const { reply } = await this.#options.log.propose(
        encodeCommand({ type: 'claimRepeat', request, invisibleMs: invisibleMs as Millis }),
      )
      waiting.claiming = false
      const { messages } = expectReply(reply, 'claimed')
      if (messages.length > 0) void this.#hand(room, waiting, messages, [])
      else this.#pump(room)
    } catch (error) {
      waiting.claiming = false
      this.#fail(room, waiting, error)
    }
  }

  /** Messages arrived in these topics, or may have become visible in them. */
  arrived(topicIds: ReadonlySet<TopicId>): void {
    for (const id of topicIds) {
      for (const room of this.#rooms.of(id)) this.#pump(room)
      if (isRetryTopic(this.#options.view.topicById(id)?.name ?? '')) this.#cameBack(id)
    }
    this.watchers.arrived(topicIds)
  }

  /** The next entry is about to be built: idle receivers claim the messages of the sends before and in it. */
  claimEarly(): void {
    for (const [topicId, pending] of this.pendingSends.topics) {
      for (const room of this.#rooms.of(topicId)) {
        if (!this.#smallClaims.isOpen) return
        const plans = this.#planEarly(room, pending)
        if (plans.length > 0) void this.#claim(room, plans, true)
      }
    }
  }

  #planEarly(room: Room, pending: PendingMessages): Planned[] {
    const { view } = this.#options
    const { groupId, busy } = room
    const topic = view.topicById(room.topicId)
    if (room.paused || room.loading || pending.bytes > RECEIVE_BYTES_MAX) return []
    if (topic === undefined || !isReadable(topic) || !this.#isUnordered(room)) return []
    const planner = new EarlyClaimPlanner({ view, groupId, topic, pendingCount: pending.count, busy })
    const plans: Planned[] = []
    for (const waiting of room.waiting) {
      if (waiting.claiming) continue
      if (waiting.receiver.filter !== ALL_MESSAGES) break
      const parts = planner.plan(waiting.receiver.messagesMax)
      if (parts.length === 0) break
      const command = (head: ClaimHead): Command => ({ type: 'claim', groupId, parts, ...head })
      const queues = parts.map(({ queue }) => queue)
      plans.push({ waiting, plan: { chosen: [], missing: [], queues, command }, early: parts })
    }
    return plans
  }

  #isUnordered(room: Room): boolean {
    return room.lite === undefined && this.#options.view.groupById(room.groupId)?.fifo === false
  }

  /** Messages may have become visible in a retry topic. */
  #cameBack(retryId: TopicId): void {
    for (const room of this.#rooms.all()) {
      if (this.#options.view.retryTopic(room.groupId, room.topicId)?.id !== retryId) continue
      room.lite?.cameBack()
      this.#pump(room)
    }
  }

  /** The client's lite subscription changed, so it may now be eligible for redriven messages. */
  subscribed(groupId: GroupId, topicId: TopicId, client: ClientHash): void {
    for (const room of this.#rooms.of(topicId)) {
      if (room.groupId !== groupId) continue
      room.lite?.subscribed(client)
      this.#pump(room)
    }
    this.watchers.subscribed(groupId, topicId, client)
  }

  /** Plans for every room, after a deadline has passed. */
  pumpAll(): void {
    for (const room of this.#rooms.all()) this.#pump(room)
    this.watchers.checkAll()
  }

  /** Fails the waiting receivers, so that they retry at the new leader. */
  leadershipLost(): void {
    this.watchers.leadershipLost()
    const error = new BrokerError('NOT_LEADER', 'this member does not lead')
    for (const room of this.#rooms.all()) {
      for (const waiting of room.waiting) {
        if (!waiting.claiming) this.#fail(room, waiting, error)
      }
    }
  }

  /**
   * Plans and proposes claims for the room's receivers that have none in progress. Does nothing during a disk read for
   * the room: each plan would miss the same data, and the read plans again when it ends. With `isItsTurn`, a small
   * claim is not deferred.
   */
  #pump(room: Room, isItsTurn = false): void {
    const { view, log, reader } = this.#options
    if (room.waiting.size === 0 || room.paused || room.loading || !log.leading) return
    if (this.#smallClaims.isDeferred(room)) return
    const group = view.groupById(room.groupId)
    const topic = view.topicById(room.topicId)
    if (group === undefined || topic === undefined) {
      const code = group === undefined ? 'GROUP_NOT_FOUND' : 'TOPIC_NOT_FOUND'
      this.#failRoom(room, new BrokerError(code, 'it was deleted while the receiver waited'))
      return
    }
    if (!isReadable(topic)) {
      const text = `topic ${topic.name} was closed for receiving while the receiver waited`
      this.#failRoom(room, new BrokerError('FORBIDDEN', text))
      return
    }
    const { busy, fetched } = room
    const stored: MessageLookup = (pointer) => fetched.get(pointer.position) ?? reader.glance(pointer)
    const [now, liteTurns] = [this.#options.now(), this.#liteTurns]
    const round = { view, group, topic, now, busy, reader, stored, liteTurns }
    const planFor = roundPlanner(round)
    const plans: Planned[] = []
    const missing = new Map<string, Missing>()
    for (const waiting of room.lite?.due(round, room.waiting) ?? room.waiting) {
      if (waiting.claiming) continue
      let plan: Planned['plan']
      try {
        plan = planFor(waiting.receiver, room.rotation)
      } catch (error) {
        // Planning runs the receiver's filter, often right after `apply`, where an error would stop the member.
        this.#fail(room, waiting, error)
        continue
      }
      if (plan.missing.length + plan.queues.length > 0) room.lite?.lookAgain(waiting)
      for (const one of plan.missing) missing.set(`${one.queue}:${one.offset}`, one)
      if (plan.queues.length > 0) {
        plans.push({ waiting, plan })
        room.rotation++
      } else if (plan.missing.length === 0 && room.lite === undefined) break
    }
    if (missing.size > 0) void this.#load(room, [...missing.values()])
    if (plans.length === 0) return
    const isSmall = missing.size === 0 && isSmallRound(plans) && this.#isUnordered(room)
    if (isSmall && !isItsTurn && !this.#smallClaims.isOpen) {
      room.rotation--
      this.#smallClaims.defer(room)
    } else void this.#claim(room, plans, isSmall)
  }

  /** Reads the data that the plans were missing, then plans again. */
  async #load(room: Room, missing: readonly Missing[]): Promise<void> {
    room.loading = true
    const fetched = new Map<number, Uint8Array>()
    try {
      await Promise.all(missing.map((one) => this.#fetch(one, fetched)))
    } catch (error) {
      for (const waiting of room.waiting) if (!waiting.claiming) this.#fail(room, waiting, error)
    }
    room.loading = false
    room.fetched = fetched
    // Deferring now would discard what was read, and the next turn would read it again.
    this.#pump(room, true)
    room.fetched = NOTHING_FETCHED
  }

  /** Rule: the next plan does not miss the same data again. */
  async #fetch({ queue, offset, pointer }: Missing, into: Map<number, Uint8Array>): Promise<void> {
    const { reader } = this.#options
    // The page itself: ordered plans need it even for a message that was moved.
    if (pointer === undefined) await reader.entry(queue, offset)
    else into.set(pointer.position, (await reader.read(queue, offset, pointer)) ?? UNREADABLE)
  }

  /** Proposes the claims of one round; the queues are busy until all of them were applied. */
  async #claim(room: Room, plans: readonly Planned[], isSmall: boolean): Promise<void> {
    if (isSmall) this.#smallClaims.started()
    const queues = new Set(plans.flatMap(({ plan }) => plan.queues))
    for (const queue of queues) room.busy.add(queue)
    const changed = await Promise.all(plans.map((planned) => this.#claimOne(room, planned)))
    for (const queue of queues) room.busy.delete(queue)
    this.#rooms.closeIfEmpty(room)
    room.emptyRounds = changed.includes(true) ? 0 : room.emptyRounds + 1
    if (room.emptyRounds > 1) this.#pause(room)
    if (isSmall) this.#smallClaims.ended((next) => this.#pump(next, true))
    this.#pump(room)
  }

  #pause(room: Room): void {
    if (room.paused) return
    room.paused = true
    this.#options.clock.timer(EMPTY_CLAIMS_PAUSE_MS, () => {
      room.paused = false
      this.#pump(room)
    })
  }

  /** False if the plan chose messages and none was claimed. */
  async #claimOne(room: Room, { waiting, plan, early }: Planned): Promise<boolean> {
    const { request } = waiting
    const hasMessages = plan.chosen.length > 0 || early !== undefined
    waiting.claiming = true
    try {
      const { reply } = await this.#options.log.propose(
        encodeCommand(
          plan.command({
            // A plan that only skips messages must not use up the request key.
            request: hasMessages ? waiting.key : randomBytes(16),
            client: waiting.receiver.client,
            invisibleMs: request.invisibleMs as Millis,
            autoRenew: request.autoRenew,
          }),
        ),
      )
      if (reply.type === 'refused') throw new BrokerError(reply.code, reply.message)
      const claimed = reply.type === 'claimed' ? reply.messages : []
      waiting.claiming = false
      if (claimed.length === 0 && hasMessages) waiting.key = randomBytes(16)
      if (isOfEarlierTry(claimed, plan.chosen, early)) void this.#repeat(room, waiting)
      else if (claimed.length > 0 && early !== undefined) this.#handEarly(room, waiting, claimed)
      else if (claimed.length > 0) void this.#hand(room, waiting, claimed, plan.chosen)
      else if (this.#isOver(waiting)) this.#end(room, waiting, [])
      return claimed.length > 0 || plan.chosen.length === 0
    } catch (error) {
      waiting.claiming = false
      this.#fail(room, waiting, error)
      return true
    }
  }

  /** The sizes of an early claim are known only now. Messages that do not fit the reply are released. */
  #handEarly(room: Room, waiting: Waiting, claimed: readonly ClaimedMessage[]): void {
    const draft = new Draft(claimed.length)
    for (const { queue, offset } of claimed) {
      const pointer = this.#options.reader.cachedPointer(queue, offset)
      if (pointer === undefined || !draft.choose(queue, offset, pointer)) break
    }
    const count = draft.chosen.length
    this.release(claimed.slice(count).map((message) => ({ groupId: room.groupId, ...message })))
    void this.#hand(room, waiting, claimed.slice(0, count), draft.chosen)
  }

  #isOver(waiting: Waiting): boolean {
    return waiting.request.signal.aborted || this.#options.clock.mono() >= waiting.request.pollUntilMono
  }

  /** Reads the claimed messages and replies. Releases them if they can no longer reach the client. */
  async #hand(
    room: Room,
    waiting: Waiting,
    claimed: readonly ClaimedMessage[],
    chosen: readonly Chosen[],
  ): Promise<void> {
    waiting.claiming = true
    try {
      if (waiting.request.signal.aborted) throw new BrokerError('CANCELLED', 'the receiver is gone')
      const { memory } = waiting.request
      if (memory !== undefined) await memory.reserve(bytesOf(chosen))
      const messages: ReceivedMessage[] = []
      const passedOver: ReceivedMessage[] = []
      const expired: ReceivedMessage[] = []
      const unreadable: Receipt[] = []
      const { view } = this.#options
      const now = this.#options.now()
      for (const message of claimed) {
        const received = await readClaimed(this.#options, room, message, pointerOf(chosen, message))
        if (received === undefined) {
          unreadable.push({ groupId: room.groupId, ...message })
          continue
        }
        const matches = waiting.request.filter.matches(received.stored)
        // The time to live does not apply to dead letters or to redriven messages, which are in another topic.
        const wasDead = received.deadLetter || view.queue(message.queue)?.topicId !== room.topicId
        if (matches && !wasDead && isExpired(received.stored, now)) expired.push(received)
        else (matches ? messages : passedOver).push(received)
      }
      if (expired.length > 0) this.#expire(expired)
      if (passedOver.length > 0) this.#passOver(passedOver.map(({ receipt }) => receipt))
      if (unreadable.length > 0) this.#drop(unreadable)
      if (waiting.request.signal.aborted) throw new BrokerError('CANCELLED', 'the receiver is gone')
      waiting.claiming = false
      this.#options.traffic.received(room.groupId, room.topicId, messages)
      if (messages.length === 0) memory?.release()
      if (messages.length > 0 || this.#isOver(waiting)) this.#end(room, waiting, messages)
      else this.#pump(room)
    } catch (error) {
      waiting.claiming = false
      this.release(claimed.map((message) => ({ groupId: room.groupId, ...message })))
      this.#fail(room, waiting, error)
    }
  }

  /** Acknowledges messages that matched only by a tag hash collision. Like any mismatch, they count as consumed. */
  #passOver(receipts: readonly Receipt[]): void {
    this.#proposeQuietly(encodeCommand({ type: 'ack', request: randomBytes(16), receipts }))
  }

  /** Ends the claims on messages that cannot be read. If that fails, they are claimed and dropped again. */
  #drop(receipts: readonly Receipt[]): void {
    if (this.#options.view.level < INTEGRITY_LEVEL) this.#passOver(receipts)
    else dropUnreadableClaims(this.#options, receipts).catch(rethrowInvariant)
  }

  /** Messages whose time to live has expired count as consumed. */
  #expire(messages: readonly ReceivedMessage[]): void {
    this.#expired += messages.length
    const receipts = messages.map((message) => message.receipt)
    // A group at an older format level refuses this command.
    this.#options.log.propose(encodeCommand({ type: 'expire', receipts })).catch((error: unknown) => {
      rethrowInvariant(error)
      this.#passOver(receipts)
    })
  }

  /** Releases deliveries that were never sent to a client. */
  release(
    deliveries: readonly {
      readonly groupId: GroupId
      readonly queue: QueueNumber
      readonly offset: QueueOffset
      readonly attempt: number
    }[],
  ): void {
    if (deliveries.length > 0) this.#proposeQuietly(encodeCommand({ type: 'release', deliveries }))
  }

  /** Ignores failure: the claims then expire, or the new leader finds them by their request key. */
  #proposeQuietly(command: ReturnType<typeof encodeCommand>): void {
    this.#options.log.propose(command).catch(rethrowInvariant)
  }

  #end(room: Room, waiting: Waiting, messages: readonly ReceivedMessage[]): void {
    this.#leave(room, waiting)?.resolve(messages)
  }

  #fail(room: Room, waiting: Waiting, error: unknown): void {
    this.#leave(room, waiting)?.reject(error)
  }

  #failRoom(room: Room, error: BrokerError): void {
    for (const waiting of room.waiting) if (!waiting.claiming) this.#fail(room, waiting, error)
  }

  #leave(room: Room, waiting: Waiting): Caller | undefined {
    const { caller } = waiting
    if (caller === undefined) return undefined
    waiting.caller = undefined
    waiting.cancelTimer()
    room.waiting.delete(waiting)
    room.lite?.remove(waiting)
    this.#parked--
    this.#rooms.closeIfEmpty(room)
    return caller
  }
}

/** Whether the reply is that of an earlier attempt with the same key, still in flight when this one was planned. */
function isOfEarlierTry(
  [first]: readonly ClaimedMessage[],
  chosen: readonly Chosen[],
  early: readonly ClaimPart[] | undefined,
): boolean {
  if (first === undefined) return false
  if (early === undefined) return pointerOf(chosen, first) === undefined
  return !early.some(({ queue, offsets }) => queue === first.queue && offsets.includes(first.offset))
}

/** Whether the round is one reply that has room for more messages. */
function isSmallRound([first, second]: readonly Planned[]): boolean {
  if (first === undefined || second !== undefined) return false
  const { chosen } = first.plan
  return chosen.length < first.waiting.receiver.messagesMax && bytesOf(chosen) < SMALL_REPLY_BYTES_MAX
}

/** The size of a reply. A repeated receive has no plan, so it may be as large as any. */
function bytesOf(chosen: readonly Chosen[]): number {
  if (chosen.length === 0) return RECEIVE_BYTES_MAX
  return chosen.reduce((bytes, { pointer }) => bytes + pointer.size, 0)
}

function pointerOf(chosen: readonly Chosen[], message: ClaimedMessage): Pointer | undefined {
  return chosen.find((one) => one.queue === message.queue && one.offset === message.offset)?.pointer
}

interface ClaimSource {
  readonly view: MachineView
  readonly reader: MessageReader
}

/**
 * Reads a claimed message for its receiver; `undefined` if its bytes are below the floor. `known` is the message's
 * pointer, if the caller has it.
 */
async function readClaimed(
  { view, reader }: ClaimSource,
  { groupId, topicId }: { readonly groupId: GroupId; readonly topicId: TopicId },
  message: ClaimedMessage,
  known: Pointer | undefined,
): Promise<ReceivedMessage | undefined> {
  const { offset, attempt, deadline } = message
  const stored = await reader.read(message.queue, offset, known)
  if (stored === undefined) return undefined
  const topic = view.topicById(topicId)?.name ?? ''
  return {
    stored,
    queueId: view.queue(message.queue)?.queueId ?? 0,
    offset,
    attempt: attemptOf(attempt) - (message.uncounted ?? 0),
    receipt: { groupId, queue: message.queue, offset, attempt, deadline },
    topic,
    deadLetter: isDeadLetterTopic(topic),
  }
}
