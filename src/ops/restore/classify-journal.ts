/** Finds the unfinished restore that must end before another command repairs its groups. */
import type { Situation } from '../../health/advice/situation.ts'
import type { OpenedDeployment } from '../deploy/open-deployment.ts'
import type { Claim } from '../record/claim-hosts.ts'
import { journalFlags, unfinishedRestore } from './restore-journal.ts'

/** The groups of an unfinished restore may have both old and restored members. */
export function classifyJournal(
  { directory, absentHosts }: OpenedDeployment,
  { keeper, facts }: Claim,
): Situation {
  const journal = unfinishedRestore(directory, keeper.record?.unfinished.restore, facts)
  if (journal === undefined) return {}
  const restore = {
    ...journalFlags(journal),
    ...(absentHosts.length > 0 && { 'without-host': absentHosts.join(',') }),
  }
  return { journal: { is: 'restore', fact: 'a restore is unfinished', restore } }
}
