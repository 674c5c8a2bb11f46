/** Pulls and offsets of classic consumers, on the leader. */
import { randomBytes } from 'node:crypto'
import { rethrowInvariant } from '../../base/assert.ts'
import { queueOffset } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { asBrokerError } from '../../base/health/defects.ts'
import type { PulledMessage, QueueName } from '../consume/offsets/offset-operations.ts'
import type { CommitOffset } from '../machine/classic/classic-commands.ts'
import { isStaleCommit } from '../machine/classic/positions.ts'
import { subscribesTo } from '../machine/classic/subscriptions.ts'
import type { QueueEntry, QueueNumber } from '../machine/commands.ts'
import { encodeCommand } from '../machine/index.ts'
import type { GroupView } from '../machine/view.ts'
import { arrivalTime } from '../queue/arrival-time.ts'
import { readBarrier } from '../replicated-log.ts'
import { type ClassicContext, proposeClassic, queueNumberOf } from './classic-context.ts'
import type {
  ClassicPulledMessage,
  ClassicPullRequest,
  ClassicPullResult,
  CommitRequest,
  StalledReset,
} from './classic-operations.ts'
import type { ConsumeModes } from './consume-modes.ts'
import { COMMIT_HOLD_MS, HeldCommits } from './held-commits.ts'
import { queueToken, requireTokenRange } from './message-token.ts'
import { pullStart } from './pull-start.ts'
import type { MemberFilters } from './member-filters.ts'

/** Confirming a reset is idempotent, so it needs no request key. */
const NO_REQUEST = new Uint8Array(16)
/** With the time for which it is held, the commit of a pull waits at most a second for an entry. */
const COMMIT_DEFERRAL_MS = 1_000 - COMMIT_HOLD_MS

interface GroupRequest extends QueueName {
  readonly group: string
  readonly pollUntilMono?: number
}

export class ClassicOffsets {
  readonly #context: ClassicContext
  readonly #modes: ConsumeModes
  readonly #filters: MemberFilters
  /** The latest commit that is proposed and not applied, by group id and queue number. */
  readonly #committing = new Map<string, { readonly offset: number }>()
  readonly #held: HeldCommits

  constructor(context: ClassicContext, modes: ConsumeModes, filters: MemberFilters) {
    this.#filters = filters
    this.#context = context
    this.#modes = modes
    this.#held = new HeldCommits(context.clock)
  }

  /** Called when the leadership ends. */
  stop(): void {
    this.#held.clear()
  }

  /** No commit stays held through a time without members, in which a reset leaves no mark. */
  releaseHeld(): void {
    this.#held.releaseAll()
  }

  sweep(): void {
    this.#context.fences.sweep()
    this.#context.resets.sweep()
  }

