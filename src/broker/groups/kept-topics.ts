/** Counts the messages that each topic of this broker group keeps, consumed or not. */
import { queueOffset } from '../../base/brand.ts'
import { rangesOutside, startOfNewest } from '../../base/gaps.ts'
import { allQueuesOf } from '../catalog/topic-queues.ts'
import type { BrokerContext } from '../context.ts'
import { owedIn } from '../machine/retention/owed.ts'
import { releasedAmong } from '../machine/retention/unowned.ts'
import { entryTimeOf } from '../queue/offset-by-time.ts'
import type { Keepers } from '../retention/keeping/keepers.ts'
import type { KeptMessages } from '../retention/keeping/kept-messages.ts'

export interface KeptSource extends Pick<BrokerContext, 'view' | 'reader'> {
  readonly kept: KeptMessages
}

export interface KeptTopic {
  readonly topic: string
  readonly messages: number
  /** When the retention of the newest kept message ends; 0 if the topic keeps nothing by time. */
  readonly untilMs: number
  /** The topic keeps messages until its readers have consumed them. */
  readonly untilConsumed: boolean
}

/** The topics that keep at least one message, those with the most first. The caller passes a read barrier first. */
export async function keptTopics(source: KeptSource): Promise<KeptTopic[]> {
  const topics: KeptTopic[] = []
  for (const keepers of source.kept.keepers().values()) topics.push(await keptIn(source, keepers))
  return topics.filter(({ messages }) => messages > 0).sort((one, other) => other.messages - one.messages)
}

async function keptIn({ view, reader, kept }: KeptSource, keepers: Keepers): Promise<KeptTopic> {
  const { topic, longerMs, groups } = keepers
  let messages = 0
  let untilMs = 0
  for (const number of Array.from(allQueuesOf(view, topic))) {
    const queue = view.queue(number)
    if (queue === undefined || queue.nextOffset === 0) continue
    const start = await kept.keptFrom(keepers, queue)
    const unkept = await kept.unkeptAfter(keepers, queue, start)
    const released = [...releasedAmong(queue), ...(unkept === undefined ? [] : [unkept])]
    const owed = owedIn(view, { ...keepers, groups: groups ?? [] }, queue)
    messages += owed.countWithHeld(rangesOutside(released, start, queue.nextOffset))
    if (longerMs === 0 || start >= queue.nextOffset) continue
    const newestMs = await entryTimeOf(reader, number, queueOffset(startOfNewest(queue, 1)))
    untilMs = Math.max(untilMs, (newestMs ?? view.now) + longerMs)
  }
  return { topic: topic.name, messages, untilMs, untilConsumed: groups !== undefined }
}
