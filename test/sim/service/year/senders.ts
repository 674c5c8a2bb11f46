/** The senders of the year ring. Each send is repeated until its outcome is known. */
import { assert } from '../../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../../src/base/attributes/topic.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { textMessage, verdictOf } from '../../../support/clients/amqp-client.ts'
import { plainMessage } from '../conditions/new-messages.ts'
import { type NewMessage, type Protocol, sendTo } from '../clients/messages.ts'
import type { Group } from './group.ts'
import { visitAmqp } from './jms-reader.ts'
import type { TopicOracle } from './oracle.ts'

export const SENDS_ARE_ACCEPTED = 'a topic within its share accepts sends'
/**
 * A send that fills disks and quotas. It is no classic batch, because retention moves a staged batch that is less than a second
 * older than the floor, and these sends fill many segments in a second.
 */
export const BULK = { count: 4, bodyBytes: 16_000, protocol: 'grpc' } as const
export const BULK_BYTES = BULK.count * BULK.bodyBytes
const KEYS_PER_MESSAGE = 30

export type Outcome = 'accepted' | 'LIMIT_REACHED' | 'DISK_FULL'

export interface SendOptions extends Partial<Omit<NewMessage, 'keys'>> {
  readonly count?: number
  readonly queueId?: number
  readonly protocol?: Protocol
  readonly hasKeys?: boolean
}

export class Senders {
  readonly #group: Group
  readonly #prng: Prng
  #refusal = ''

  constructor(group: Group, prng: Prng) {
    this.#group = group
    this.#prng = prng
  }

  async send(topic: TopicOracle, options: SendOptions = {}): Promise<void> {
    const outcome = await this.trySend(topic, options)
    assert(outcome === 'accepted', SENDS_ARE_ACCEPTED, { topic: topic.name, refusal: this.#refusal })
  }

  async sendToAllQueues(topic: TopicOracle, options: SendOptions = {}): Promise<void> {
    for (let queueId = 0; queueId < topic.queueCount; queueId++)
      await this.send(topic, { ...options, queueId })
  }

  async trySend(
    topic: TopicOracle,
    { count = 1, queueId, hasKeys, protocol = 'classic', ...fields }: SendOptions,
  ): Promise<Outcome> {
    const [group, { cluster }] = [this.#group, this.#group]
    const messages = Array.from({ length: count }, () => {
      const key = cluster.accounts.newKey()
      const keys =
        hasKeys === true ? Array.from({ length: KEYS_PER_MESSAGE }, (_, at) => key + at) : undefined
      return { ...plainMessage(key), ...fields, keys }
    })
    const send = {
      protocol: (fields.messageType ?? TOPIC_TYPES.NORMAL) === TOPIC_TYPES.NORMAL ? protocol : 'grpc',
      topic: topic.name,
      queueId: queueId ?? this.#prng.below(topic.queueCount),
      requestKey: cluster.newRequestKey(),
      messages,
    } as const
    const sentMs = group.wallMs
    const outcome = await group.call(`send to ${topic.name}`, ({ broker }) =>
      sendTo(broker, send).then(
        (): Outcome => 'accepted',
        (error: unknown) => this.#outcomeOf(error),
      ),
    )
    const expiresMs = sentMs + (fields.timeToLiveMs ?? Infinity)
    if (outcome === 'accepted') for (const { key } of messages) topic.sent({ key, sentMs, expiresMs })
    return outcome
  }

  sendJms(queue: TopicOracle, count: number): Promise<void> {
    const group = this.#group
    return visitAmqp(group, this.#prng, 'close', async (session) => {
      const link = await session.sender(queue.name)
      for (let sent = 0; sent < count; sent++) {
        const key = group.cluster.accounts.newKey()
        const refusal = verdictOf(await link.send(textMessage(`<${key}>`, { messageId: key })))
        assert(refusal === 'accepted', SENDS_ARE_ACCEPTED, { topic: queue.name, refusal })
        queue.sent({ key, sentMs: group.wallMs, expiresMs: Infinity })
      }
    })
  }

  #outcomeOf(error: unknown): Outcome {
    if (!(error instanceof BrokerError) || (error.code !== 'LIMIT_REACHED' && error.code !== 'DISK_FULL'))
      throw error
    this.#refusal = error.message
    return error.code
  }
}
