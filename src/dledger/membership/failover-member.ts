/**
 * The work of a site failover and a return on one stopped member (docs/decisions/sites.md).
 *
 * - Failover: `surveyMember` on the surviving site's members, `planFailover`, then `followFailovers` on the plan's followers.
 * - Return: `readFailovers` at the active site, `surveyMember` on the old members, save the messages of the
 *   `mostComplete` one after its `divergenceOf`, then `followFailovers` on each.
 *
 * A log that is cut at the fork ends in a configuration in which the old site votes. `foundedAt` in the identity
 * cancels such configurations, or the returned members could elect a second leader.
 */
import { assert } from '../../base/assert.ts'
import { type LogIndex, logIndex } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock, FolderDisk, Logger } from '../../base/ports.ts'
import { MetaStore } from '../log/files/meta-store.ts'
import type { LogShape } from '../log/files/segment.ts'
import { LogStore } from '../log/log-store.ts'
import { cutOfflineLog, type OfflineLog, openOfflineLog } from '../log/offline-log.ts'
import { isPartial } from '../log/partial-marker.ts'
import { DoubtFile } from '../repair/doubt-file.ts'
import { finishCut, setAsideLogEnd } from '../set-aside/log-cut.ts'
import { IncomingSnapshot } from '../snapshot/incoming-snapshot.ts'
import { isSnapshotReceived } from '../snapshot/snapshot-install.ts'
import { removeCheckpoint } from '../tables/checkpoint-file.ts'
import { usableCheckpoint } from '../tables/table-recovery.ts'
import { supersededReason } from './cluster-lineage.ts'
import { encodeConfiguration } from './configuration-codec.ts'
import { type Divergence, divergenceOf, isListed } from './divergence.ts'
import { type Failover, GROUP_DETAILS, readFailovers, writeFailovers } from './failover-history.ts'
import { membersOf } from './forced-recovery.ts'
import { type Identity, IdentityStore, type PeerStart } from './identity-store.ts'
import { encodeDetails } from './member-details.ts'
import type { MemberSurvey } from './member-survey.ts'

/** Rule: `finishCut` and `installSnapshot` have completed any interrupted cut and any received snapshot. */
export interface OfflineMember {
  readonly disk: FolderDisk
  readonly clock: Clock
  readonly logger: Logger
  readonly limits: Omit<LogShape, 'segmentBytes'>
  readonly identity: Identity
  /** The last entry that the tables have applied; `undefined` if they are damaged. */
  readonly tablesIndex: LogIndex | undefined
  /** Durably deletes the tables and the message index. */
  readonly dropTables: () => Promise<void>
}

/** Changes nothing. Throws DATA_DAMAGED if the vote, the log's base or its synced mark is unreadable. */
export async function surveyMember(member: OfflineMember): Promise<MemberSurvey> {
  // A killed step may have renamed the identity without syncing it, and a plan must not rely on that.
  await member.disk.syncFolder('.')
  const log = await openOfflineLog(member.disk, member.clock, member.limits, { trustsIndexFiles: true })
  await log.files.close()
  return surveyOf(member, log)
}

/**
 * Moves the member to the cluster of the last of `failovers`, and sets aside whatever that cluster lacks. The directory is
 * fenced meanwhile, and the call can be repeated after a crash. Throws ILLEGAL_OPERATION before any change.
 */
export async function followFailovers(member: OfflineMember, failovers: readonly Failover[]): Promise<void> {
  const { disk, clock, limits, identity } = member
  const last = failovers.at(-1)
  assert(last !== undefined, 'there is a failover to follow')
  const isSource = identity.memberId === last.sourceId
  await finishCut(disk, clock)
  let log = await openOfflineLog(disk, clock, limits, { trustsIndexFiles: true })
  try {
    if (identity.clusterId !== last.clusterId) {
      const survey = await surveyOf(member, log)
      const divergence = checkedDivergence(survey, failovers, last)
      await IdentityStore.fenceStopped(disk, identity, supersededReason(last.clusterId, identity.clusterId))
      // The source loses no readable entry, and the group continues from its tables.
      const isCut = !isSource && (divergence.commonIndex < log.index.lastIndex || log.damage !== undefined)
      const logBytes = log.index.bytes
      if (isCut) {
        await setAsideLogEnd(member, log, divergence.commonIndex, last.clusterId)
        await log.files.close()
        log = await openOfflineLog(disk, clock, limits, { trustsIndexFiles: true })
      }
      await rewind(isCut ? { ...member, tablesIndex: undefined } : member, log, divergence, logBytes)
      await resetVote(member, last)
      // A repeat after a crash needs the member's own branch. Version 0.3.0 ignores whatever follows its cluster.
      const discarded = survey.failovers.filter(
        (own) => !failovers.some((one) => one.clusterId === own.clusterId),
      )
      await writeFailovers(disk, [...failovers, ...discarded])
      // The old configurations lose their effect, or their voters could elect a second leader under the new id.
      const known = last.details.members.map(({ id, peer, client }) => ({ id, peer, client }))
      const founded = {
        ...identity,
        members: [],
        foundedAt: last.log.lastIndex,
        known,
        peers: survivingPeers(identity, last),
      }
      await IdentityStore.succeed(disk, founded, last.clusterId)
    }
  } finally {
    await log.files.close()
  }
  if (isSource && log.index.lastIndex === last.log.lastIndex)
    await appendConfiguration(member, log.shape, last)
}

