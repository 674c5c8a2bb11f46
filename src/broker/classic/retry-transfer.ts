/**
 * Moves a group's pending retries to where its current protocol reads them. Classic consumers read `%RETRY%group`; gRPC
 * consumers get claims again and read `%RETRY%group+topic`, which is also where a redrive puts dead letters.
 */
import { millis, queueOffset } from '../../base/brand.ts'
import { isDeleted, nextPresent, skipGap } from '../../base/gaps.ts'
import { MOVED_BYTES_TARGET } from '../../base/limits.ts'
import { expectReply } from '../catalog/name-resolver.ts'
import { dropUnreadableClaims, trimUnreadable } from '../consume/settle/skip-unreadable.ts'
import { canExpireIn } from '../delivery/verdict.ts'
import { RETRY_PREFIX } from '../machine/catalog/topics.ts'
import type { Requeue } from '../machine/classic/classic-commands.ts'
import type { QueueNumber } from '../machine/commands.ts'
import { hasDeadline } from '../machine/consume/consumer.ts'
import { attemptOf } from '../machine/consume/claims/delivery-number.ts'
import { encodeCommand } from '../machine/index.ts'
import type { GroupView } from '../machine/view.ts'
import { topicOf } from '../queue/stored-field.ts'
import type { ClassicContext } from './classic-context.ts'
import { retryMessage } from './retry-message.ts'

const BATCH_MESSAGES_MAX = 256
const AT_ONCE = millis(0)

/** Moves one bounded batch. True if it has moved anything, and the next batch can follow. */
export async function transferRetries(context: ClassicContext, group: GroupView): Promise<boolean> {
  const isClassic = group.classic?.isClassic === true
  const commands: Requeue[] = []
  let bytes = 0
  for await (const command of isClassic ? toClassic(context, group) : toGrpc(context, group)) {
    bytes += command.stored.byteLength
    if (commands.push(command) >= BATCH_MESSAGES_MAX || bytes >= MOVED_BYTES_TARGET) break
  }
  const applied = await Promise.all(commands.map((command) => context.log.propose(encodeCommand(command))))
  // A deletion or a reset in progress fences the group. A later round moves the retries that remain.
  if (applied.some(({ reply }) => reply.type === 'refused' && reply.code === 'BUSY')) return false
  for (const { reply } of applied) expectReply(reply, 'requeued')
  return commands.length > 0
}

async function* toClassic(context: ClassicContext, group: GroupView): AsyncGenerator<Requeue> {
  const { view, reader } = context
  const { id: groupId, topics } = group
  const common = { type: 'requeue', groupId, target: 'retry', topicId: 0 } as const
  for (const topic of topics.flatMap((id) => view.topicById(id) ?? [])) {
    if (!group.isPulled(topic.id)) continue
    for (const queue of topic.queues) {
      const copyOf = (stored: Uint8Array, reconsumeTimes: number): Uint8Array =>
        retryMessage(stored, reconsumeTimes, 0n, canExpireIn(view, queue))
      for (const { offset, attempt, visibleAt } of view.claimsIn(groupId, queue, BATCH_MESSAGES_MAX)) {
        const read = await reader.read(queue, offset)
        if (read === undefined) {
          await dropUnreadableClaims(context.log, [{ groupId, queue, offset }])
          continue
        }
        const stored = copyOf(read, attemptOf(attempt))
        const dueMs = hasDeadline(visibleAt) ? visibleAt : AT_ONCE
        yield { ...common, source: { kind: 'claim', queue, offset }, dueMs, stored }
      }
      // Only `%RETRY%group+topic` holds redriven messages. A copy from `%RETRY%group` into itself would be copied forever.
      const holdsRedriven = topic.name.startsWith(`${RETRY_PREFIX}${group.name}+`)
      const cursor = holdsRedriven ? view.consumer(groupId, queue)?.cursor : undefined
      for await (const { source, stored } of backlog(context, queue, cursor)) {
        // A redriven message gets all its attempts again.
        yield { ...common, source, dueMs: AT_ONCE, stored: copyOf(stored, 0) }
      }
    }
  }
}

/** A retry whose first topic is gone becomes a dead letter. */
async function* toGrpc(context: ClassicContext, { id: groupId, name }: GroupView): AsyncGenerator<Requeue> {
  const { view } = context
  for (const queue of view.topic(RETRY_PREFIX + name)?.queues ?? []) {
    for await (const { source, stored } of backlog(context, queue, view.pullOffset(groupId, queue)?.offset)) {
      const topicId = view.topic(topicOf(stored) ?? '')?.id ?? 0
      yield { type: 'requeue', groupId, source, target: 'topicRetry', topicId, dueMs: AT_ONCE, stored }
    }
  }
}

/** The messages of a queue from `start` on; none without a start. */
async function* backlog(
  { view, log, reader }: ClassicContext,
  queue: QueueNumber,
  start: number | undefined,
): AsyncGenerator<Pick<Requeue, 'source' | 'stored'>> {
  const source = view.queue(queue)
  if (source === undefined || start === undefined) return
  const { nextOffset } = source
  const first = nextPresent(source, start)
  for (let at = first; at < nextOffset; at = skipGap(source.gaps, at + 1)) {
    const offset = queueOffset(at)
    const stored = await reader.read(queue, offset)
    if (stored === undefined) {
      if (at === first && !isDeleted(source, at)) await trimUnreadable({ view, log }, queue, offset)
      return
    }
    yield { source: { kind: 'next', queue, offset }, stored }
  }
}
