/**
 * The live tail of a topic. The page holds the cursor, so the broker keeps no state and no consumer group. Every
 * message after the first poll is either returned once or counted as skipped.
 */
import { extentOf, presentCount, startOfNewest } from '../../../../base/gaps.ts'
import { z } from 'zod'
import { QUERY_MESSAGES_MAX } from '../../../../base/limits.ts'
import type { Coverage, QueueStatus } from '../../../../rpc/generated/admin-types.ts'
import type { QueuePlace } from '../../../../rpc/generated/query-types.ts'
import type { Rpc, View } from '../../api.ts'
import { type MessageRow, rowOf } from './body.ts'
import { newestOffsets, queueKey } from './newest.ts'
import { decodeCursor, encodeCursor } from '../../../../admin/browse-cursor.ts'

const tailRequest = z.object({
  topic: z.string(),
  /** From the previous response. Without it, the tail starts with the newest messages of the topic. */
  cursor: z.object({ places: z.string(), topicCreatedMs: z.number() }).optional(),
})
type TailRequest = z.output<typeof tailRequest>

export interface TailPage {
  /** Oldest first. */
  readonly rows: readonly MessageRow[]
  /** Messages since the cursor that exceeded the limit of one poll, or that retention removed. */
  readonly skipped: number
  readonly cursor: NonNullable<TailRequest['cursor']>
  readonly coverage: Coverage | undefined
}

/** One queue during a poll. */
interface Follower {
  readonly queue: QueueStatus
  /** The first offset that the page has not accounted for; `undefined` on the first poll of its broker group. */
  readonly seen: number | undefined
  /** The next offset to read. */
  offset: number
}

export const messageTailView = {
  name: 'message-tail',
  request: tailRequest,
  async run(rpc: Rpc, { topic, cursor }: TailRequest): Promise<TailPage> {
    const description = await rpc.call('dledger.v1.Admin/DescribeTopic', { name: topic })
    const known = decodeCursor(cursor?.places ?? '')
    const missing = new Set(description.coverage?.missing.map(({ brokerGroup }) => brokerGroup))
    // A topic's creation time is the earliest of the broker groups that answered, so it is compared only if all did.
    const topicCreatedMs =
      cursor && missing.size > 0 ? cursor.topicCreatedMs : (description.summary?.createdMs ?? 0)
    const isRecreated = cursor !== undefined && topicCreatedMs > cursor.topicCreatedMs
    const followers = followersOf([...description.queues, ...description.liteTopics], known, isRecreated)
    if (cursor === undefined) await startAtNewest(rpc, topic, [...followers.values()])
    keepNewest([...followers.values()], QUERY_MESSAGES_MAX)
    const behind = [...followers.values()].filter((one) => backlogOf(one) > 0)
    let skipped = 0
    for (const { seen, offset } of followers.values()) skipped += offset - (seen ?? offset)

    const request = { topic, next: behind.map(placeOf), messagesMax: QUERY_MESSAGES_MAX, withBody: true }
    const found = behind.length === 0 ? undefined : await rpc.call('dledger.v1.Query/BrowseMessages', request)
    for (const message of found?.messages ?? []) {
      const follower = followers.get(queueKey(message))
      if (follower === undefined) continue
      skipped += message.queueOffset - follower.offset
      follower.offset = message.queueOffset + 1
    }
    // A broker group that did not answer continues from its positions when it returns.
    const kept = known.filter(({ brokerGroup = '' }) => missing.has(brokerGroup))
    return {
      rows: found?.messages.map(rowOf) ?? [],
      skipped,
      cursor: { places: encodeCursor([...[...followers.values()].map(placeOf), ...kept]), topicCreatedMs },
      coverage: found?.coverage?.missing.length ? found.coverage : description.coverage,
    }
  },
} as const satisfies View

function followersOf(
  queues: readonly QueueStatus[],
  known: readonly QueuePlace[],
  isRecreated: boolean,
): Map<string, Follower> {
  const offsets = new Map(known.map((place) => [queueKey(place), place.offset]))
  const groups = new Set(known.map(({ brokerGroup }) => brokerGroup))
  return new Map(
    queues.map((queue) => {
      // A queue that was added to a known broker group is new from its first message.
      const previous =
        offsets.get(queueKey(queue)) ?? (groups.has(queue.brokerGroup) ? queue.minOffset : undefined)
      const seen = isRecreated ? queue.minOffset : previous
      return [queueKey(queue), { queue, seen, offset: Math.max(seen ?? 0, queue.minOffset) }]
    }),
  )
}

async function startAtNewest(rpc: Rpc, topic: string, followers: readonly Follower[]): Promise<void> {
  if (followers.reduce((sum, one) => sum + backlogOf(one), 0) <= QUERY_MESSAGES_MAX) return
  const offsets = await newestOffsets(
    rpc,
    topic,
    followers.map(({ queue }) => queue),
  )
  for (const one of followers) one.offset = offsets.get(queueKey(one.queue)) ?? one.queue.nextOffset
}

/** Advances the offsets until at most `count` messages remain. Short backlogs stay whole, and long ones share the rest. */
function keepNewest(followers: readonly Follower[], count: number): void {
  let left = count
  for (const [index, follower] of followers.toSorted((a, b) => backlogOf(a) - backlogOf(b)).entries()) {
    const kept = Math.min(backlogOf(follower), Math.floor(left / (followers.length - index)))
    follower.offset = Math.max(follower.offset, startOfNewest(extentOf(follower.queue), kept))
    left -= kept
  }
}

function backlogOf({ queue, offset }: Follower): number {
  return presentCount(extentOf(queue), offset)
}

function placeOf({ queue: { queueId, brokerGroup }, offset }: Follower): QueuePlace {
  return { queueId, offset, ...(brokerGroup && { brokerGroup }) }
}
