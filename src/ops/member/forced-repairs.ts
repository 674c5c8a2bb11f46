/** `member recover|clear-doubt`: the repairs of a stopped member that can lose acknowledged messages. */
import { randomBytes } from 'node:crypto'
import { verifiedTables } from '../../backup/backup-save.ts'
import { broken } from '../../base/assert.ts'
import { nodeId } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { openOfflineLog } from '../../dledger/log/offline-log.ts'
import { nextEpoch, successorOf } from '../../dledger/membership/cluster-lineage.ts'
import { forceSingleVoter, membersOf } from '../../dledger/membership/forced-recovery.ts'
import { abandonDoubt, DOUBT_PATH, readDoubt } from '../../dledger/repair/doubt-file.ts'
import { recordClearedDoubt } from '../../dledger/rollback/witness-file.ts'
import type { Ask } from '../../health/status/status-gather.ts'
import { LOG_LIMITS, type StoppedMember, withTables } from './offline-member.ts'
import { recoveryRefusal } from './recovery-judge.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'

/** Shows a plan to the operator, and returns whether the loss that it risks is accepted. */
export type Consent<Plan> = (plan: Plan) => boolean

export interface RecoveryPlan {
  readonly id: number
  readonly formerClusterId: string
  readonly lastIndex: number
  readonly lastTerm: number
  /** The entries up to this index are known to be committed. */
  readonly appliedIndex: number
  /** Whether the end of the log was damaged. */
  readonly inDoubt: boolean
  readonly removed: readonly number[]
}

export interface Recovery {
  readonly plan: RecoveryPlan
  /** Absent without consent. */
  readonly recovered?: { readonly clusterId: string; readonly nextId: number; readonly clientAddress: string }
}

export interface DoubtPlan {
  readonly id: number
  /** The member may lack entries that it acknowledged up to this term. */
  readonly doubtTerm: number
}

/** Makes the member the only voter of a new cluster. Throws ILLEGAL_OPERATION unless its group has lost the majority. */
export async function recoverMember(
  member: StoppedMember,
  ask: Pick<Ask, 'describeMember'>,
  consent: Consent<RecoveryPlan>,
): Promise<Recovery> {
  const { config, disk, clock, identity } = member
  const { applied } = await withTables(member, (kv) => verifiedTables(disk, kv))
  const { files, index, shape, damage, inDoubt } = await openOfflineLog(disk, clock, LOG_LIMITS)
  await files.close()
  const { lastIndex } = index
  if (damage !== undefined || lastIndex < applied.index) {
    const message = `The log is damaged after entry ${lastIndex}. Recover another member, or save this one with "snapshot save --allow-incomplete" and restore that backup.`
    throw new BrokerError('DATA_DAMAGED', message)
  }
  const file = config.members.map(({ id, peer, client }) => ({ id: nodeId(id), peer, client }))
  const { members } = membersOf(identity, index.configurations, file)
  const others = members.filter(({ id }) => id !== config.id)
  const answers = await answersOf(
    ask,
    others.map(({ client }) => client),
  )
  const refusal = recoveryRefusal({ ...identity, id: config.id, lastIndex, members }, answers)
  if (refusal !== undefined) throw new BrokerError('ILLEGAL_OPERATION', refusal)
  const [removed, lastTerm] = [others.map(({ id }) => id), index.termOf(lastIndex)]
  const plan = {
    id: config.id,
    formerClusterId: identity.clusterId,
    lastIndex,
    lastTerm,
    appliedIndex: applied.index,
    inDoubt,
    removed,
  }
  if (!consent(plan)) return { plan }
  const epoch = nextEpoch([identity.clusterId], member.clock.wall(), randomBytes(4).toString('hex'))
  const clusterId = successorOf(identity.clusterId, epoch)
  const own = file.find(({ id }) => id === config.id) ?? broken('a configuration lists its own member')
  const nextId = await forceSingleVoter({ ...member, shape, clusterId, own, appliedIndex: applied.index })
  return { plan, recovered: { clusterId, nextId, clientAddress: own.client } }
}

/** Lets the member vote as if it had lost nothing. Throws ILLEGAL_OPERATION unless it is in doubt. */
export async function clearDoubt(
  { config, disk, logger, identity }: StoppedMember,
  consent: Consent<DoubtPlan>,
): Promise<{ readonly plan: DoubtPlan; readonly isDone: boolean }> {
  const doubtTerm = await readDoubt(disk, logger)
  if (doubtTerm === null) {
    throw new BrokerError('ILLEGAL_OPERATION', `member ${config.id} is not in doubt: it has no ${DOUBT_PATH}`)
  }
  const plan = { id: config.id, doubtTerm }
  if (!consent(plan)) return { plan, isDone: false }
  await recordClearedDoubt(disk, identity.clusterId, doubtTerm)
  await abandonDoubt(disk, logger)
  return { plan, isDone: true }
}

/** The status of each member that answers. */
async function answersOf(
  ask: Pick<Ask, 'describeMember'>,
  endpoints: readonly string[],
): Promise<MemberStatus[]> {
  const asked = await Promise.allSettled(endpoints.map((endpoint) => ask.describeMember(endpoint)))
  return asked.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []))
}
