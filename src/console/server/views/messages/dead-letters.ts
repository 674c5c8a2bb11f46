/** The views of dead letters: the consumer groups that have some, a bounded step of a redrive, and pages for an export. */
import { z } from 'zod'
import { BrokerError } from '../../../../base/errors.ts'
import { extentOf, presentCount } from '../../../../base/gaps.ts'
import { QUERY_BYTES_MAX, QUERY_MESSAGES_MAX } from '../../../../base/limits.ts'
import { DEAD_LETTER_PREFIX } from '../../../../broker/api/catalog.ts'
import { DecompressionBudget } from '../../../../broker/api/messages.ts'
import type { Coverage, RedriveDeadLettersResponse } from '../../../../rpc/generated/admin-types.ts'
import type { QueuePlace } from '../../../../rpc/generated/query-types.ts'
import type { Rpc, View } from '../../api.ts'
import { detailOf, lacksBody, type MessageDetail } from './body.ts'
import { decodeCursor, encodeCursor } from '../../../../admin/browse-cursor.ts'
import { messageAt, scopeOf } from './search.ts'

/** The dead letters that one step of a redrive moves, as in the CLI. */
const REDRIVE_STEP_MESSAGES = 500

export interface DeadLetterGroups {
  readonly groups: readonly { readonly group: string; readonly messages: number }[]
  readonly coverage: Coverage | undefined
}

/** The consumer groups that have dead letters now. */
export const deadLetterGroupsView = {
  name: 'dead-letter-groups',
  request: z.object({}),
  async run(rpc: Rpc): Promise<DeadLetterGroups> {
    const { topics, coverage } = await rpc.call('dledger.v1.Admin/ListTopics', {})
    const groups = topics
      .filter(({ name, messageCount }) => name.startsWith(DEAD_LETTER_PREFIX) && messageCount > 0)
      .map(({ name, messageCount }) => ({
        group: name.slice(DEAD_LETTER_PREFIX.length),
        messages: messageCount,
      }))
    return { groups, coverage }
  },
} as const satisfies View

const redriveRequest = z.object({
  group: z.string(),
  /** The topic to redeliver through; empty for the original one. */
  to: z.string(),
  brokerGroup: z.string(),
  /** For each queue of that broker group, the offset before which the redrive ends. */
  ends: z.array(z.object({ queueId: z.uint32(), offset: z.int().min(0) })),
})

/**
 * Redrives the next dead letters before fixed offsets; the page repeats it until it moves none. The broker redrives
 * from the head of the queue, so the count is derived from the current head: a repeated step moves nothing twice, and
 * letters that die again meanwhile stay.
 */
export const redriveStepView = {
  name: 'redrive-step',
  request: redriveRequest,
  async run(rpc: Rpc, request: z.output<typeof redriveRequest>): Promise<RedriveDeadLettersResponse> {
    const { group, to, ends } = request
    const scope = scopeOf(request.brokerGroup)
    const name = DEAD_LETTER_PREFIX + group
    const { queues } = await rpc.call('dledger.v1.Admin/DescribeTopic', { name, ...scope })
    let remaining = 0
    for (const queue of queues) {
      remaining += presentCount(
        extentOf(queue),
        0,
        ends.find((end) => end.queueId === queue.queueId)?.offset ?? 0,
      )
    }
    if (remaining === 0) return { moved: 0, reason: '' }
    const max = Math.min(remaining, REDRIVE_STEP_MESSAGES)
    return rpc.call('dledger.v1.Admin/RedriveDeadLetters', { group, to, max, ...scope })
  },
} as const satisfies View

const exportRequest = z.object({ group: z.string(), cursor: z.string() })

export interface ExportPage {
  readonly messages: readonly MessageDetail[]
  /** Empty on the last page. */
  readonly next: string
}

/** Dead letters with their whole bodies, about 4 MiB a page. Fails rather than leave out a broker group. */
export const deadLetterExportView = {
  name: 'dead-letter-export',
  request: exportRequest,
  async run(rpc: Rpc, { group, cursor }: z.output<typeof exportRequest>): Promise<ExportPage> {
    const topic = DEAD_LETTER_PREFIX + group
    const request = { topic, next: decodeCursor(cursor), messagesMax: QUERY_MESSAGES_MAX, withBody: true }
    const found = await rpc.call('dledger.v1.Query/BrowseMessages', request)
    const [missing] = found.coverage?.missing ?? []
    if (missing !== undefined) {
      throw new BrokerError(
        'INCOMPLETE',
        `broker group ${missing.brokerGroup} did not answer: ${missing.error}`,
      )
    }
    const messages: MessageDetail[] = []
    const unread: QueuePlace[] = []
    const decompression = new DecompressionBudget()
    let bytes = 0
    for (const listed of found.messages) {
      const place = {
        queueId: listed.queueId,
        offset: listed.queueOffset,
        brokerGroup: listed.brokerGroup ?? '',
      }
      // Compressed bodies can grow beyond the size of a page.
      if (bytes >= QUERY_BYTES_MAX || decompression.isSpent) {
        unread.push(place)
        continue
      }
      const whole = lacksBody(listed) ? await messageAt(rpc, topic, place) : listed
      if (whole === undefined) continue
      const message = detailOf(whole, decompression)
      bytes += message.body.bytes.byteLength
      messages.push(message)
    }
    return { messages, next: encodeCursor(earliestOfEachQueue([...unread, ...found.next])) }
  },
} as const satisfies View

/** The first place of each queue in the list. */
function earliestOfEachQueue(places: readonly QueuePlace[]): QueuePlace[] {
  const keyOf = ({ queueId, brokerGroup = '' }: QueuePlace): string => `${queueId}.${brokerGroup}`
  return [...new Map(places.toReversed().map((place) => [keyOf(place), place])).values()]
}
