/** The plain data that `status` passes between its stages: gathering, judging and printing. */
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import type { StandbyStatus } from '../../rpc/generated/monitor-types.ts'
import { who } from '../findings/declaration.ts'
import type { ReportedFinding } from '../findings/finding.ts'

/** A member that is further behind than this is catching up or stuck. */
export const LAG_ENTRIES_MAX = 1_000

/** What kept a server that is running from serving `status`. */
export type Denial = 'credentials' | 'tls'

/** The status that one member reported, or the reason why it did not answer. */
export interface MemberFacts {
  /** 0 if the member's id is unknown. */
  readonly id: number
  /** The `host:port` under which the member is listed. */
  readonly endpoint: string
  /** Set if the member answered at another address than `endpoint`, such as a new one that its group has not recorded. */
  readonly answeredAt?: string
  /** `undefined` if the member did not answer. */
  readonly status: MemberStatus | undefined
  /** Why the member did not answer; empty if it did. */
  readonly error: string
  /** Set if the member is running but did not serve the call. */
  readonly denied?: Denial | undefined
  /** Set if the call failed in any other way than by silence. */
  readonly hasRefused?: true | undefined
  /**
   * The other member that answers at its address. A foreign one belongs to another cluster or group. A namesake's group
   * has the same name and another origin, as after a restore.
   */
  readonly occupant?: { readonly id: number; readonly isForeign: boolean; readonly isNamesake?: true }
}

export interface SupersededMember extends MemberFacts {
  /** The cluster id of the newest known epoch. */
  readonly successorId: string
}

/** One broker group with all its listed members, reachable or not, in the order of their ids. */
export interface GroupFacts {
  readonly group: string
  readonly members: readonly MemberFacts[]
  /** Running members of the epochs that this one has superseded, by a site failover or `member recover`. */
  readonly superseded?: readonly SupersededMember[]
  /** The members of the other groups that were found. */
  readonly others?: readonly MemberFacts[]
  /** Entry points that do not answer and are not the address of any member. */
  readonly failedEndpoints?: readonly Pick<MemberFacts, 'endpoint' | 'error' | 'denied' | 'hasRefused'>[]
}

/** Member `from` has no peer connection to member `to`. */
export interface BrokenLink {
  readonly from: number
  readonly to: number
}

/** The verdicts, from best to worst. */
export const VERDICTS = ['healthy', 'degraded', 'refusing sends', 'no leader', 'unreachable'] as const

/**
 * `healthy`: no problem was found. `degraded`: writes work despite a problem. `refusing sends`: the leader lacks disk space or
 * memory for any send. `no leader`: members answer, but cannot commit. `unreachable`: no member answers.
 */
export type Verdict = (typeof VERDICTS)[number]

/** The verdict on one broker group, with its reasons and advice. */
export interface GroupVerdict extends Pick<GroupFacts, 'failedEndpoints'> {
  readonly group: string
  readonly clusterId: string
  /** `active` or `draining`. Absent unless the group belongs to a cluster. */
  readonly state?: string
  readonly verdict: Verdict
  /** One line: how many members, how many may fail, who leads. */
  readonly summary: string
  /** Decisions read these. The sentences of `reasons`, `warnings`, `advice` and `standby` are derived from them. */
  readonly findings: readonly ReportedFinding[]
  /** Why the group is not healthy, in sentences. */
  readonly reasons: readonly string[]
  /** Problems that do not affect the verdict, such as a name server that is down. */
  readonly warnings: readonly string[]
  /** What the members report about their security. It does not affect the verdict. */
  readonly securityNotes: readonly string[]
  /** What to do about reasons and warnings, in sentences. */
  readonly advice: readonly string[]
  /** 0 without a leader. */
  readonly leaderId: number
  readonly term: number
  /** How many more voters can fail, whichever they are, without stopping writes; 0 without a leader. */
  readonly margin: number
  /** As reported by the members that answer. */
  readonly brokenLinks: readonly BrokenLink[]
  /** Standbys included. */
  readonly members: readonly MemberFacts[]
  /** Absent unless the group has a standby. It does not affect the verdict. */
  readonly standby?: StandbyStatus
}

/**
 * The verdict without the findings about kept data, for whatever waits for health before it stops or changes a member.
 * No wait ends those findings, and they make no restart less safe.
 */
export function operatingVerdict({ verdict, findings }: GroupVerdict): Verdict {
  if (verdict !== 'degraded') return verdict
  const faults = findings.filter(({ severity }) => severity === 'fault')
  return faults.length > 0 && faults.every(({ code }) => code === 'kept-quota-exceeded') ? 'healthy' : verdict
}

/** The members that are not standbys. */
export function activeMembers({ members, standby }: GroupVerdict): MemberFacts[] {
  return members.filter(({ id }) => !standby?.sites.some(({ memberIds }) => memberIds.includes(id)))
}

/** The sentences of the problems that member `id` reports about itself, and that make its group unhealthy. */
export function reportedProblems({ findings }: GroupVerdict, id: number): string[] {
  return findings
    .filter((one) => one.code === 'member-problem' && one.severity === 'fault' && one.memberId === id)
    .map(({ text }) => text)
}

/** Why the last member of an unreachable group does not answer. */
export function silenceCause({ findings }: GroupVerdict): string | undefined {
  return findings.findLast(
    ({ code, severity }) =>
      severity === 'fault' && (code === 'member-unreachable' || code === 'access-denied'),
  )?.text
}

/** The worst of the verdicts; `unreachable` for an empty list. */
export function worstOf(verdicts: readonly Verdict[]): Verdict {
  if (verdicts.length === 0) return 'unreachable'
  return VERDICTS[Math.max(...verdicts.map((verdict) => VERDICTS.indexOf(verdict)))] ?? 'unreachable'
}

/** Entries that the group has committed and the member has not applied yet; `undefined` when not known. */
export function lagOf(member: MemberFacts, committed: number): number | undefined {
  return member.status === undefined ? undefined : Math.max(0, committed - member.status.appliedIndex)
}

/** The highest index that any member knows to be committed. */
export function committedBy(members: readonly MemberFacts[]): number {
  return Math.max(0, ...members.map((member) => member.status?.commitIndex ?? 0))
}

/** The fields by which a finding names a member. */
export function subjectOf({ id, endpoint }: MemberFacts): { memberId: number; endpoint: string } {
  return { memberId: id, endpoint }
}

/** The name of a member in messages. */
export function memberName(member: MemberFacts): string {
  return who(subjectOf(member))
}
