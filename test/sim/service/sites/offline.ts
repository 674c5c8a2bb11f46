/** Runs the production steps of a failover or a return on a stopped member, and crashes inside them. */
import type { Prng } from '../../../../src/base/prng.ts'
import { loadVerifiedMachine } from '../../../../src/broker/load-machine.ts'
import type { Failover } from '../../../../src/dledger/membership/failover-history.ts'
import {
  followFailovers,
  type OfflineMember,
  surveyMember,
} from '../../../../src/dledger/membership/failover-member.ts'
import type { MemberSurvey } from '../../../../src/dledger/membership/member-survey.ts'
import { finishCut } from '../../../../src/dledger/set-aside/log-cut.ts'
import { installSnapshot, isSnapshotReceived } from '../../../../src/dledger/snapshot/snapshot-install.ts'
import { isCorruption } from '../../../../src/dledger/tables/tables-damaged.ts'
import type { Cluster } from '../cluster.ts'
import type { ServiceMember } from '../member.ts'
import { LOG_SHAPE } from '../settings.ts'
import { identityOf } from './membership.ts'

/** About the number of disk changes in `followFailovers`. */
const CHANGES_MAX = 80

export async function openOffline(cluster: Cluster, member: ServiceMember): Promise<OfflineMember> {
  member.stop(false)
  const { id, directory } = member
  const { disk } = directory
  const logger = cluster.loggerOf(id)
  await finishCut(disk, cluster.clock)
  if (await isSnapshotReceived(disk)) directory.loseTables()
  await installSnapshot(disk, directory.kv, logger)
  const tablesIndex = await loadVerifiedMachine(directory.kv).then(
    ({ machine }) => machine.appliedIndex,
    (error: unknown) => (isCorruption(error) ? undefined : Promise.reject(error)),
  )
  const identity = await identityOf(cluster, member)
  const dropTables = async (): Promise<void> => directory.loseTables()
  return { disk, clock: cluster.clock, logger, limits: LOG_SHAPE, identity, tablesIndex, dropTables }
}

export async function survey(cluster: Cluster, members: readonly ServiceMember[]): Promise<MemberSurvey[]> {
  const surveys: MemberSurvey[] = []
  for (const member of members) surveys.push(await surveyMember(await openOffline(cluster, member)))
  return surveys
}

/** Returns false if the step crashed. The host can lose power after a completed step too. */
export async function follow(
  cluster: Cluster,
  member: ServiceMember,
  failovers: readonly Failover[],
  prng: Prng,
): Promise<boolean> {
  const offline = await openOffline(cluster, member)
  const { disk } = member.directory
  const crashes = cluster.settings.faults.has('powerCut')
  let changesLeft = crashes && prng.chance(0.5) ? prng.below(CHANGES_MAX) : Number.POSITIVE_INFINITY
  disk.hook = ({ kind, path }) => {
    if (kind === 'read' || kind === 'list' || kind === 'open' || changesLeft-- !== 0) return
    cluster.note(`member ${member.id} crashes offline at ${kind} of ${path}`)
    cluster.tally.add('fault: crash in a failover or return')
    disk.cutPower()
  }
  await followFailovers(offline, failovers).catch((error: unknown) => {
    if (changesLeft >= 0) throw error
  })
  member.directory = member.directory.afterStop(crashes && prng.chance(0.7) ? prng : null)
  return changesLeft >= 0
}
