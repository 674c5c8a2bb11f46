/**
 * A classic consumer that behaves like the Java push consumer: it pulls each queue and the group's retry queue, sends
 * failed messages back and then commits. A broadcasting consumer stores its offsets locally.
 */
import type { Prng } from '../../../src/base/prng.ts'
import { Aborter } from '../../../src/base/signal.ts'
import type { ClassicMember } from '../../../src/broker/classic/classic-operations.ts'
import { RETRY_PREFIX } from '../../../src/broker/machine/catalog/topics.ts'
import { type GroupPlan, TOPICS } from './catalog.ts'
import type { Cluster } from './cluster.ts'
import { keyOf, ODD_TEXTS, wellFormed } from './messages.ts'
import { expressionOf, filterOf, POLL_MS, type Received, type Session } from './session.ts'

/** The client's progress in one queue. */
interface QueueProgress {
  readonly queue: { readonly topic: string; readonly queueId: number }
  /** The next offset to pull; `undefined` until it has been fetched from the broker. */
  next?: number | undefined
  committed?: number | undefined
}

/** A consumer group member as described in a heartbeat. */
export function classicMember(clientId: string, isBroadcasting: boolean): ClassicMember {
  const settings = { consumeType: 'CONSUME_PASSIVELY', consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' }
  return { clientId, address: '10.0.0.1:4000', language: 'JAVA', version: 1, ...settings, isBroadcasting }
}

export class ClassicSession implements Session {
  readonly #plan: GroupPlan
  readonly #cluster: Cluster
  readonly #clientId: string
  readonly #isBroadcasting: boolean
  readonly #queueProgress: readonly QueueProgress[]
  readonly #tokens = new WeakMap<Received, bigint>()

  constructor(plan: GroupPlan, cluster: Cluster, prng: Prng) {
    const { name, topic } = plan
    this.#plan = plan
    this.#cluster = cluster
    this.#clientId = `${wellFormed(prng.pick(ODD_TEXTS))}@${name}`
    this.#isBroadcasting = plan.protocol === 'broadcasting'
    const length = TOPICS.find((one) => one.name === topic)?.queueCount ?? 1
    const queues = Array.from({ length }, (_, queueId) => ({ topic, queueId }))
    if (!this.#isBroadcasting) queues.push({ topic: RETRY_PREFIX + name, queueId: 0 })
    this.#queueProgress = queues.map((queue) => ({ queue }))
  }

  /** Sends a heartbeat and acquires the locks. Consumption resumes at the stored offsets, as after a restart. */
  async open(): Promise<boolean> {
    const { name: group, topic, filter, fifo } = this.#plan
    const clientId = this.#clientId
    const expressionType = filter === 'sql' ? 'SQL92' : 'TAG'
    const subscription = { topic, expressionType, expression: expressionOf(this.#plan), version: 1 }
    const queues = this.#queueProgress.map(({ queue }) => queue)
    this.#forgetOffsets()
    const answer = await this.#cluster.call(async ({ broker: { classic } }) => {
      await classic.register(group, classicMember(clientId, this.#isBroadcasting), [subscription])
      return fifo !== true || (await classic.lock({ group, clientId, queues })).length === queues.length
    })
    return answer?.value === true
  }

  async receive(messagesMax: number): Promise<readonly Received[] | undefined> {
    const pulls = await Promise.all(this.#queueProgress.map((progress) => this.#pull(progress, messagesMax)))
    const messages = pulls.flatMap((pulled) => pulled ?? [])
    return messages.length === 0 && pulls.includes(undefined) ? undefined : messages
  }

  /** Commits nothing past a message that could not be sent back. */
  async settle(_processed: readonly Received[], failed: readonly Received[]): Promise<boolean> {
    if (this.#isBroadcasting) return true
    const sentBack = await Promise.all(failed.map((message) => this.#sendBack(message)))
    if (sentBack.every(Boolean)) {
      return (await Promise.all(this.#queueProgress.map((progress) => this.#commit(progress)))).every(Boolean)
    }
    this.#forgetOffsets()
    return false
  }

  async close(): Promise<void> {
    const request = { group: this.#plan.name, clientId: this.#clientId }
    await this.#cluster.retryOnLeader(async ({ broker: { classic } }) => {
      await classic.unlock({ ...request, queues: this.#queueProgress.map(({ queue }) => queue) })
      await classic.unregister(request.group, request.clientId)
    })
  }

  #forgetOffsets(): void {
    if (!this.#isBroadcasting) for (const progress of this.#queueProgress) progress.next = undefined
  }

  /** Returns `undefined` if the pull failed or was redirected to another offset. */
  async #pull(progress: QueueProgress, messagesMax: number): Promise<Received[] | undefined> {
    const { name: group, topic, deadLettersOf } = this.#plan
    const offset = progress.next ?? (await this.#fetchOffset(progress))
    if (offset === undefined) return undefined
    const detached = this.#isBroadcasting && { isDetached: true, connection: this.#clientId }
    const request = { ...progress.queue, group, offset, messagesMax, ...detached }
    const answer = await this.#cluster.call(({ broker, clock }) => {
      const wait = { pollUntilMono: clock.mono() + POLL_MS, signal: new Aborter() }
      return broker.classic.pull({ ...request, ...wait, filter: filterOf(this.#plan) })
    })
    progress.next = answer?.value.nextOffset ?? offset
    if (answer?.value.status !== 'read') return undefined
    const isCopy = progress.queue.topic !== topic || deadLettersOf !== undefined
    return answer.value.messages.map((message) => {
      const received = { key: keyOf(message.stored), offset: isCopy ? undefined : message.offset }
      this.#tokens.set(received, message.token)
      return received
    })
  }

  async #fetchOffset(progress: QueueProgress): Promise<number | undefined> {
    const answer = await this.#cluster.call(async ({ broker }) => {
      const stored = await broker.classic.getOffset(this.#plan.name, progress.queue)
      return { stored, start: stored ?? (await broker.queueReads.queryOffset(progress.queue, 'beginning')) }
    })
    progress.committed = answer?.value.stored
    return answer?.value.start
  }

  async #sendBack(message: Received): Promise<boolean> {
    const { name: group, invisibleMs } = this.#plan
    const requestKey = this.#cluster.newRequestKey()
    const delay = { delayLevel: 1, delayLevelsMs: [invisibleMs], maxReconsumeTimes: undefined }
    const request = { requestKey, group, token: this.#tokens.get(message) ?? -1n, ...delay }
    return (await this.#cluster.call(({ broker }) => broker.classic.sendBack(request))) !== undefined
  }

  async #commit(progress: QueueProgress): Promise<boolean> {
    const { queue, next: offset, committed } = progress
    if (offset === undefined || offset === committed) return true
    const request = { ...queue, requestKey: this.#cluster.newRequestKey(), group: this.#plan.name, offset }
    const answer = await this.#cluster.call(({ broker }) => broker.classic.commitOffset(request))
    progress.committed = answer && offset
    return answer !== undefined
  }
}
