/** The receives, acknowledgements and skips that clients have asked for. The log alone does not show whether a leader may end a message. */
import { hash } from 'node:crypto'
import type { MessageFilter } from '../../../../src/broker/filter/message-filter.ts'
import { type Expression, expressionBehind, selects } from '../checks/filter-model.ts'
import type { Copy, Debt, Step } from './step.ts'

interface Claim {
  readonly groupId: number
  readonly request: Uint8Array
}

export class ClientRequests {
  /** By group id and request key. */
  readonly #filters = new Map<number, Map<string, Expression>>()
  /** The latest claim of each message, by group id, queue and offset. */
  readonly #claims = new Map<string, Claim>()
  readonly #ackKeys = new Set<string>()
  readonly #skips = new Set<string>()

  addReceive(
    groupId: number,
    request: { readonly requestKey: Uint8Array; readonly filter: MessageFilter },
  ): void {
    const filters = this.#filters.get(groupId) ?? new Map<string, Expression>()
    this.#filters.set(groupId, filters.set(request.requestKey.join(), expressionBehind(request.filter)))
  }

  addAck(requestKey: Uint8Array): void {
    this.#ackKeys.add(requestKey.join())
  }

  addSkip(
    group: string,
    place: { readonly topic: string; readonly queueId: number; readonly offset: number },
  ): void {
    this.#skips.add([group, place.topic, place.queueId, place.offset].join())
  }

  follow({ command, reply }: Step): void {
    if ((command.type !== 'claim' && command.type !== 'claimInOrder') || reply.type !== 'claimed') return
    const claim = { groupId: command.groupId, request: Uint8Array.from(command.request) }
    // The next claim of the same receive has the hash of this key.
    const nextKey = hash('sha256', claim.request, 'buffer').subarray(0, claim.request.length)
    const filters = this.#filters.get(claim.groupId)
    const filter = filters?.get(claim.request.join())
    if (filter !== undefined) filters?.set(nextKey.join(), filter)
    for (const { queue, offset } of reply.messages)
      this.#claims.set([claim.groupId, queue, offset].join(), claim)
  }

  hasAck(requestKey: Uint8Array): boolean {
    return this.#ackKeys.has(requestKey.join())
  }

  hasSkip({ group }: Debt, { queue, offset }: Copy): boolean {
    return this.#skips.has([group, queue.topic, queue.queueId, offset].join())
  }

  /** A claim that only skips messages has a random key, so any filter of the group can be its own. */
  rejects(claim: Claim, stored: Uint8Array): boolean {
    const filters = this.#filters.get(claim.groupId)
    const own = filters?.get(claim.request.join())
    return (own === undefined ? [...(filters?.values() ?? [])] : [own]).some(
      (filter) => !selects(filter, stored),
    )
  }

  /** Whether the filter of the receive that holds the message rejects it. */
  holderRejects({ groupId }: Debt, { queue, offset, stored }: Copy): boolean {
    const claim = this.#claims.get([groupId, queue.queue, offset].join())
    return claim !== undefined && this.rejects(claim, stored)
  }
}