async function surveyOf(member: OfflineMember, { index, inDoubt }: OfflineLog): Promise<MemberSurvey> {
  const { disk, logger, identity, tablesIndex = -1 } = member
  assert(!(await isSnapshotReceived(disk)), 'a received snapshot is installed before a survey')
  const { memberId: id, clusterId, folderId, fenced } = identity
  const { base, lastIndex } = index
  const meta = await MetaStore.open(disk, { create: false }, logger)
  await meta.close()
  const failovers = await readFailovers(disk, clusterId)
  const { members, highestId, advertised } = membersOf(identity, index.configurations, [])
  const { voters, votersOutgoing } = advertised.configuration
  const logged = GROUP_DETAILS.parse({ highestId, members })
  const details = members.length > 0 ? logged : (failovers.at(-1)?.details ?? logged)
  const stateIndex =
    tablesIndex >= base.index ? tablesIndex : ((await usableCheckpoint(member, base.index)) ?? 0)
  const defects: readonly (readonly [boolean, string])[] = [
    [lastIndex === 0 || !details.members.some((one) => one.id === id), 'has not copied the log yet'],
    [details.members.every(({ site }) => site === undefined), 'belongs to a group without sites'],
    [stateIndex < base.index, 'has neither usable tables nor a checkpoint'],
    [stateIndex > lastIndex, `has a log that is damaged after entry ${lastIndex}`],
    [await isPartial(disk), 'deleted old segments to make room, and has not caught up since'],
  ]
  return {
    id,
    clusterId,
    folderId,
    fenced,
    term: meta.hardState.term,
    log: { runs: [{ first: base.index, term: base.term }, ...index.termRuns], lastIndex },
    startPosition: base.position,
    appliedIndex: logIndex(Math.min(Math.max(stateIndex, base.index), lastIndex)),
    inDoubt,
    defect: defects.find(([applies]) => applies)?.[1],
    quorums: [[...voters], [...votersOutgoing]].filter((ids) => ids.length > 0),
    details,
    failovers,
  }
}

function checkedDivergence(survey: MemberSurvey, failovers: readonly Failover[], last: Failover): Divergence {
  const { id, clusterId, log } = survey
  const divergence = divergenceOf(survey, failovers)
  if (divergence === undefined || !isListed(survey, failovers)) {
    const message = `member ${id} of cluster ${clusterId} is not part of the failovers that led to ${last.clusterId}: give it the newest history. If it has that, save its messages with "site step export", run "data set-aside", and add it as a new member`
    throw new BrokerError('ILLEGAL_OPERATION', message)
  }
  const isAsPlanned = divergence.commonIndex === last.log.lastIndex && log.lastIndex === last.log.lastIndex
  if (id === last.sourceId && (!isAsPlanned || divergence.lacksSegments))
    throw new BrokerError(
      'ILLEGAL_OPERATION',
      `the log of member ${id} has changed since the failover was planned`,
    )
  return divergence
}

/** The successor may give an id of the discarded branch to another data directory, which the old record would refuse. */
export function survivingPeers({ peers }: Pick<Identity, 'peers'>, { details }: Failover): Identity['peers'] {
  const isSurviving = ([id, start]: [string, PeerStart]): boolean =>
    details.members.some((one) => String(one.id) === id && ['', start.folderId].includes(one.folderId))
  return Object.fromEntries(Object.entries(peers).filter(isSurviving))
}

/** Deletes the state before the log, because a repeat recognizes state that is ahead by the log. */
async function rewind(
  member: OfflineMember,
  log: OfflineLog,
  divergence: Divergence,
  logBytes: number,
): Promise<void> {
  const { disk, clock, tablesIndex = Infinity } = member
  const { lacksSegments } = divergence
  const { base, lastIndex } = log.index
  // On a tight disk, the set-aside copy has taken common entries too.
  const commonIndex = logIndex(Math.min(divergence.commonIndex, lastIndex))
  await IncomingSnapshot.discard(disk)
  const keepsCheckpoint =
    !lacksSegments && ((await usableCheckpoint(member, base.index)) ?? Infinity) <= commonIndex
  // The message index may be ahead of the tables, so any cut drops both.
  const keepsTables = !lacksSegments && commonIndex === lastIndex && tablesIndex <= lastIndex
  if (!keepsCheckpoint) await removeCheckpoint(disk)
  if (!keepsTables) await member.dropTables()
  const needsSnapshot = base.index > 0 && !keepsCheckpoint && !(keepsTables && tablesIndex >= base.index)
  // A snapshot is assembled beside the log, and the successor's log may have grown.
  const lacksRoom = needsSnapshot && (await disk.space()).freeBytes < 2 * logBytes
  await cutOfflineLog(log, clock, lacksRoom ? logIndex(0) : commonIndex)
}

/** The member has neither voted nor acknowledged in the successor, so a higher term or a doubt would only force an election. */
async function resetVote({ disk, logger }: OfflineMember, { term, sourceId }: Failover): Promise<void> {
  const meta = await MetaStore.open(disk, { create: false }, logger)
  try {
    await meta.reset({ term, votedFor: sourceId })
  } finally {
    await meta.close()
  }
  await (await DoubtFile.open(disk, term)).clear()
}

async function appendConfiguration(
  { disk, clock, logger }: OfflineMember,
  shape: LogShape,
  { term, details, log: { lastIndex } }: Failover,
): Promise<void> {
  const learners = details.members.filter(({ goal }) => goal === 'standby').map(({ id }) => id)
  const voters = details.members.map(({ id }) => id).filter((id) => !learners.includes(id))
  const configuration = { voters, votersOutgoing: [], learners, details: encodeDetails(details) }
  const log = await LogStore.open(
    disk,
    { ...shape, clock, create: false, term, committedIndex: lastIndex },
    logger,
  )
  try {
    const body = [encodeConfiguration(configuration)]
    await log.write([
      { cut: null, records: [log.prepareRecord(term, logIndex(lastIndex + 1), body, configuration)] },
    ])
  } finally {
    await log.close()
  }
}
