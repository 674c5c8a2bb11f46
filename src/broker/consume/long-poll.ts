/** Waiting receivers, in one `Room` per group and topic. A room exists while it has receivers or pending claims. */
import type { ReceivedMessage, ReceiveRequest } from '../leader-port.ts'
import { LiteLongPolls } from '../lite/lite-long-poll.ts'
import type { GroupId, QueueNumber, TopicId } from '../machine/commands.ts'
import type { Receiver } from './receive-round.ts'

/** Closed rooms whose rotation is remembered. */
const ROTATIONS_MAX = 10_000

export const NOTHING_FETCHED: ReadonlyMap<number, Uint8Array> = new Map()

/** Settles the promise of a call. */
export interface Caller {
  readonly resolve: (messages: readonly ReceivedMessage[]) => void
  readonly reject: (error: unknown) => void
}

/** One waiting call. */
export interface Waiting {
  readonly request: ReceiveRequest
  readonly receiver: Receiver
  /**
   * Cleared when the call ends. A former element of a busy `Set` survives until the next full collection
   * (`base/memory/number-map.ts`), and would retain all messages of its reply through this field.
   */
  caller: Caller | undefined
  /** The request key. After a claim with it returns no messages, it is replaced by a random one. */
  key: Uint8Array
  /** A claim for this call is in progress, and its result decides how the call ends. */
  claiming: boolean
  cancelTimer: () => void
}

/** The receivers of one group and topic. */
export interface Room {
  readonly groupId: GroupId
  readonly topicId: TopicId
  readonly waiting: Set<Waiting>
  /** For a LITE topic: the same receivers, indexed by client. */
  readonly lite: LiteLongPolls<Waiting> | undefined
  readonly busy: Set<QueueNumber>
  rotation: number
  loading: boolean
  /** Consecutive rounds that claimed none of the planned messages. */
  emptyRounds: number
  /** Planning is briefly suspended. */
  paused: boolean
  /** Messages that were read for filters, by log position. Kept for one planning pass. */
  fetched: ReadonlyMap<number, Uint8Array>
}

export class LongPolls {
  readonly #rooms = new Map<string, Room>()
  /** The rooms by topic, because an arrival concerns few of them. */
  readonly #byTopic = new Map<TopicId, Set<Room>>()
  /** The rotations of closed rooms, so that a reopened room resumes at the same queue. */
  readonly #rotations = new Map<string, number>()

  get size(): number {
    return this.#rooms.size
  }

  all(): Iterable<Room> {
    return this.#rooms.values()
  }

  of(topicId: TopicId): Iterable<Room> {
    return this.#byTopic.get(topicId) ?? []
  }

  open(groupId: GroupId, topicId: TopicId, isLite = false): Room {
    const key = keyOf({ groupId, topicId })
    let room = this.#rooms.get(key)
    if (room === undefined) {
      const rotation = this.#rotations.get(key) ?? 0
      const [waiting, busy] = [new Set<Waiting>(), new Set<QueueNumber>()]
      const lite = isLite ? new LiteLongPolls<Waiting>() : undefined
      const idle = { loading: false, emptyRounds: 0, paused: false, fetched: NOTHING_FETCHED }
      room = { groupId, topicId, waiting, lite, busy, rotation, ...idle }
      this.#rooms.set(key, room)
      const others = this.#byTopic.get(topicId)
      if (others === undefined) this.#byTopic.set(topicId, new Set([room]))
      else others.add(room)
    }
    return room
  }

  /** Removes an unused room. Call it whenever a receiver leaves or a round of claims ends. */
  closeIfEmpty(room: Room): void {
    if (room.waiting.size > 0 || room.busy.size > 0) return
    const key = keyOf(room)
    if (this.#rooms.get(key) !== room) return
    this.#rooms.delete(key)
    const others = this.#byTopic.get(room.topicId)
    others?.delete(room)
    if (others?.size === 0) this.#byTopic.delete(room.topicId)
    if (this.#rotations.size >= ROTATIONS_MAX) this.#rotations.clear()
    this.#rotations.set(key, room.rotation)
  }
}

function keyOf({ groupId, topicId }: Pick<Room, 'groupId' | 'topicId'>): string {
  return `${groupId}:${topicId}`
}
