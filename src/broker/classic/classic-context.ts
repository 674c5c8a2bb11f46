/** The leader's services and the helpers that the parts of `ClassicBroker` share. */
import type { LogPosition } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { BrokerContext } from '../context.ts'
import { expectReply, type NameResolver } from '../catalog/name-resolver.ts'
import type { OffsetOperations } from '../consume/offsets/offset-operations.ts'
import type { DroppedRepeats } from '../dedupe/dropped-repeats.ts'
import type { WritePermission } from '../groups/write-permission.ts'
import type { LeaderOperations } from '../leader-port.ts'
import type { Leases } from '../lease/leases.ts'
import type { ClassicCommand, Requeue } from '../machine/classic/classic-commands.ts'
import type { QueueNumber } from '../machine/commands.ts'
import { encodeCommand } from '../machine/index.ts'
import type { TopicView } from '../machine/view.ts'
import type { GroupDiskSpace } from '../retention/space/group-disk-space.ts'
import type { MessageRecall } from '../timer/recall.ts'
import type { GroupProtocols } from './group-protocols.ts'
import type { OffsetFences } from './offset-fences.ts'
import type { RecentResets } from './recent-resets.ts'
import type { GroupFilters } from '../filter/group-filters.ts'
import type { Admission } from '../write/admission.ts'

export interface ClassicContext extends BrokerContext {
  readonly names: NameResolver
  readonly protocols: GroupProtocols
  readonly filters: GroupFilters
  readonly leases: Leases
  readonly writePermission: Pick<WritePermission, 'requireForClassic'>
  readonly operations: Pick<LeaderOperations, 'endTransaction' | 'receive'>
  readonly reads: Pick<OffsetOperations, 'pull'>
  readonly repeats: Pick<DroppedRepeats, 'report'>
  readonly resets: RecentResets
  readonly delays: MessageRecall
  readonly admission: Admission
  readonly space: Pick<GroupDiskSpace, 'isReserveExhausted'>
  /** The current log time, counting only periods with a leader. */
  readonly timeWithLeader: () => number
  readonly fences: OffsetFences
}

/** Resolves when the command is applied. A refusal becomes a `BrokerError`. `deferralMs` is as in `EncodedCommand`. */
export async function proposeClassic(
  { log }: ClassicContext,
  command: Exclude<ClassicCommand, Requeue>,
  deferralMs?: number,
): Promise<void> {
  const encoded = encodeCommand(command)
  const proposal = deferralMs === undefined ? encoded : { ...encoded, isDeferred: true, deferralMs }
  expectReply((await log.propose(proposal)).reply, 'done')
}

/** As `proposeClassic`. Returns the log position of the message. */
export async function proposeRequeue({ log }: ClassicContext, command: Requeue): Promise<LogPosition> {
  return expectReply((await log.propose(encodeCommand(command))).reply, 'requeued').position
}

/** Throws BAD_REQUEST for a queue id that the topic does not have. */
export function queueNumberOf({ name, queues }: TopicView, queueId: number): QueueNumber {
  const queue = queues[queueId]
  if (queue !== undefined) return queue
  throw new BrokerError(
    'BAD_REQUEST',
    `topic "${name}" has the queues 0 to ${queues.length - 1}, not ${queueId}`,
  )
}