  takeStalledResets(): StalledReset[] {
    const { view, resets } = this.#context
    const stalled = new Map<string, StalledReset>()
    for (const { groupId, queue, offset } of resets.takeStalled()) {
      const { topicId = 0, queueId = 0 } = view.queue(queue) ?? {}
      const [group, topic] = [view.groupById(groupId), view.topicById(topicId)]
      if (group === undefined || topic === undefined || this.#pendingReset(group, queue) !== offset) continue
      const key = `${groupId}/${topicId}`
      const queues = [...(stalled.get(key)?.queues ?? []), { queueId, offset }]
      stalled.set(key, { group: group.name, topic: topic.name, queues })
    }
    return [...stalled.values()]
  }

  async pull(request: ClassicPullRequest): Promise<ClassicPullResult> {
    const { view, log, names, reads, resets, fences, reader: pages } = this.#context
    const queue = queueNumberOf(
      view.topic(request.topic) ?? (await names.topic(request.topic)),
      request.queueId,
    )
    const admitted = request.isDetached === true ? undefined : this.#admit(request)
    const group = admitted instanceof Promise ? await admitted : admitted
    const { connection, peer = connection } = request
    const reader = group ?? (connection === undefined ? undefined : view.group(request.group))
    if (group === undefined && reader?.policy.denyBroadcast === true) {
      const text = `consumer group ${reader.name} refuses broadcasting consumers (consumeBroadcastEnable=false)`
      throw new BrokerError('FORBIDDEN', text)
    }
    const isBroadcasting = group === undefined
    const isTool = isBroadcasting && connection === undefined
    const fencing = isTool ? undefined : fences.of({ group: request.group, peer, isBroadcasting }, queue)
    const fence = fencing === undefined ? undefined : await fencing
    const redirect = (): ClassicPullResult | undefined => {
      const offset = reader && resets.redirect(reader.id, queue, request.offset, connection)
      if (offset === undefined) return undefined
      fence?.give(offset)
      // After `moved`, a broadcasting Java 4 client would lose its offset file's entry. Every client follows an empty read.
      return this.#result(group === undefined ? 'read' : 'moved', queue, offset)
    }
    const redirected = redirect()
    if (redirected !== undefined) return redirected
    const reset = group && this.#pendingReset(group, queue)
    if (group !== undefined && reset !== undefined) {
      if (reset !== request.offset) return this.#result('moved', queue, reset)
      await this.#confirmReset(group, queue, reset, 'pulled')
    }
    const isForeign = (): boolean =>
      request.offset < 0 || fence?.admits(request.offset) === false || request.offset > this.#end(queue)
    if (isForeign()) {
      // The client overwrites its offset with the answer, which therefore must not come from a deposed leader.
      await readBarrier(log)
      if (isForeign()) {
        if (fence === undefined) return this.#result('moved', queue, this.#safeOffset(group, queue))
        // After `moved`, a client drops the messages that it has not consumed yet.
        return this.#result(fence.mayDropHeld && !isBroadcasting ? 'moved' : 'read', queue, fence.safeOffset)
      }
    }
    const noted = group && this.#filters.notePull(group, request)
    if (noted !== undefined) await noted
    const filters = group && this.#filters.filtersOf(group, request)
    const { messages, nextOffset } = await reads.pull(
      group && filters ? this.#filters.withOwnFilter(group, request, filters) : request,
      () => reader !== undefined && resets.isAwaited(reader.id, queue, connection),
      filters,
    )
    const pulled: ClassicPulledMessage[] = []
    for (const message of messages) {
      const at = queueOffset(message.offset)
      pulled.push(
        classicMessage(queue, message, pages.cachedEntry(queue, at) ?? (await pages.entry(queue, at))),
      )
    }
    const redirectedMeanwhile = redirect()
    if (redirectedMeanwhile !== undefined) return redirectedMeanwhile
    const resetMeanwhile = group && this.#pendingReset(group, queue)
    if (resetMeanwhile !== undefined && resetMeanwhile !== request.offset) {
      return this.#result('moved', queue, resetMeanwhile)
    }
    fence?.give(nextOffset)
    return this.#result('read', queue, nextOffset, pulled)
  }

  /** Answers even while gRPC consumers own the group: the client's pull reports that. */
  async get(name: string, queueName: QueueName): Promise<number | undefined> {
    const { view, log, names, protocols } = this.#context
    const catchingUp = names.caughtUp()
    if (catchingUp !== undefined) await catchingUp
    await readBarrier(log)
    const queue = queueNumberOf(await names.topic(queueName.topic), queueName.queueId)
    const group = view.group(name)
    if (group === undefined) return undefined
    this.#held.release(`${group.id}/${queue}`)
    // Any command takes a deferred commit along.
    if (this.#committing.has(`${group.id}/${queue}`))
      await log.propose(encodeCommand({ type: 'advance' })).catch(rethrowInvariant)
    if (group.classic?.hasClusteringMembers === true && !protocols.hasGrpcConsumers(group)) {
      await protocols.admitClassic(group)?.catch(ignoreRefusal)
    }
    const stored = view.pullOffset(group.id, queue)
    const received = view.consumer(group.id, queue)?.committed
    if (group.classic?.isClassic !== true) return received ?? stored?.offset
    if (stored === undefined) return received
    const { offset } = stored
    this.#context.resets.fetched(group.id, queue)
    if (stored.reset !== undefined) await this.#confirmReset(group, queue, offset, 'fetched')
    return offset
  }

  /** Lag counts from the oldest message until a subscribed group commits, so a later start becomes its first commit. */
  async start(name: string, queueName: QueueName): Promise<number | undefined> {
    const { view, names } = this.#context
    const catchingUp = names.caughtUp()
    if (catchingUp !== undefined) await catchingUp
    const topic = await names.topic(queueName.topic)
    const queue = view.queue(queueNumberOf(topic, queueName.queueId))
    if (queue === undefined) return undefined
    const offset = await pullStart(this.#context, name, topic, queue)
    const group = view.group(name)
    if (offset === undefined || offset <= queue.minOffset || group?.classic === undefined) return offset
    const { id: groupId, classic } = group
    const isPulling = classic.isClassic && classic.hasClusteringMembers && !classic.popModes.has(topic.id)
    const hasCommitted =
      view.pullOffset(groupId, queue.queue) !== undefined || this.#committing.has(`${groupId}/${queue.queue}`)
    if (isPulling && subscribesTo(classic, topic.name) && !hasCommitted) {
      const commit = {
        request: randomBytes(16),
        groupId,
        queue: queue.queue,
        offset,
        event: 'commit',
      } as const
      // The start is valid without the commit, which the client repeats.
      await proposeClassic(this.#context, { type: 'commitOffset', ...commit }).catch(rethrowInvariant)
    }
    return offset
  }

  /**
   * The commit of a pull is deferred, so that it shares the entry of the next send. A group's first commit is not. The
   * call does not wait for a commit that is held (`held-commits.ts`).
   */
  async commit(request: CommitRequest): Promise<void> {
    const { view, names, fences } = this.#context
    const { group: name, topic, offset, isOfPull = false, peer, user = '' } = request
    if (!Number.isSafeInteger(offset) || offset < 0) {
      throw new BrokerError('ILLEGAL_OFFSET', `an offset must be a non-negative integer, not ${offset}`)
    }
    const queue = queueNumberOf(view.topic(topic) ?? (await names.topic(topic)), request.queueId)
    const admitted = this.#admit(request)
    const group = admitted instanceof Promise ? await admitted : admitted
    const checking = fences.checkCommit({ group: name, peer, isBroadcasting: false }, queue, topic, offset)
    if (checking !== undefined) await checking
    names.admitSubscription(name, topic, user)
    const key = `${group.id}/${queue}`
    const command: CommitOffset = {
      type: 'commitOffset',
      request: new Uint8Array(request.requestKey),
      groupId: group.id,
      queue,
      offset: queueOffset(offset),
      event: 'commit',
    }
    if (isOfPull && this.#hold(key, group, command)) return
    this.#held.release(key)
    await this.#store(key, group, command, isOfPull)
  }

  /** A held commit has no place in the log yet, so it is dropped if a reset may have overtaken it. */
  #hold(key: string, group: GroupView, command: CommitOffset): boolean {
    const propose = (): void => {
      if (this.#mayHold(group, command)) this.#store(key, group, command, true).catch(asBrokerError)
    }
    return this.#mayHold(group, command) && this.#held.hold(key, { offset: command.offset, propose })
  }

  /** Only while a group has members does the log protect a reset from a late commit. */
  #mayHold(group: GroupView, { queue, offset }: CommitOffset): boolean {
    const stored = this.#context.view.pullOffset(group.id, queue)
    if (stored === undefined || stored.reset !== undefined) return false
    return (
      group.classic?.hasClusteringMembers === true && stored.offset < offset && offset <= this.#end(queue)
    )
  }

  async #store(key: string, group: GroupView, command: CommitOffset, isOfPull: boolean): Promise<void> {
    const { queue, offset } = command
    const running = this.#committing.get(key)
    if (running === undefined && this.#changesNothing(group, queue, offset)) return
    if (running !== undefined && isOfPull && offset <= running.offset) return
    const isDeferred = isOfPull && this.#context.view.pullOffset(group.id, queue) !== undefined
    this.#committing.set(key, command)
    try {
      await proposeClassic(this.#context, command, isDeferred ? COMMIT_DEFERRAL_MS : undefined)
    } finally {
      if (this.#committing.get(key) === command) this.#committing.delete(key)
    }
  }

  /** Never the end of the queue, which would skip what the client has not seen. */
  #safeOffset(group: GroupView | undefined, queue: QueueNumber): number {
    const { view } = this.#context
    return (group && view.pullOffset(group.id, queue)?.offset) ?? view.queue(queue)?.minOffset ?? 0
  }

  #changesNothing(group: GroupView, queue: QueueNumber, offset: number): boolean {
    const stored = this.#context.view.pullOffset(group.id, queue)
    if (stored === undefined) return false
    if (stored.reset === undefined) return stored.offset === offset
    return isStaleCommit(stored, offset, group.classic?.hasClusteringMembers === true)
  }

  /** The offset of a reset that the group's members do not know yet. */
  #pendingReset(group: GroupView, queue: QueueNumber): number | undefined {
    const stored = this.#context.view.pullOffset(group.id, queue)
    return stored?.reset === 'pending' && group.classic?.hasClusteringMembers ? stored.offset : undefined
  }

  #confirmReset(
    group: GroupView,
    queue: QueueNumber,
    offset: number,
    event: 'pulled' | 'fetched',
  ): Promise<void> {
    // A commit from before the reset is dropped now, while the reset is still marked.
    this.#held.release(`${group.id}/${queue}`)
    const place = { groupId: group.id, queue, offset: queueOffset(offset) }
    return proposeClassic(this.#context, { type: 'commitOffset', request: NO_REQUEST, ...place, event })
  }

  /** Creates the group, and hands it and the topic to pulls. Returns a promise only if one of these needs the log. */
  #admit(request: GroupRequest, created?: GroupView): GroupView | Promise<GroupView> {
    const { names, protocols } = this.#context
    const group = created ?? names.knownContact(request.group)
    if (group === undefined)
      return names.contact(request.group, null).then((one) => this.#admit(request, one))
    return (
      protocols.admitClassic(group)?.then(() => this.#admitMode(request, group)) ??
      this.#admitMode(request, group)
    )
  }

  #admitMode(request: GroupRequest, group: GroupView): GroupView | Promise<GroupView> {
    const { view, clock } = this.#context
    const topic = view.topic(request.topic)
    const handing = topic && this.#modes.admit(group, topic, 'PULL', request.pollUntilMono ?? clock.mono())
    return handing?.then(() => group) ?? group
  }

  #end(queue: QueueNumber): number {
    return this.#context.view.queue(queue)?.nextOffset ?? 0
  }

  #result(
    status: ClassicPullResult['status'],
    queue: QueueNumber,
    nextOffset: number,
    messages: readonly ClassicPulledMessage[] = [],
  ): ClassicPullResult {
    const minOffset = this.#context.view.queue(queue)?.minOffset ?? 0
    return { status, messages, nextOffset, minOffset, maxOffset: this.#end(queue) }
  }
}

function classicMessage(
  queue: QueueNumber,
  message: PulledMessage,
  entry: QueueEntry | undefined,
): ClassicPulledMessage {
  const { position, stored, queueId, offset, topic, deadLetter } = message
  requireTokenRange(queue, offset)
  const token = queueToken(queue, offset)
  return {
    position,
    stored,
    queueId,
    offset,
    topic,
    deadLetter,
    token,
    arrivedAtMs: arrivalTime(stored, entry),
  }
}

/** The client's pull reports the refusal. */
function ignoreRefusal(error: unknown): void {
  if (!(error instanceof BrokerError) || error.code !== 'FORBIDDEN') throw error
}
