/** The commands that take a consumer group past messages that `MessageReader` cannot read. */
import { logPosition, queueOffset, type QueueOffset } from '../../../base/brand.ts'
import { proposeUntilFinished } from '../../bulk-driver.ts'
import type { Delivery, Pointer, QueueNumber } from '../../machine/commands.ts'
import { encodeCommand } from '../../machine/index.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { ReplicatedLog } from '../../replicated-log.ts'

/** The placeholder in a command for the pointer of an unreadable message. It is below every floor. */
export const NO_POINTER: Pointer = { position: logPosition(0), size: 0, tagHash: 0 }

/**
 * Ends claims on unreadable messages, and counts them as losses of their groups. The commands are proposed before this
 * returns its promise. False if there was nothing to propose.
 */
export async function dropUnreadableClaims(
  log: ReplicatedLog,
  claims: readonly Pick<Delivery, 'groupId' | 'queue' | 'offset'>[],
): Promise<boolean> {
  if (claims.length === 0) return false
  await Promise.all(
    claims.map(({ groupId, queue, offset }) =>
      log.propose(encodeCommand({ type: 'deadLetter', groupId, queue, items: [{ offset, ...NO_POINTER }] })),
    ),
  )
  return true
}

/**
 * Trims a group's own dead letter or retry queue past an unreadable message, which counts as a loss.
 * Rule: the group has taken every message before it.
 */
export async function trimUnreadable(
  { view, log }: { readonly view: MachineView; readonly log: ReplicatedLog },
  queue: QueueNumber,
  offset: QueueOffset,
): Promise<void> {
  const minOffset = queueOffset(offset + 1)
  const { retentionMs } = view.topicById(view.queue(queue)?.topicId ?? 0) ?? {}
  // The group has taken the earlier messages, so no other reader holds this trim back.
  const ended = { from: queueOffset(0), reason: 'lost' } as const
  await proposeUntilFinished(log, {
    type: 'trim',
    queues: [{ queue, minOffset, retentionMs, ended }],
    barred: [],
  })
}
