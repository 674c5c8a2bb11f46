/**
 * The semantics of receiving in the plainest words: lists that are walked, no index, no window but the time.
 * What the machine answers must be what this answers.
 */
import {
  DEDUPE_MS,
  INVISIBLE_MS_MAX,
  RENEW_TOTAL_MS_MAX,
  REQUEST_WINDOW_MS,
} from '../../../../src/base/limits.ts'
import type {
  Claim,
  ClaimPart,
  Command,
  Delivery,
  Receipt,
  TimerName,
} from '../../../../src/broker/machine/commands.ts'
import { readStoredHeader } from '../../../../src/broker/machine/queue/stored-message.ts'
import { ModelCatalog } from './model-catalog.ts'
import { applyConsume, type ConsumeModel } from './model-consume.ts'
import {
  claimed,
  isSince,
  type Held,
  type ModelGroup,
  type ModelQueue,
  numberOf,
  refusal,
  text,
} from './model-parts.ts'
import { ModelTimers } from './model-timers.ts'

export class Model extends ModelCatalog implements ConsumeModel {
  readonly timers = new ModelTimers()
  #stored: {
    key: string
    queueId: number
    offset: number
    at: number
    timer?: TimerName
    transaction?: number
  }[] = []
  #answered: { key: string; reply: unknown; at: number }[] = []

  /** `position` is where the command's body stands in the log. */
  apply(stamp: number, command: Command, position: number): unknown {
    this.now = Math.max(this.now, stamp)
    switch (command.type) {
      case 'createTopic':
        return this.createTopic(command.name, command.queueCount, command.messageType)
      case 'deleteTopic':
        return this.deleteTopic(command.name)
      case 'createGroup':
        return this.createGroup(command)
      case 'deleteGroup':
        return this.deleteGroup(command.name)
      case 'leaveTopic':
        return this.leaveTopic(command.group, command.topic)
      case 'contact':
        return this.contact(command)
      case 'send':
        return this.#send(command.topicId, command.messages, position + 8)
      case 'claim':
        return this.#claim(command)
      case 'ack': {
        const requests = [{ request: command.request, start: 0 }, ...(command.merged ?? [])]
        const valid = requests.flatMap(({ request, start }, i) => {
          const own = command.receipts.slice(start, requests[i + 1]?.start)
          const reply = this.once(request, 'ack', () => ({
            type: 'acked',
            valid: own.map((receipt) => (command.acceptsLate ? this.#ackLate(receipt) : this.#ack(receipt))),
          })) as { valid: boolean[] }
          return command.merged === undefined ? reply.valid : own.map((_, at) => reply.valid[at] ?? false)
        })
        return { type: 'acked', valid }
      }
      case 'changeInvisible':
        return this.once(command.request, 'change', () =>
          this.#change(command.receipt, command.invisibleMs, command.acceptsLate),
        )
      case 'release':
        for (const delivery of command.deliveries) {
          const held = this.find(delivery)
          if (held === undefined || numberOf(held) !== delivery.attempt || held.request === null) continue
          if (delivery.deadline !== undefined && delivery.deadline !== held.visibleAt) continue
          held.attempt--
          this.#free(held)
        }
        return { type: 'done' }
      case 'releaseClient': {
        const client = text(command.client)
        for (const held of this.held)
          if (held.client === client && held.visibleAt > this.now) this.#free(held)
        return { type: 'done' }
      }
      case 'renew':
        for (const delivery of command.deliveries) this.#renew(delivery, command.invisibleMs)
        return { type: 'done' }
      case 'deadLetter':
        return this.#deadLetter(command.groupId, command.queue, command.items)
      case 'redriveSelected':
      case 'passFloor':
      case 'compact':
      case 'releaseKept':
      case 'subscribe':
      case 'noteUse':
      case 'noteReads':
      case 'mergeSubscription':
      case 'recordDeletions':
      case 'setPeerTopics':
      case 'endStranded':
      case 'purge':
      case 'purgeTimers':
      case 'moveTransactions':
      case 'reclaimGroups':
      case 'noteRepeats':
      case 'setLeases':
      case 'setNameValue':
      case 'setForks':
      case 'resend':
      case 'noteRecalls':
      case 'changeSettings':
      case 'setGrace':
      case 'activate':
      case 'advance':
        return { type: 'done' }
      case 'fire':
        return this.timers.fire(
          command.timers,
          this.now,
          (topicId) => [...this.topics.values()].some(({ id }) => id === topicId),
          (topicId) => this.#takePlace(topicId),
        )
      case 'recall':
        return this.once(command.request, 'recall', () => this.timers.recall(command.timer, this.now), isDone)
      case 'moveTimers':
        return this.timers.move(command.items, position)
      case 'updateOffset':
      case 'forwardDead':
      case 'resetOffsets':
      case 'claimRepeat':
      case 'redrive':
        return applyConsume(this, command)
      case 'endTransaction':
        return this.transactions.end(command, this.now, (topicId) => this.#place(topicId))
      case 'checkTransactions':
        return this.transactions.check(command.items, this.now)
      case 'updateTopic':
      case 'updateGroup':
      case 'claimInOrder':
      case 'floor':
      case 'trim':
      case 'moveUp':
      case 'mergeMoved':
      case 'dropPages':
      case 'openLite':
      case 'syncLite':
      case 'dropLite':
      case 'expire':
      case 'startForward':
      case 'forward':
      case 'stopForward':
      case 'bulkStep':
      case 'createUser':
      case 'updateUser':
      case 'deleteUser':
      case 'setPolicy':
      case 'deletePolicy':
      case 'setBrokerGroup':
      case 'updateBrokerGroup':
      case 'forgetBrokerGroup':
      case 'setPlacement':
      case 'sendToQueue':
      case 'stageMessages':
      case 'appendStaged':
      case 'mqttBatch':
      case 'mqttMaintain':
      case 'amqpBatch':
      case 'amqpMaintain':
      case 'joinGroup':
      case 'leaveGroup':
      case 'setLocks':
      case 'setProtocol':
      case 'setConsumeMode':
      case 'setPopped':
      case 'setQueueMapping':
      case 'commitOffset':
      case 'requeue':
      case 'deferChecks':
      default:
        throw new Error(`${command.type} is not modelled here`)
    }
  }

  #send(topicId: number, messages: Uint8Array, position: number): unknown {
    const topic = [...this.topics.values()].find(({ id }) => id === topicId)
    if (topic === undefined) return refusal('TOPIC_NOT_FOUND')
    const sent = []
    for (let at = 0; at < messages.byteLength;) {
      const header = readStoredHeader(messages, at)
      if (header === undefined) throw new Error('a message is whole')
      const { identityA, identityB, bodyLength, bodyCrc, headerBytes, rawLength, value } = header
      const key = [topicId, identityA, identityB, bodyLength, bodyCrc].join()
      const known = this.#stored.find((one) => one.key === key && one.at + DEDUPE_MS > this.now)
      if (known?.transaction !== undefined) {
        sent.push({ queueId: 0, offset: 0, repeated: true, transaction: known.transaction })
      } else if (known === undefined && topic.type !== 1 && header.messageType === 4) {
        const transaction = position + at
        this.transactions.add(transaction, topicId, this.now, value)
        this.#stored.push({ key, queueId: 0, offset: 0, transaction, at: this.now })
        sent.push({ queueId: 0, offset: 0, repeated: false, transaction })
      } else if (known === undefined) {
        const dueMs = header.messageType === 3 ? header.value : 0
        if (dueMs > this.now) {
          const timer = this.timers.add(topicId, dueMs, position + at)
          this.#stored.push({ key, queueId: 0, offset: 0, at: this.now, timer })
          sent.push({ queueId: 0, offset: 0, repeated: false, timer })
          at += headerBytes + rawLength
          continue
        }
        const last = topic.queues.length - 1
        const queueId = header.messageType === 6 ? Math.min(value, last) : topic.turn++ % topic.queues.length
        const offset = (topic.queues[queueId] as ModelQueue).end++
        this.#stored.push({ key, queueId, offset, at: this.now })
        sent.push({ queueId, offset, repeated: false, timer: undefined })
      } else {
        const { queueId, offset, timer } = known
        sent.push({ queueId, offset, repeated: true, timer })
      }
      at += headerBytes + rawLength
    }
    return { type: 'sent', messages: sent }
  }

  /** The next place in a topic. */
  #place(topicId: number): { readonly queueId: number; readonly offset: number } {
    const place = this.#takePlace(topicId)
    if (place === undefined) throw new Error('an open transaction has a topic')
    return place
  }

  #takePlace(topicId: number): { readonly queueId: number; readonly offset: number } | undefined {
    const topic = [...this.topics.values()].find(({ id }) => id === topicId)
    if (topic === undefined) return undefined
    const queueId = topic.turn++ % topic.queues.length
    return { queueId, offset: (topic.queues[queueId] as ModelQueue).end++ }
  }

  once(
    request: Uint8Array,
    kind: string,
    make: () => unknown,
    isRetained: (reply: unknown) => boolean = isAnswer,
  ): unknown {
    const key = kind + text(request)
    const before = this.#answered.find((one) => one.key === key && one.at + REQUEST_WINDOW_MS > this.now)
    if (before !== undefined) return before.reply
    const reply = make()
    if (isRetained(reply)) this.#answered.push({ key, reply, at: this.now })
    return reply
  }

  #claim(command: Claim): unknown {
    const group = [...this.groups.values()].find(({ id }) => id === command.groupId)
    if (group === undefined) return refusal('GROUP_NOT_FOUND')
    const request = text(command.request)
    let isNew = false
    const messages: Held[] = []
    this.once(command.request, 'claim', () => {
      isNew = true
      for (const part of command.parts) this.#claimPart(group, part, command, messages)
    })
    if (isNew) return { type: 'claimed', messages: messages.map(claimed) }
    return { type: 'claimed', messages: this.heldUnder(request).map(claimed) }
  }

  #claimPart(group: ModelGroup, part: ClaimPart, command: Claim, into: Held[]): void {
    const { queue, start, end, offsets, again } = part
    const cursor = group.cursors.get(queue)
    const all = [...this.topics.values()].flatMap(({ queues }) => queues)
    const last = all.find(({ number }) => number === queue)?.end ?? -1
    const old = again.map((offset) => this.find({ groupId: group.id, queue, offset }))
    const oldHolds = old.every((one) => one && one.visibleAt <= this.now && one.attempt < group.attemptsMax)
    if (cursor !== start || end > last || !oldHolds || new Set(old).size !== old.length) return
    group.cursors.set(queue, end)
    const fresh = offsets.map((offset) => {
      const resets = group.resets.get(queue) ?? 0
      const place = { groupId: group.id, queue, offset, attempt: 0, visibleAt: 0, since: 0, resets }
      return { ...place, autoRenew: false, request: null, client: null } as Held
    })
    this.held.push(...fresh)
    for (const held of [...old, ...fresh]) {
      if (held === undefined) continue
      held.attempt++
      held.since = this.now
      held.visibleAt = this.now + command.invisibleMs
      held.autoRenew = command.autoRenew
      held.request = text(command.request)
      held.client = text(command.client)
      into.push({ ...held })
    }
  }

  find({ groupId, queue, offset }: Omit<Delivery, 'attempt'>): Held | undefined {
    return this.held.find((one) => one.groupId === groupId && one.queue === queue && one.offset === offset)
  }

  #ack(receipt: Receipt): boolean {
    const held = this.find(receipt)
    const group = [...this.groups.values()].find(({ id }) => id === receipt.groupId)
    const cursor = group?.cursors.get(receipt.queue) ?? 0
    const isOfNow = isSince(receipt, group?.resets.get(receipt.queue))
    if (held === undefined) return receipt.offset < cursor && receipt.deadline > this.now && isOfNow
    if (numberOf(held) !== receipt.attempt || held.visibleAt <= this.now) return false
    this.held.splice(this.held.indexOf(held), 1)
    return true
  }

  /** Succeeds if the message was not handed out again, released or ended, and then again when it is repeated. */
  #ackLate(receipt: Receipt): boolean {
    const { groupId, queue, offset, attempt, deadline } = receipt
    const key = ['late', groupId, queue, offset, attempt].join()
    const isRepeat = this.#answered.some((one) => one.key === key && one.at + REQUEST_WINDOW_MS > this.now)
    const held = this.find(receipt)
    const isLatest = held !== undefined && isLatestOf(held, receipt)
    if (isLatest) this.held.splice(this.held.indexOf(held), 1)
    const valid = isLatest || this.#ack(receipt)
    if (valid && !isRepeat && deadline <= this.now) this.#answered.push({ key, reply: true, at: this.now })
    return valid || isRepeat
  }

  #change(receipt: Receipt, invisibleMs: number, acceptsLate = false): unknown {
    if (invisibleMs > INVISIBLE_MS_MAX) return refusal('BAD_REQUEST')
    const held = this.find(receipt)
    const valid = held !== undefined && (acceptsLate ? isLatestOf(held, receipt) : this.holds(held, receipt))
    if (!valid) return { type: 'changed', valid: false, deadline: 0 }
    held.visibleAt = this.now + invisibleMs
    held.autoRenew = false
    const group = [...this.groups.values()].find(({ id }) => id === held.groupId)
    if (acceptsLate && invisibleMs === 0 && held.attempt >= (group?.attemptsMax ?? 0)) this.#free(held)
    return { type: 'changed', valid: true, deadline: held.visibleAt }
  }

  holds(held: Held, delivery: Delivery): boolean {
    return numberOf(held) === delivery.attempt && held.visibleAt > this.now
  }

  #free(held: Held): void {
    Object.assign(held, { visibleAt: this.now, autoRenew: false, request: null, client: null })
  }

  #renew(delivery: Delivery, invisibleMs: number): void {
    const held = this.find(delivery)
    if (held === undefined || !this.holds(held, delivery) || !held.autoRenew) return
    const end = Math.min(this.now + invisibleMs, held.since + RENEW_TOTAL_MS_MAX)
    held.visibleAt = Math.max(held.visibleAt, end)
  }

  heldUnder(request: string): Held[] {
    const still = this.held.filter((held) => held.request === request && held.visibleAt > this.now)
    return still.sort((one, other) => one.queue - other.queue || one.offset - other.offset)
  }

  #deadLetter(groupId: number, queue: number, items: readonly { offset: number }[]): unknown {
    const group = [...this.groups.values()].find(({ id }) => id === groupId)
    if (group === undefined) return refusal('GROUP_NOT_FOUND')
    for (const { offset } of items) {
      const held = this.find({ groupId, queue, offset: offset as never })
      if (!held || held.visibleAt > this.now || held.attempt < group.attemptsMax) continue
      this.moveToDeadLetters(group, held)
    }
    return { type: 'done' }
  }

  moveToDeadLetters(group: ModelGroup, held: Held): void {
    this.held.splice(this.held.indexOf(held), 1)
    const name = `%DLQ%${group.name}`
    if (!this.topics.has(name)) this.createTopic(name, 1)
    const topic = this.topics.get(name)
    if (topic !== undefined) (topic.queues[topic.turn++ % topic.queues.length] as ModelQueue).end++
  }
}

function isLatestOf(held: Held, delivery: Delivery): boolean {
  return numberOf(held) === delivery.attempt && held.request !== null
}

function isDone(reply: unknown): boolean {
  return (reply as { readonly type: string }).type === 'done'
}

/** A refusal changes nothing and is not remembered. */
function isAnswer(reply: unknown): boolean {
  return (reply as { readonly type?: string } | undefined)?.type !== 'refused'
}
