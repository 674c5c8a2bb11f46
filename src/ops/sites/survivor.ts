/** The input of `site step export`, and the part of a superseded member's log that it must export. */
import { z } from 'zod'
import type { LogIndex } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { supersedes } from '../../dledger/membership/cluster-lineage.ts'
import { divergenceOf } from '../../dledger/membership/divergence.ts'
import { ancestryOf, FAILOVER, FAILOVER_HISTORY } from '../../dledger/membership/failover-history.ts'
import type { MemberSurvey } from '../../dledger/membership/member-survey.ts'

/** The history of the surviving cluster. It lists no failover if none of that cluster's members has followed one. */
export const SURVIVOR = FAILOVER_HISTORY.extend({
  clusterId: z.string().optional(),
  /** The failovers of all branches, for a member that joined its branch after the fork. */
  known: z.array(FAILOVER).optional(),
})
export type Survivor = z.output<typeof SURVIVOR>

/**
 * The entry after which the member may have messages that the survivor lacks; `undefined` if no common ancestor is known.
 * Throws ILLEGAL_OPERATION unless the survivor supersedes the member's cluster.
 */
export function lostAfter(survey: MemberSurvey, survivor: Survivor): LogIndex | undefined {
  const { failovers, known = [], clusterId = failovers.at(-1)?.clusterId ?? '' } = survivor
  if (!supersedes(clusterId, survey.clusterId)) {
    const message = `this history does not supersede cluster ${survey.clusterId}: take it from a member of the active site`
    throw new BrokerError('ILLEGAL_OPERATION', message)
  }
  const own = ancestryOf(survey.clusterId, [...survey.failovers, ...known])
  return divergenceOf({ ...survey, failovers: own }, failovers)?.lostAfter
}
