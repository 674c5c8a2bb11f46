/** A harness with a topic of type LITE and a group that reads its lite topics, and short ways to use them. */
import { utf8 } from '../../../../src/base/bytes.ts'
import type { Millis } from '../../../../src/base/brand.ts'
import { hash64 } from '../../../../src/base/encoding/hash64.ts'
import type { ClaimedMessage, Receipt, Reply } from '../../../../src/broker/machine/commands.ts'
import { laneKeyOf } from '../../../../src/broker/machine/fifo/lane.ts'
import type { LiteAction, SyncLite } from '../../../../src/broker/machine/lite/lite-commands.ts'
import { Harness } from './harness.ts'
import { clientHash, requestKey, sendOf, storedMessage } from './messages.ts'

const LITE = 5
export const INVISIBLE_MS = 30_000 as Millis

/** Topic 1 is `parent`, of type LITE; group 1 is `lite` and reads it. */
export class LiteScene extends Harness {
  #messages = 0
  #requests = 5_000

  constructor() {
    super()
    this.apply([
      { type: 'createTopic', name: 'parent', messageType: LITE, queueCount: 2 },
      { type: 'contact', group: 'lite', topicId: 1, timeOffsets: [] },
    ])
  }

  open(names: readonly string[]): Reply {
    return this.one({ type: 'openLite', topicId: 1, names })
  }

  /** Sets after what time idle lite topics end; 0 takes that back. */
  expireAfter(ms: number): Reply {
    const rest = { queueCount: null, permission: null, retentionMs: null }
    return this.one({ type: 'updateTopic', name: 'parent', ...rest, liteExpirationMs: ms as Millis })
  }

  /** The queue of a lite topic. */
  queueOf(name: string): number {
    const lite = this.machine.liteTopic(1, name)
    if (lite === undefined) throw new Error(`there is no lite topic ${name}`)
    return lite.queue
  }

  /** Subscribes a client; the lite topics must be open. */
  sync(client: number, action: LiteAction, names: readonly string[], more: Partial<SyncLite> = {}): Reply {
    return this.one({
      type: 'syncLite',
      request: requestKey(this.#requests++),
      groupId: 1,
      topicId: 1,
      client: clientHash(client),
      action,
      version: 0,
      start: null,
      queues: names.map((name) => this.queueOf(name)),
      ...more,
    })
  }

  /** Sends `count` messages to a lite topic. */
  send(name: string, count: number): Reply {
    const hash = hash64(utf8(name))
    const messages = Array.from({ length: count }, () => {
      const id = this.#messages++
      return storedMessage(id, `${name} ${id}`, { messageType: LITE, hash })
    })
    return this.one(sendOf(1, messages))
  }

  /** Claims as a leader would: what waits in the lane again, or up to `max` new messages. */
  claim(client: number, name: string, max = 32, groupId = 1): readonly ClaimedMessage[] {
    const queue = this.queueOf(name)
    const { machine } = this
    const lane = machine.lane(groupId, 1, laneKeyOf(0, queue))
    const start = machine.consumer(groupId, queue)?.cursor ?? 0
    const end = lane === undefined ? Math.min(start + max, machine.queue(queue)?.nextOffset ?? 0) : start
    const messages = Array.from({ length: end - start }, (_, i) => ({
      queue,
      offset: (start + i) as never,
      orderHash: 0,
      handedOut: true,
    }))
    const reply = this.one({
      type: 'claimInOrder',
      request: requestKey(this.#requests++),
      client: clientHash(client),
      groupId,
      topicId: 1,
      invisibleMs: INVISIBLE_MS,
      autoRenew: false,
      lanes: lane === undefined ? [] : [{ key: lane.key, messages: lane.next(max) }],
      cursors: end === start ? [] : [{ queue, start: start as never, end: end as never }],
      messages,
    })
    if (reply.type !== 'claimed') throw new Error(`not claimed: ${JSON.stringify(reply)}`)
    return reply.messages
  }

  ack(messages: readonly ClaimedMessage[], groupId = 1): readonly boolean[] {
    const receipts: Receipt[] = messages.map((message) => ({ ...message, groupId }))
    const reply = this.one({ type: 'ack', request: requestKey(this.#requests++), receipts })
    if (reply.type !== 'acked') throw new Error('an ack is answered')
    return reply.valid
  }

  /** The names of the lite topics of which the group has something to get. */
  work(groupId = 1): string[] {
    return [...this.machine.liteWork(groupId, 1)]
      .map((queue) => this.machine.liteTopicOf(queue)?.name ?? '')
      .sort()
  }

  subscribed(client: number, groupId = 1): string[] | undefined {
    const queues = this.machine.liteSubscription(groupId, clientHash(client))?.queues
    return queues && [...queues].map((queue) => this.machine.liteTopicOf(queue)?.name ?? '').sort()
  }
}
