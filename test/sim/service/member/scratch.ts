/**
 * The arguments of the explorer's operations: a few shared names, so that operations interact in every combination, and
 * the handles that earlier operations returned, including stale ones.
 */
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Receipt, TimerName } from '../../../../src/broker/machine/commands.ts'
import { DEAD_LETTER_PREFIX, RETRY_PREFIX } from '../../../../src/broker/machine/catalog/topics.ts'
import type { Cluster } from './cluster.ts'
import type { Service } from './member.ts'
import { messageKey, ODD_TEXTS, wellFormed } from '../clients/messages.ts'

/** The key of the messages that no client distinguishes by their body. */
export const SCRATCH_KEY = messageKey(0)

const TOPICS = ['t0', 't1', 't2', 't3']
const GROUPS = ['g0', 'g1', 'g2']
const HANDLES_MAX = 8

/** One operation of the explorer. It may be rejected with a `BrokerError`. */
export type Operation = (service: Service, scratch: Scratch) => Promise<unknown>

/** The most recent values of one kind. */
export class Recent<T> {
  readonly #prng: Prng
  readonly #values: T[] = []

  constructor(prng: Prng) {
    this.#prng = prng
  }

  add(value: T): void {
    if (this.#values.push(value) > HANDLES_MAX) this.#values.shift()
  }

  /** Throws BAD_REQUEST while there is none, which ends the operation. */
  pick(): T {
    if (this.#values.length === 0) throw new BrokerError('BAD_REQUEST', 'no such handle was issued yet')
    return this.#prng.pick(this.#values)
  }
}

export class Scratch {
  readonly cluster: Cluster
  readonly prng: Prng
  readonly deliveries: Recent<{ group: string; topic: string; clientId: string; receipt: Receipt }>
  readonly pulled: Recent<{ group: string; token: bigint; stored: Uint8Array }>
  readonly timers: Recent<{ topic: string; topicId: number; timer: TimerName }>
  readonly transactions: Recent<{ topic: string; id: string }>
  readonly #clientIds: readonly string[]
  #serial = 0

  constructor(cluster: Cluster, prng: Prng) {
    this.cluster = cluster
    this.prng = prng
    this.deliveries = new Recent(prng)
    this.pulled = new Recent(prng)
    this.timers = new Recent(prng)
    this.transactions = new Recent(prng)
    this.#clientIds = [wellFormed(this.text()), wellFormed(this.text()), this.text()]
  }

  /** A strictly increasing number. */
  serial(): number {
    return ++this.#serial
  }

  key(): Uint8Array {
    return this.cluster.newRequestKey()
  }

  text(): string {
    return this.prng.pick(ODD_TEXTS)
  }

  clientId(): string {
    return this.prng.pick(this.#clientIds)
  }

  /** A group name; occasionally one that is used so rarely that it is reclaimed. */
  group(): string {
    return this.prng.chance(0.97) ? this.prng.pick(GROUPS) : 'rare'
  }

  /** With `classicGroups`, gRPC consumers use only one group. Otherwise they rarely leave a group free for classic consumers. */
  grpcGroup(): string {
    return this.cluster.settings.faults.has('classicGroups') ? 'g0' : this.group()
  }

  /** A topic name; occasionally a group's dead-letter or retry topic. */
  topic(): string {
    const { prng } = this
    if (prng.chance(0.85)) return prng.pick(TOPICS)
    return prng.pick([DEAD_LETTER_PREFIX, RETRY_PREFIX]) + this.group()
  }

  /** As `topic`, but occasionally a retry topic of gRPC consumers, which only administrators can address. */
  anyTopic(): string {
    const { prng } = this
    return prng.chance(0.97) ? this.topic() : `${RETRY_PREFIX}${this.group()}+${prng.pick(TOPICS)}`
  }

  queue(): { readonly topic: string; readonly queueId: number } {
    return { topic: this.topic(), queueId: this.prng.pick([0, 0, 0, 1]) }
  }

  liteTopic(): string {
    return this.prng.pick(['a', 'b', 'c'])
  }
}
