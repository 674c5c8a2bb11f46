/**
 * The resets that running classic consumers have yet to follow, in the leader's memory. The log already protects a reset
 * against the members of a clustering group (`pull-offset.ts`). This adds what the log cannot know: broadcasting consumers,
 * consumers without a heartbeat, and whether a consumer has dropped the messages that it holds.
 */
import type { BrokerContext } from '../context.ts'
import type { GroupId, QueueNumber, QueuePlace } from '../machine/commands.ts'
import type { SubscriptionView } from '../machine/subscription/subscriptions.ts'

/** How long consumers are redirected. It covers a client's pause of 10 s and its next periodic rebalance. */
const REDIRECT_MS = 60_000
/** A waiting pull is answered at once, so a consumer that is silent this long has stopped pulling. */
const STALLED_MS = 3_000
/** The one reader of a queue in a clustering group. */
const SHARED = ''

interface Reset extends QueuePlace {
  readonly groupId: GroupId
  /** The reset ends when this subscription is deleted. A broadcasting group has none. */
  readonly subscription: SubscriptionView | undefined
  readonly atMono: number
  readonly isRewind: boolean
  readonly readers: Map<string, 'redirected' | 'arrived'>
}

export class RecentResets {
  readonly #clock: BrokerContext['clock']
  readonly #view: BrokerContext['view']
  readonly #resets = new Map<string, Reset>()

  constructor({ clock, view }: Pick<BrokerContext, 'clock' | 'view'>) {
    this.#clock = clock
    this.#view = view
  }

  /** With `isRewind`, a consumer that is not past the offset stays where it is. */
  add(groupId: GroupId, places: readonly QueuePlace[], isRewind: boolean): void {
    const atMono = this.#clock.mono()
    for (const { queue, offset } of places)
      this.#resets.set(`${groupId}/${queue}`, {
        groupId,
        queue,
        offset,
        subscription: this.#subscriptionOf(groupId, queue),
        atMono,
        isRewind,
        readers: new Map(),
      })
  }

  /** `reader` is the connection of a broadcasting consumer. */
  isAwaited(groupId: GroupId, queue: QueueNumber, reader = SHARED): boolean {
    return this.#awaited(groupId, queue, reader) !== undefined
  }

  /**
   * The offset to which a pull is redirected, until the reader pulls from there. The first pull is redirected even if it
   * has that offset, because a consumer that has read ahead must drop what it holds.
   */
  redirect(groupId: GroupId, queue: QueueNumber, offset: number, reader = SHARED): number | undefined {
    const reset = this.#awaited(groupId, queue, reader)
    if (reset === undefined) return undefined
    const hasArrived = reset.readers.has(reader)
      ? offset === reset.offset
      : reset.isRewind && offset <= reset.offset
    reset.readers.set(reader, hasArrived ? 'arrived' : 'redirected')
    return hasArrived ? undefined : reset.offset
  }

  /** The group's consumer has asked where to start. */
  fetched(groupId: GroupId, queue: QueueNumber): void {
    this.#awaited(groupId, queue, SHARED)?.readers.set(SHARED, 'arrived')
  }

  /** The resets that no pull has met. Each is returned once, and the caller tells the consumers. */
  takeStalled(): (QueuePlace & { readonly groupId: GroupId })[] {
    const before = this.#clock.mono() - STALLED_MS
    const stalled = [...this.#resets.values()].filter(
      ({ atMono, readers }) => atMono <= before && readers.size === 0,
    )
    for (const { readers } of stalled) readers.set(SHARED, 'redirected')
    return stalled
  }

  sweep(): void {
    const before = this.#clock.mono() - REDIRECT_MS
    for (const [key, { atMono }] of this.#resets) if (atMono < before) this.#resets.delete(key)
  }

  /** Another leader may move the offsets from now on. */
  clear(): void {
    this.#resets.clear()
  }

  #awaited(groupId: GroupId, queue: QueueNumber, reader: string): Reset | undefined {
    const reset = this.#resets.size === 0 ? undefined : this.#resets.get(`${groupId}/${queue}`)
    if (reset === undefined || reset.readers.get(reader) === 'arrived') return undefined
    const { subscription } = reset
    return subscription === undefined || subscription === this.#subscriptionOf(groupId, queue)
      ? reset
      : undefined
  }

  #subscriptionOf(groupId: GroupId, queue: QueueNumber): SubscriptionView | undefined {
    return this.#view.groupById(groupId)?.subscriptions.byTopicId.get(this.#view.queue(queue)?.topicId ?? 0)
  }
}
