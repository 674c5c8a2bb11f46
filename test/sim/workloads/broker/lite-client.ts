/** The part of a simulated client that sends to lite topics, and reads those that it subscribes to. */
import { millis, type Millis } from '../../../../src/base/brand.ts'
import { utf8, Writer } from '../../../../src/base/bytes.ts'
import { hash64 } from '../../../../src/base/encoding/hash64.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { LitePlanner, LiteRotation } from '../../../../src/broker/lite/lite-planner.ts'
import { type BrokerMachine, MESSAGE_TYPE_LITE, plainPolicy } from '../../../../src/broker/machine/index.ts'
import type { Command, QueueNumber, Receipt, Reply } from '../../../../src/broker/machine/commands.ts'
import type { GroupView, TopicView } from '../../../../src/broker/machine/view.ts'
import { ALL_MESSAGES } from '../../../../src/broker/filter/tag-filter.ts'
import { SOME_POINTER, storedMessage } from './broker-calls.ts'

const TOPIC = 'chats'
const GROUP = 'talkers'
const NAMES = ['one', 'two', 'three', 'four']
/** Few attempts, so that dead letters happen. */
export const LITE_ATTEMPTS_MAX = 3

/** A command, and the ids of the messages if it is a send. */
interface LiteCall {
  readonly command: Command
  readonly ids: readonly number[]
}

export class LiteClient {
  readonly #number: number
  readonly #turns = new LiteRotation()
  #requests = 0
  #messages = 0
  #receipts: Receipt[] = []
  /** Ids of messages whose send was acknowledged. */
  readonly acknowledged: number[] = []

  constructor(number: number) {
    this.#number = number
  }

  /** The next call, or `null` if there is nothing to do. */
  choose(machine: BrokerMachine, now: Millis, prng: Prng): LiteCall | null {
    const topic = machine.topic(TOPIC)
    if (topic === undefined) {
      return plain({ type: 'createTopic', name: TOPIC, messageType: MESSAGE_TYPE_LITE, queueCount: 1 })
    }
    const group = machine.group(GROUP)
    if (group === undefined) {
      const policy = { ...plainPolicy(LITE_ATTEMPTS_MAX), fifo: true }
      return plain({ type: 'createGroup', name: GROUP, start: { from: 'earliest' }, ...policy })
    }
    if (!group.topics.includes(topic.id)) {
      return plain({ type: 'contact', group: GROUP, topicId: topic.id, timeOffsets: [] })
    }
    const queues = NAMES.flatMap((name) => machine.liteTopic(topic.id, name)?.queue ?? [])
    if (queues.length < NAMES.length) return plain({ type: 'openLite', topicId: topic.id, names: NAMES })
    const roll = prng.below(100)
    if (machine.liteSubscription(group.id, this.#hash) === undefined || roll < 8) {
      return plain(this.#subscribe(group, topic, queues, prng))
    }
    if (roll < 40) return this.#send(topic.id, prng)
    if (roll < 70) return plain(this.#claim(machine, group, topic, now, prng))
    if (roll < 96) return plain(this.#ack(prng))
    // Lite topics that have messages or subscribers are kept.
    return plain({ type: 'dropLite', leases: [], queues })
  }

  /** Records the reply to a call. */
  answered({ command, ids }: LiteCall, reply: Reply | undefined): void {
    if (reply?.type === 'sent') this.acknowledged.push(...ids)
    if (reply?.type !== 'claimed' || command.type !== 'claimInOrder') return
    for (const message of reply.messages) this.#receipts.push({ ...message, groupId: command.groupId })
  }

  get #hash(): Uint8Array {
    return Uint8Array.of(0, 0, 0, 0, 0, 0, 3, this.#number)
  }

  #subscribe(group: GroupView, topic: TopicView, queues: readonly QueueNumber[], prng: Prng): Command {
    return {
      type: 'syncLite',
      request: this.#request(),
      groupId: group.id,
      topicId: topic.id,
      client: this.#hash,
      action: prng.pick(['add', 'add', 'replace', 'remove', 'leave']),
      version: 0,
      start: null,
      queues: queues.filter(() => prng.chance(0.6)),
    }
  }

  #send(topicId: number, prng: Prng): LiteCall {
    const count = prng.below(4, 1)
    const hash = hash64(utf8(prng.pick(NAMES)))
    const ids = Array.from({ length: count }, () => this.#number * 1_000_000 + 900_000 + ++this.#messages)
    const messages = new Writer()
    for (const id of ids) messages.raw(storedMessage(id, MESSAGE_TYPE_LITE, 0, hash))
    return { command: { type: 'send', topicId, count, messages: messages.done().slice() }, ids }
  }

  #claim(
    machine: BrokerMachine,
    group: GroupView,
    topic: TopicView,
    now: Millis,
    prng: Prng,
  ): Command | null {
    const planner = new LitePlanner({
      view: machine,
      group,
      topic,
      now,
      pointer: (queue, offset) => machine.pointerInMemory(queue, offset) ?? SOME_POINTER,
      stored: () => undefined,
      busy: new Set(),
      liteRotation: this.#turns,
    })
    const request = { filter: ALL_MESSAGES, messagesMax: prng.below(6, 1) }
    const { lanes, cursors, messages } = planner.plan(request, this.#hash)
    if (lanes.length + cursors.length === 0) return null
    return {
      type: 'claimInOrder',
      request: this.#request(),
      client: this.#hash,
      groupId: group.id,
      topicId: topic.id,
      invisibleMs: millis(prng.pick([300, 4000, 20_000])),
      autoRenew: false,
      lanes,
      cursors,
      messages,
    }
  }

  #ack(prng: Prng): Command | null {
    if (this.#receipts.length === 0) return null
    const receipts = this.#receipts.splice(prng.chance(0.2) ? 0 : -4, prng.below(5, 1))
    return { type: 'ack', request: this.#request(), receipts }
  }

  #request(): Uint8Array {
    return new Writer(16)
      .uint32(this.#number + 0x3000_0000)
      .uint32(++this.#requests)
      .uint64(this.#number * 15_485_863)
      .done()
  }
}

function plain(command: Command | null): LiteCall | null {
  return command && { command, ids: [] }
}
