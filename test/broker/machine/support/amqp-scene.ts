/** A machine at the level of AMQP with the topics `q` and `t`, and short ways to send the operations of members. */
import { expect } from 'vitest'
import { queueOffset } from '../../../../src/base/brand.ts'
import type { AmqpView } from '../../../../src/broker/machine/amqp/amqp-state.ts'
import type {
  GrantPart,
  Operation,
  Receipt,
  Result,
  Settlement,
  Source,
  Step,
  StoredTransfer,
} from '../../../../src/broker/machine/amqp/operations.ts'
import type { Position } from '../../../../src/broker/machine/amqp/positions.ts'
import { TOPIC_TYPE_MIXED } from '../../../../src/broker/machine/catalog/topics.ts'
import { AMQP_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { STORED_HEADER_BYTES } from '../../../../src/broker/machine/queue/stored-message.ts'
import type { WindowSizes } from '../../../../src/broker/machine/state.ts'
import { Harness } from './harness.ts'
import { storedMessage } from './messages.ts'
import { found } from './mqtt-scene.ts'

export const [Q, T] = [1, 2]

export function sourceOf(address: string, changes: Partial<Source> = {}): Source {
  return {
    address,
    mode: 'queue',
    subscription: undefined,
    isShared: false,
    selector: '',
    noLocal: false,
    ...changes,
  }
}

export const DURABLE = { name: 's', isGlobal: false, isDurable: true }

/** The durable subscription `s` of topic `t`. */
export function subscriptionOf(changes: Partial<Source> = {}): Source {
  return sourceOf('t', { mode: 'subscription', subscription: DURABLE, ...changes })
}

export function transferOf(body: string, changes: Partial<StoredTransfer> = {}): StoredTransfer {
  return { topicId: Q, temporary: 0, queueId: 0, stored: storedMessage(1, body), ...changes }
}

export function partOf({ queue, cursor }: Position, changes: Partial<GrantPart> = {}): GrantPart {
  return { queue, start: cursor, end: cursor, again: [], offsets: [], passed: [], expired: [], ...changes }
}

export function settlementsOf(receipts: readonly Receipt[], outcome: Settlement['outcome']): Settlement[] {
  return receipts.map((receipt) => ({ ...receipt, outcome }))
}

export class AmqpScene extends Harness {
  /** The last sequence number of each member. */
  readonly #sequences = new Map<string, number>()

  constructor(sizes?: WindowSizes) {
    super(sizes)
    this.apply([
      { type: 'activate', level: AMQP_LEVEL },
      { type: 'createTopic', name: 'q', messageType: TOPIC_TYPE_MIXED, queueCount: 1 },
      { type: 'createTopic', name: 't', messageType: TOPIC_TYPE_MIXED, queueCount: 2 },
    ])
  }

  get amqp(): AmqpView {
    return this.machine.amqp
  }

  /** Applies the next batch of a member, after its first if that is still missing. */
  batch(operations: readonly Operation[], member = 'a'): readonly Result[] {
    const head = { type: 'amqpBatch', member, incarnation: 1 } as const
    if (!this.#sequences.has(member)) this.one({ ...head, sequence: 0, operations: [] })
    const sequence = (this.#sequences.get(member) ?? 0) + 1
    this.#sequences.set(member, sequence)
    const reply = this.one({ ...head, sequence, operations })
    if (reply.type !== 'amqpResults') throw new Error(`a batch got ${reply.type}`)
    return reply.results
  }

  /** Applies one operation, and returns the type of its result or its refusal. */
  outcome(operation: Operation, member?: string): string | undefined {
    const [result] = this.batch([operation], member)
    return result?.type === 'refused' ? result.refusal : result?.type
  }

  /** Applies one operation, which must have a result of this type. */
  result<Type extends Result['type']>(
    type: Type,
    operation: Operation,
    member?: string,
  ): Extract<Result, { type: Type }> {
    const [result] = this.batch([operation], member)
    // `expect` costs more than the operation, and some tests apply 100,000 of them.
    if (result?.type !== type) expect(result).toMatchObject({ type })
    return result as Extract<Result, { type: Type }>
  }

  open(containerId = 'c', user = '', member?: string): number {
    return this.result(
      'opened',
      { type: 'open', containerId, isSole: false, user, peerAddress: 'h:1' },
      member,
    ).connection
  }

  close(connection: number, isLost = false): void {
    this.result('done', { type: 'close', connection, isLost })
  }

  attach(connection: number, source = sourceOf('q')): number {
    return this.result('attached', { type: 'attach', connection, source }).link
  }

  detach(link: number, unsubscribes = false): string | undefined {
    return this.outcome({ type: 'detach', connection: this.#connectionOf(link), link, unsubscribes })
  }

  send(connection: number, bodies: readonly string[], changes?: Partial<StoredTransfer>): void {
    const results = this.batch(
      bodies.map((body) => ({ type: 'send', connection, message: transferOf(body, changes) })),
    )
    expect(results.filter(({ type }) => type !== 'done')).toEqual([])
  }

  positions(link: number): readonly Position[] {
    return this.machine.amqpPositions(found(this.amqp.links.get(link)))
  }

  position(link: number): Position {
    return found(this.positions(link)[0])
  }

  grant(link: number, ...parts: GrantPart[]): Extract<Result, { type: 'taken' }> {
    return this.result('taken', {
      type: 'grant',
      connection: this.#connectionOf(link),
      link,
      parts,
      isExhausted: true,
    })
  }

  /** Grants every visible message, and at most `newMax` new ones of each queue. */
  take(link: number, newMax = 100): readonly Receipt[] {
    const parts = this.positions(link).map((position) => {
      const { cursor, nextOffset } = position
      const offsets = Array.from({ length: Math.min(newMax, nextOffset - cursor) }, (_, at) => cursor + at)
      const again = [...position.claims()].filter(({ isVisible }) => isVisible).map(({ offset }) => offset)
      return partOf(position, { end: cursor + offsets.length, offsets, again })
    })
    return this.grant(link, ...parts).receipts
  }

  settle(connection: number, receipts: readonly Receipt[], outcome: Settlement['outcome']): void {
    this.result('done', { type: 'settle', connection, settlements: settlementsOf(receipts, outcome) })
  }

  maintain(step: Step, laterMs = 0): void {
    this.one({ type: 'amqpMaintain', steps: [step] }, laterMs)
  }

  /** Each delivery as `body#attempt`. */
  shown(receipts: readonly Receipt[]): string[] {
    return receipts.map(({ queue, offset, attempt }) => {
      const stored = this.bytesAt(this.pointer(queue, queueOffset(offset)))
      return `${Buffer.from(stored.subarray(STORED_HEADER_BYTES)).toString()}#${attempt}`
    })
  }

  changed(): readonly number[] {
    return this.machine.takeEffects().amqpChanged
  }

  /** The state has no faults, and the scene continues with a machine that was loaded to the same digest. */
  check(): void {
    expect(this.machine.faults()).toEqual([])
    const { digest } = this
    this.restart()
    expect(this.digest).toBe(digest)
  }

  #connectionOf(link: number): number {
    return found(this.amqp.links.get(link)).connection.id
  }
}
