/** Where receivers wait: a room for each group and topic, as long as anybody is in it or claims of it are under way. */
import type { ReceivedMessage, ReceiveRequest } from '../leader-port.ts'
import { LiteLongPolls } from '../lite/lite-long-poll.ts'
import type { GroupId, QueueNumber, TopicId } from '../machine/commands.ts'
import type { Receiver } from './receive-round.ts'

/** LongPolls whose place in their queues is remembered. */
const ROTATIONS_MAX = 10_000

export const NOTHING_FETCHED: ReadonlyMap<number, Uint8Array> = new Map()

/** Who hears how a call ends. */
export interface Caller {
  readonly resolve: (messages: readonly ReceivedMessage[]) => void
  readonly reject: (error: unknown) => void
}

/** One waiting call. */
export interface Waiting {
  readonly request: ReceiveRequest
  readonly receiver: Receiver
  /**
   * `undefined` once it has ended. What stood in a busy set lives until the next full collection (`base/number-map.ts`), and
   * by this all the messages of its answer would.
   */
  caller: Caller | undefined
  /** The request's key, until a claim under it was answered empty: then one that is used for nothing else. */
  key: Uint8Array
  /** A claim for it is under way: its end decides. */
  claiming: boolean
  cancelTimer: () => void
}

/** The receivers of one group and topic. */
export interface Room {
  readonly groupId: GroupId
  readonly topicId: TopicId
  readonly waiting: Set<Waiting>
  /** The same by client, if they wait for lite topics. */
  readonly lite: LiteLongPolls<Waiting> | undefined
  readonly busy: Set<QueueNumber>
  rotation: number
  loading: boolean
  /** Rounds of claims, one after the other, that brought nothing of what was planned. */
  emptyRounds: number
  /** Nothing is planned for a moment. */
  paused: boolean
  /** Messages that were read for filters, by their position: until they were planned with. */
  fetched: ReadonlyMap<number, Uint8Array>
}

export class LongPolls {
  readonly #rooms = new Map<string, Room>()
  /** The same by their topics: what arrives concerns few of them. */
  readonly #byTopic = new Map<TopicId, Set<Room>>()
  /** Where rooms that nobody waits in stood in their queues: who comes again goes on there. */
  readonly #rotations = new Map<string, number>()

  get size(): number {
    return this.#rooms.size
  }

  all(): Iterable<Room> {
    return this.#rooms.values()
  }

  /** Those of a topic. */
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

  /** Forgets the room if nobody needs it. To be called whenever a receiver left it or claims ended. */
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
