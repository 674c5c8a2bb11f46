/** What a stopped member reports about its data for a site failover or a return. */
import { z } from 'zod'
import { logIndex, nodeId } from '../../base/brand.ts'
import { FAILOVER, GROUP_DETAILS, LOG_TERMS } from './failover-history.ts'

export const MEMBER_SURVEY = z.object({
  id: z.int().transform(nodeId),
  clusterId: z.string(),
  /** Version 0.3.0 does not report the id of the data directory. */
  folderId: z.string().optional(),
  fenced: z.string().optional(),
  term: z.int(),
  /** The intact log, from its base. */
  log: LOG_TERMS,
  startPosition: z.int(),
  /** The last entry that is known to be committed. */
  appliedIndex: z.int().transform(logIndex),
  /** The log may lack entries that the member has acknowledged. Version 0.3.0 does not report that. */
  inDoubt: z.boolean().optional(),
  /** Why the group cannot continue from this member's data. */
  defect: z.string().optional(),
  /** The voter sets of the latest configuration: two during a change, and none if the log has no configuration. */
  quorums: z.array(z.array(z.int())),
  details: GROUP_DETAILS,
  failovers: z.array(FAILOVER),
})
export type MemberSurvey = z.output<typeof MEMBER_SURVEY>
