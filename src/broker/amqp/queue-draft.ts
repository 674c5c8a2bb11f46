/** A group's position in one queue as it will be after the proposed grants and those that were planned so far for one batch. */
import { queueOffset } from '../../base/brand.ts'
import { appendTo } from '../../base/collections.ts'
import type { Grant, GrantPart } from '../machine/amqp/operations.ts'
import type { Position } from '../machine/amqp/positions.ts'
import { MESSAGE_TYPE_FIFO } from '../machine/catalog/topics.ts'
import { orderHashOf, readStoredHeader } from '../machine/queue/stored-message.ts'
import type { MessageReader } from '../queue/message-reader.ts'

/** What the log does not record about a claim. */
export interface ClaimNote {
  /** The hash of the message's message group; 0 without one. */
  readonly orderHash: number
  /** The link to which the claim was granted; 0 if this leader does not know. */
  link: number
}

export interface DraftClaim {
  readonly offset: number
  /** The id of the connection that holds the claim, or 0. */
  connection: number
  isVisible: boolean
  readonly isBackingOff: boolean
}

export class QueueDraft {
  readonly position: Position
  cursor: number
  /** How many more claims fit. */
  room: number
  hasVisible: boolean
  /** Whether an unapplied grant takes visible claims. `apply` may still skip that grant, and the claims then stay visible. */
  isRedelivering = false
  /** The offsets of the expired messages that the grants drop. */
  readonly expired: number[] = []
  readonly #reader: MessageReader
  /**
   * The notes on the claims, by offset. The map outlives the draft, and is filled only once a message in the queue has a
   * message group.
   */
  readonly #notes: Map<number, ClaimNote>
  #applied: DraftClaim[] | undefined
  readonly #added: DraftClaim[] = []
  /** The claims by order hash. */
  #lanes: Map<number, DraftClaim[]> | undefined

  constructor(
    position: Position,
    proposed: readonly Grant[],
    notes: Map<number, ClaimNote>,
    reader: MessageReader,
  ) {
    this.position = position
    this.cursor = position.cursor
    this.room = position.room
    this.hasVisible = position.hasVisible
    this.#notes = notes
    this.#reader = reader
    for (const { connection, parts } of proposed)
      for (const part of parts) if (part.queue === position.queue) this.#follow(part, connection)
    // The claims are copied before any await. Otherwise a release during a disk read could expose later messages without the
    // earlier ones.
    if (this.hasVisible) this.claims()
  }

  /** The applied and the planned claims, by ascending offset. */
  claims(): readonly DraftClaim[] {
    // A proposed grant may have been applied meanwhile, and its claims are already in `#added`.
    this.#applied ??= Array.from(
      this.position.claims(),
      ({ offset, connection, isVisible, isBackingOff }) => ({
        offset,
        connection,
        isVisible,
        isBackingOff,
      }),
    ).filter(({ offset }) => offset < this.position.cursor)
    return this.#applied.concat(this.#added)
  }

  /** Plans a claim on a new message. With `connection` 0, the message stays visible for other links. */
  add(offset: number, orderHash: number, connection: number): DraftClaim {
    const claim = { offset, connection, isVisible: connection === 0, isBackingOff: false }
    this.#added.push(claim)
    this.room--
    this.hasVisible ||= claim.isVisible
    if (this.#lanes !== undefined) this.#join(this.#lanes, claim, { orderHash, link: 0 })
    return claim
  }

  noteLink(offset: number, link: number): void {
    const note = this.#notes.get(offset)
    if (note !== undefined) note.link = link
  }

  linkOf(offset: number): number {
    return this.#notes.get(offset)?.link ?? 0
  }

  /**
   * The hash of a message's message group. It is read from the message itself if retention has moved the message and deleted
   * its page.
   */
  async orderHashOf(at: number): Promise<number> {
    const { queue } = this.position
    const offset = queueOffset(at)
    const known =
      this.#notes.get(at) ??
      this.#reader.cachedEntry(queue, offset) ??
      (await this.#reader.entry(queue, offset))
    if (known !== undefined) return known.orderHash
    const stored = await this.#reader.read(queue, offset)
    const header = stored && readStoredHeader(stored)
    return header?.messageType === MESSAGE_TYPE_FIFO ? orderHashOf(Number(header.hash >> 32n)) : 0
  }

  /** The claims of one message group, in ascending order. */
  async lane(orderHash: number): Promise<readonly DraftClaim[]> {
    this.#lanes ??= await this.#findLanes()
    return this.#lanes.get(orderHash) ?? []
  }

  /** Assumes that `apply` accepts a proposed part, unless the part does not start at the cursor. */
  #follow({ start, end, again, offsets, passed, expired }: GrantPart, connection: number): void {
    if (again.length + expired.length > 0) {
      this.isRedelivering = true
      const [redelivered, dropped] = [new Set(again), new Set(expired)]
      for (const claim of this.claims()) {
        if (dropped.has(claim.offset)) claim.isVisible = false
        if (!claim.isVisible || !redelivered.has(claim.offset)) continue
        claim.isVisible = false
        claim.connection = connection
      }
    }
    if (start !== this.cursor) return
    this.cursor = end
    const left = new Set(passed)
    // No lanes exist yet, so the order hashes are not needed.
    for (const offset of [...offsets, ...passed].sort((one, other) => one - other))
      this.add(offset, 0, left.has(offset) ? 0 : connection)
  }

  /** Groups the claims by message group, and drops the notes of consumed messages. */
  async #findLanes(): Promise<Map<number, DraftClaim[]>> {
    const noted: [DraftClaim, ClaimNote][] = []
    for (const claim of this.claims()) {
      const note = this.#notes.get(claim.offset) ?? {
        orderHash: await this.orderHashOf(claim.offset),
        link: 0,
      }
      noted.push([claim, note])
    }
    this.#notes.clear()
    const lanes = new Map<number, DraftClaim[]>()
    for (const [claim, note] of noted) this.#join(lanes, claim, note)
    return lanes
  }

  #join(lanes: Map<number, DraftClaim[]>, claim: DraftClaim, note: ClaimNote): void {
    this.#notes.set(claim.offset, note)
    appendTo(lanes, note.orderHash, claim)
  }
}
