/** Rates the problems that a running member reports about itself. */
import { problemsIn } from '../../health/status/member/member-problems.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import { about, type Finding } from './finding.ts'

export function checkReportedProblems(endpoint: string, status: MemberStatus | undefined): Finding[] {
  const finding = about('member', endpoint)
  return problemsIn(status).map(({ code, text }) =>
    code === 'history-diverged'
      ? finding.failure(text, 'keep the data of this member, and run status for the remedy')
      : finding.warning(text, 'run status for the state of the group'),
  )
}
