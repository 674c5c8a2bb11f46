/** The producers. Each send is repeated until its outcome is known. */
import { assert } from '../../../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../../../src/base/attributes/topic.ts'
import { ownerOf } from '../../../../../src/base/cluster/placement.ts'
import { BrokerError } from '../../../../../src/base/errors.ts'
import { type NewMessage, type Protocol, sendTo } from '../../clients/messages.ts'
import { plainMessage } from '../../conditions/new-messages.ts'
import type { Group } from '../../member/broker-group.ts'
import { nameOf } from '../brokers.ts'
import type { Scene, Topic } from '../scene.ts'
import { sendJms } from './jms.ts'
import { LANES } from './protocols.ts'

const KEYS_PER_MESSAGE = 30

export type Outcome = 'accepted' | 'LIMIT_REACHED' | 'DISK_FULL'

export interface SendOptions
  extends Partial<Pick<NewMessage, 'bodyBytes' | 'lane' | 'value' | 'timeToLiveMs'>> {
  readonly count?: number
  readonly queueId?: number
  readonly protocol?: Protocol
  readonly hasKeys?: boolean
  /** Otherwise a full disk fails the run. */
  readonly mayFillDisk?: boolean
}

export class Senders {
  readonly #scene: Scene

  constructor(scene: Scene) {
    this.#scene = scene
  }

  /** Sends to every running broker group of a topic. In an ordered topic, each message group gets messages. */
  async fill(topic: Topic): Promise<void> {
    const scene = this.#scene
    // A broker group that has joined no cluster reports no placement.
    const placement = topic.placement.length > 0 ? topic.placement : topic.model.holders
    for (const at of scene.holdersOf(topic)) {
      if (!isOrdered(topic)) {
        if (at !== scene.brokers.draining) await this.send(topic, at, { count: 4 })
        continue
      }
      for (const lane of LANES.filter((one) => ownerOf(one, placement) === nameOf(at)))
        await this.send(topic, at, { count: 2, lane })
    }
  }

  async send(topic: Topic, at: Group, options: SendOptions = {}): Promise<Outcome> {
    const scene = this.#scene
    const { count = 1, lane = '', bodyBytes = 10, timeToLiveMs } = options
    const place = { topic: topic.name, brokerGroup: nameOf(at) }
    const keys = Array.from({ length: count }, () => scene.nextKey())
    const sentMs = scene.wallMs
    const refusal = await (topic.isJms
      ? sendJms(at, scene.prng, topic, keys)
      : this.#store(topic, at, keys, options))
    if (refusal?.code === 'DISK_FULL') {
      assert(options.mayFillDisk === true, 'a disk with room accepts sends', {
        ...place,
        reason: refusal.message,
      })
      return 'DISK_FULL'
    }
    if (refusal !== undefined) {
      scene.record({ type: 'refused', ...place, reason: refusal.message })
      return 'LIMIT_REACHED'
    }
    scene.record({ type: 'sent', ...place, keys, lane, bodyBytes, hasTimeToLive: timeToLiveMs !== undefined })
    scene.calendar.add(
      topic,
      keys.map((key) => ({ key, brokerGroup: place.brokerGroup, sentMs, timeToLiveMs })),
    )
    return 'accepted'
  }

  #store(
    topic: Topic,
    at: Group,
    keys: readonly string[],
    options: SendOptions,
  ): Promise<BrokerError | undefined> {
    const { name, messageType, queueCount } = topic
    const { queueId = this.#scene.prng.below(queueCount), protocol = 'classic', hasKeys, ...fields } = options
    const messages = keys.map((key) => ({
      ...plainMessage(key),
      ...fields,
      messageType,
      keys: hasKeys === true ? Array.from({ length: KEYS_PER_MESSAGE }, (_, at) => key + at) : undefined,
    }))
    const send = {
      protocol: messageType === TOPIC_TYPES.NORMAL ? protocol : 'grpc',
      topic: name,
      queueId,
      requestKey: at.cluster.newRequestKey(),
      messages,
    } as const
    return at.call(`send to ${name}`, ({ broker }) => sendTo(broker, send).then(() => undefined, refusalOf))
  }
}

export function isOrdered({ messageType }: Topic): boolean {
  return messageType === TOPIC_TYPES.FIFO || messageType === TOPIC_TYPES.LITE
}

/** Rethrows the errors after which a client repeats the send. */
function refusalOf(error: unknown): BrokerError {
  if (error instanceof BrokerError && (error.code === 'LIMIT_REACHED' || error.code === 'DISK_FULL'))
    return error
  throw error
}
