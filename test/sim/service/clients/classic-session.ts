/**
 * A classic consumer that behaves like the Java push consumer: it pulls each queue and the group's retry queue, sends
 * failed messages back and then commits. A broadcasting consumer stores its offsets locally. A group that switches
 * protocols pops its topic in every other session, and then pulls only its retry queue.
 */
import type { Prng } from '../../../../src/base/prng.ts'
import { Aborter } from '../../../../src/base/signal.ts'
import type { ClassicMember } from '../../../../src/broker/classic/classic-operations.ts'
import { RETRY_PREFIX } from '../../../../src/broker/machine/catalog/topics.ts'
import type { Receipt } from '../../../../src/broker/machine/commands.ts'
import { attemptOf } from '../../../../src/broker/machine/consume/claims/delivery-number.ts'
import { type GroupPlan, TOPICS } from './catalog.ts'
import type { Cluster } from '../member/cluster.ts'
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
  readonly #allProgress: readonly QueueProgress[]
  readonly #receipts = new WeakMap<Received, Receipt>()
  readonly #tokens = new WeakMap<Received, bigint>()
  #pops = false

  constructor(plan: GroupPlan, cluster: Cluster, prng: Prng) {
    const { name, topic } = plan
    this.#plan = plan
    this.#cluster = cluster
    this.#clientId = `${wellFormed(prng.pick(ODD_TEXTS))}@${name}`
    this.#isBroadcasting = plan.protocol === 'broadcasting'
    const length = TOPICS.find((one) => one.name === topic)?.queueCount ?? 1
    const queues = Array.from({ length }, (_, queueId) => ({ topic, queueId }))
    if (!this.#isBroadcasting) queues.push({ topic: RETRY_PREFIX + name, queueId: 0 })
    this.#allProgress = queues.map((queue) => ({ queue }))
  }

  get #queueProgress(): readonly QueueProgress[] {
    return this.#pops ? this.#allProgress.slice(-1) : this.#allProgress
  }

  /** Sends a heartbeat and acquires the locks. Consumption resumes at the stored offsets, as after a restart. */
  async open(): Promise<boolean> {
    const { name: group, topic, filter, fifo } = this.#plan
    const clientId = this.#clientId
    const expressionType = filter === 'sql' ? 'SQL92' : 'TAG'
    const subscription = { topic, expressionType, expression: expressionOf(this.#plan), version: 1 }
    const isSwitching = this.#plan.protocol === 'switching'
    this.#pops = isSwitching && !this.#pops
    const queues = this.#queueProgress.map(({ queue }) => queue)
    this.#forgetOffsets()
    const answer = await this.#cluster.call(async ({ broker: { classic } }) => {
      await classic.register(group, classicMember(clientId, this.#isBroadcasting), [subscription])
      if (isSwitching)
        await classic.setMode({ group, topic, mode: this.#pops ? 'POP' : 'PULL', shareCount: 0 })
      return fifo !== true || (await classic.lock({ group, clientId, queues })).length === queues.length
    })
    return answer?.value === true
  }

  async receive(messagesMax: number): Promise<readonly Received[] | undefined> {
    const pulls = await Promise.all([
      ...this.#queueProgress.map((progress) => this.#pull(progress, messagesMax)),
      this.#pops ? this.#pop(messagesMax) : [],
    ])
    const messages = pulls.flatMap((pulled) => pulled ?? [])
    return messages.length === 0 && pulls.includes(undefined) ? undefined : messages
  }

  /** Commits nothing past a message that could not be sent back. */
  async settle(processed: readonly Received[], failed: readonly Received[]): Promise<boolean> {
    if (this.#isBroadcasting) return true
    const pulled = failed.filter((message) => this.#tokens.has(message))
    const settled = await Promise.all([
      this.#ack(processed),
      ...pulled.map((message) => this.#sendBack(message)),
    ])
    if (settled.every(Boolean)) {
      return (await Promise.all(this.#queueProgress.map((progress) => this.#commit(progress)))).every(Boolean)
    }
    this.#forgetOffsets()
    return false
  }

  async close(): Promise<void> {
    const request = { group: this.#plan.name, clientId: this.#clientId }
    await this.#cluster.retryOnLeader(async ({ broker: { classic } }) => {
      await classic.unlock({ ...request, queues: this.#allProgress.map(({ queue }) => queue) })
      await classic.unregister(request.group, request.clientId)
    })
  }

  #forgetOffsets(): void {
    if (!this.#isBroadcasting) for (const progress of this.#queueProgress) progress.next = undefined
  }

  async #pop(messagesMax: number): Promise<Received[] | undefined> {
    const { name: group, topic, invisibleMs } = this.#plan
    const request = { group, topic, messagesMax, invisibleMs, startsAtOldest: true, needsOrder: false }
    const answer = await this.#cluster.call(({ broker, clock }) => {
      const call = { requestKey: this.#cluster.newRequestKey(), pollUntilMono: clock.mono() + POLL_MS }
      return broker.classic.pop({ ...request, ...call, signal: new Aborter(), filter: filterOf(this.#plan) })
    })
    return answer?.value.map(({ stored, receipt }) => {
      const received = { key: keyOf(stored), offset: undefined, attempt: attemptOf(receipt.attempt) }
      this.#receipts.set(received, receipt)
      return received
    })
  }

  async #ack(processed: readonly Received[]): Promise<boolean> {
    const receipts = processed.flatMap((message) => this.#receipts.get(message) ?? [])
    if (receipts.length === 0) return true
    const request = { requestKey: this.#cluster.newRequestKey(), clientId: '', receipts }
    const answer = await this.#cluster.call(({ broker }) => broker.operations.ack(request))
    return answer?.value.every(Boolean) === true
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
