/** Decides which details of `status` a group's problems need, so that the brief form hides none of them. */
import type { GroupVerdict } from '../../health/status/status-facts.ts'

/** Each pattern matches the codes of findings, and those of the problems that members report. */
const SUBJECTS = [
  ['disk', /disk|^(kept-quota-exceeded|overdue-space)$/],
  ['scrub', /^(log-damaged|messages-unreadable)$/],
  ['digest', /^digests-differ$|diverged$/],
  ['version', /^upgrade-pending$/],
  ['backup', /^backup$/],
  ['security', /tls|^(certificate-refused|access-denied|link-refused)$/],
] as const

export type Subject = (typeof SUBJECTS)[number][0]

export function troubledSubjects({ findings, members }: GroupVerdict): ReadonlySet<Subject> {
  const codes = findings.map((finding) => ('problem' in finding && finding.problem) || finding.code)
  const found = SUBJECTS.filter(([, pattern]) => codes.some((code) => pattern.test(code)))
  const subjects = new Set<Subject>(found.map(([subject]) => subject))
  const statuses = members.flatMap(({ status }) => status ?? [])
  if (new Set(statuses.map((one) => `${one.version} ${one.formatLevelKnown}`)).size > 1)
    subjects.add('version')
  if (statuses.some(({ logCondition }) => (logCondition?.repairedRecords ?? 0) > 0)) subjects.add('scrub')
  return subjects
}
