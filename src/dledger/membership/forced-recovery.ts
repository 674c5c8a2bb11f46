/**
 * Recovers from a permanently lost majority, on a stopped survivor. It becomes the only voter of a successor cluster
 * and commits its whole log at its next start (docs/decisions/replication.md). Each step is durable before the next:
 *
 * 1. The identity gets the successor's cluster id. From here on no old member exchanges an entry or a vote with it.
 * 2. The term advances.
 * 3. A configuration with this member as the only voter is appended in that term.
 * 4. The identity records where the successor begins, which fences the offsets of classic consumers.
 *
 * After a crash before step 3 the member has its whole log and no quorum, and the recovery is run again.
 */
import { assert } from '../../base/assert.ts'
import { type LogIndex, logIndex, nodeId, term } from '../../base/brand.ts'
import type { Clock, Disk, Logger } from '../../base/ports.ts'
import type { ConfigurationAt } from '../../raft/types.ts'
import { encodeConfiguration } from './configuration-codec.ts'
import { type Identity, IdentityStore } from './identity-store.ts'
import { KnownMembers } from './known-members.ts'
import { LogStore } from '../log/log-store.ts'
import { encodeDetails, type MemberAddresses } from './member-details.ts'
import { MetaStore } from '../log/files/meta-store.ts'
import type { LogShape } from '../log/files/segment.ts'

export interface ForcedRecovery {
  readonly disk: Disk
  readonly clock: Clock
  readonly logger: Logger
  readonly shape: LogShape
  readonly identity: Identity
  /** The successor's id (cluster-lineage.ts). */
  readonly clusterId: string
  /** The survivor's addresses after the recovery. */
  readonly own: MemberAddresses
  /** The tables have applied the log up to here. */
  readonly appliedIndex: LogIndex
}

/** Returns the id for the next new member. Throws STORAGE_FAILED, or DATA_DAMAGED (before step 1) for a corrupt log. */
export async function forceSingleVoter(recovery: ForcedRecovery): Promise<number> {
  const { disk, clock, logger, shape, identity, clusterId, own, appliedIndex } = recovery
  assert(own.id === identity.memberId, 'the survivor keeps its id')
  const meta = await MetaStore.open(disk, { create: false }, logger)
  try {
    const options = {
      ...shape,
      clock,
      create: false,
      term: meta.hardState.term,
      committedIndex: appliedIndex,
    }
    const log = await LogStore.open(disk, options, logger)
    try {
      // The log still holds the old configurations, in which a new member must not find its own id.
      const highestId = nodeId(Math.max(own.id, membersOf(identity, log.configurations, []).highestId))
      const members = [{ ...own, folderId: identity.folderId, goal: 'none', replaces: 0 } as const]
      const details = encodeDetails({ highestId, members })
      const configuration = { voters: [own.id], votersOutgoing: [], learners: [], details }
      await IdentityStore.succeed(disk, identity, clusterId)
      const next = term(meta.hardState.term + 1)
      await meta.save({ term: next, votedFor: own.id })
      const body = [encodeConfiguration(configuration)]
      const record = log.prepareRecord(next, logIndex(log.lastIndex + 1), body, configuration)
      await log.write([{ cut: null, records: [record] }])
      const founded = { ...identity, members: [], foundedAt: record.index - 1 }
      await IdentityStore.succeed(disk, founded, clusterId)
      return highestId + 1
    } finally {
      await log.close()
    }
  } finally {
    await meta.close()
  }
}

/** The members of the group as a stopped member knows them. `file` has the addresses of its configuration file. */
export function membersOf(
  { members: founders, known = [], foundedAt = 0 }: Pick<Identity, 'members' | 'known' | 'foundedAt'>,
  configurations: readonly ConfigurationAt[],
  file: readonly MemberAddresses[],
): KnownMembers {
  const members = new KnownMembers(founders, [...known, ...file])
  const latest = configurations.findLast(({ index }) => index > foundedAt)
  if (latest !== undefined) members.follow({ latest, committed: latest.configuration })
  return members
}
