/** The parts of a consumer group's lag that cost more than a subtraction: its retries, and its age. */
import { NO_GAPS, skipGap } from '../../base/gaps.ts'
import type { GroupId, QueueNumber } from '../machine/commands.ts'
import { attemptOf } from '../machine/consume/claims/delivery-number.ts'
import { STORED_HEADER_BYTES, storedAtOf } from '../machine/queue/stored-message.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import type { GroupQueueStatus } from './catalog-admin.ts'
import { queueOf } from './topic-queues.ts'

/** One call reads the age of this many queues, those with the largest lag. */
export const AGED_QUEUES_MAX = 512
/** One call inspects this many messages in flight. */
export const INSPECTED_CLAIMS_MAX = 20_000

export interface BacklogSource {
  readonly view: MachineView
  readonly reader: MessageReader
  /** The current log time. */
  readonly now: number
}

/** The queues of a group in their order, with `retrying` and `lagMs` as far as the limits allow. */
export async function withBacklog(
  source: BacklogSource,
  group: string,
  queues: readonly GroupQueueStatus[],
): Promise<GroupQueueStatus[]> {
  const { view, now } = source
  const groupId = view.group(group)?.id
  const numberOf = ({ topic, queueId }: GroupQueueStatus): QueueNumber | undefined => {
    const found = view.topic(topic)
    return found && queueOf(view, found, queueId)
  }
  let claimsLeft = INSPECTED_CLAIMS_MAX
  const counted = queues.map((queue): GroupQueueStatus => {
    if (queue.inFlight === 0) return { ...queue, retrying: 0 }
    const number = numberOf(queue)
    if (groupId === undefined || number === undefined || queue.inFlight > claimsLeft) return queue
    claimsLeft -= queue.inFlight
    return { ...queue, retrying: retryingIn(source, groupId, number, queue.inFlight) }
  })
  const lagging = counted.filter(({ lag }) => lag > 0).sort((one, other) => other.lag - one.lag)
  const ages = new Map<GroupQueueStatus, number>()
  for (const queue of lagging.slice(0, AGED_QUEUES_MAX)) {
    const number = numberOf(queue)
    const since = number === undefined ? undefined : await oldestSince(source, number, queue)
    if (since !== undefined) ages.set(queue, Math.max(0, now - since))
  }
  return counted.map((queue) => {
    const lagMs = queue.lag === 0 ? 0 : ages.get(queue)
    return lagMs === undefined ? queue : { ...queue, lagMs }
  })
}

function retryingIn({ view, now }: BacklogSource, group: GroupId, queue: QueueNumber, max: number): number {
  return view.claimsIn(group, queue, max).filter((one) => one.visibleAt <= now || attemptOf(one.attempt) > 1)
    .length
}

/** When the oldest unacknowledged message entered its queue. It reads only the header, because a body can be large. */
async function oldestSince(
  { view, reader }: BacklogSource,
  number: QueueNumber,
  { committed, minOffset, nextOffset }: GroupQueueStatus,
): Promise<number | undefined> {
  const offset = skipGap(view.queue(number)?.gaps ?? NO_GAPS, Math.max(committed, minOffset))
  if (offset >= nextOffset) return undefined
  const entry = await reader.entry(number, offset)
  if (entry === undefined) return undefined
  if (entry.sinceSeconds > 0) return entry.sinceSeconds * 1_000
  const header = { ...entry, size: STORED_HEADER_BYTES }
  const stored = await reader.read(number, offset, header)
  return stored && storedAtOf(stored)
}
