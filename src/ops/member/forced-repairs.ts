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
import { LOG_LIMITS, type StoppedMember, withTables } from './offline-member.ts'
import { recoveryRefusal, type Survivor } from './recovery-judge.ts'
import { type MemberPorts, probeMember, refusalsAmong, stopAtRefusals } from '../probe.ts'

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
  ports: MemberPorts,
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
  // The file may have newer addresses than the log of a member that was down.
  await requireLostMajority(
    { ...identity, id: config.id, lastIndex, members },
    [...members, ...file],
    ports,
  ).catch((cause: unknown) => {
    if (identity.fenced === undefined || !(cause instanceof BrokerError)) throw cause
    const fence = `member ${config.id} is fenced, and cannot start on this data. ${identity.fenced}`
    throw new BrokerError(cause.code, `${fence}.\nThe recovery is refused: ${cause.message}`, { cause })
  })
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

/** Probes the other members at `addresses`, and throws ILLEGAL_OPERATION unless the survivor may be recovered. */
export async function requireLostMajority(
  survivor: Survivor,
  addresses: readonly { readonly id: number; readonly client: string; readonly peer: string }[],
  ports: MemberPorts,
): Promise<void> {
  const others = new Map(
    addresses.filter(({ id }) => id !== survivor.id).map((one) => [`${one.client} ${one.peer}`, one]),
  )
  const results = await Promise.all([...others.values()].map((one) => probeMember(one, ports)))
  const refusal = recoveryRefusal(
    survivor,
    results.flatMap((one) => (one.type === 'answers' ? one.answer : [])),
  )
  if (refusal !== undefined) throw new BrokerError('ILLEGAL_OPERATION', refusal)
  stopAtRefusals(
    refusalsAmong(results),
    'the majority may not be lost',
    `Nothing was changed. Start member ${survivor.id} and follow "status". To let this command ask those members, add --ca FILE and --profile FILE. If their data is lost, stop whatever listens at these addresses, and repeat the command (docs/operating/recovery.md#silence-and-refusal).`,
  )
}
