/** Decides a site failover, and what a superseded member keeps, from surveys of stopped members. */
import { z } from 'zod'
import { type LogIndex, logIndex, type NodeId, nodeId, term } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { storedSuccessor } from '../../base/text/legacy-text.ts'
import { majorityOf } from '../../raft/quorum.ts'
import { successorOf, supersedes } from './cluster-lineage.ts'
import { FAILOVER, type Failover, GROUP_DETAILS, LOG_TERMS, type LogTerms } from './failover-history.ts'

/** A standby needs a site, so members without one get this name. */
const UNNAMED_SITE = 'former'
/** A failover records this many terms of committed entries. A member that is further behind keeps what it has applied. */
const COMMITTED_RUNS_MAX = 32

export const MEMBER_SURVEY = z.object({
  id: z.int().transform(nodeId),
  clusterId: z.string(),
  fenced: z.string().optional(),
  term: z.int(),
  /** The intact log, from its base. */
  log: LOG_TERMS,
  startPosition: z.int(),
  /** The last entry that is known to be committed. */
  appliedIndex: z.int().transform(logIndex),
  /** Why the group cannot continue from this member's data. */
  defect: z.string().optional(),
  /** The voter sets of the latest configuration: two during a change, and none if the log has no configuration. */
  quorums: z.array(z.array(z.int())),
  details: GROUP_DETAILS,
  failovers: z.array(FAILOVER),
})
export type MemberSurvey = z.output<typeof MEMBER_SURVEY>

export interface FailoverPlan {
  /** `undefined` if the members can elect a leader without a new failover, as after an interrupted one. */
  readonly failover: Failover | undefined
  /** The argument of `followFailovers`. */
  readonly failovers: readonly Failover[]
  /** The members that must run `followFailovers`. Rule: the first one finishes before the others begin. */
  readonly followers: readonly NodeId[]
  /** Members that stay superseded until a return, because they have applied entries that the successor lacks. */
  readonly excluded: readonly NodeId[]
}

/** `surveys` are those of one group's present members at the surviving site. `random` is 8 hex digits. Throws ILLEGAL_OPERATION. */
export function planFailover(surveys: readonly MemberSurvey[], random: string): FailoverPlan {
  const clusterId = newestOf(surveys.map((one) => one.clusterId))
  const current = surveys.filter((one) => one.clusterId === clusterId)
  const alien = surveys.find((one) => !current.includes(one) && !supersedes(clusterId, one.clusterId))
  if (alien !== undefined)
    refuse(`member ${alien.id} belongs to cluster ${alien.clusterId}, not to ${clusterId}`)
  const past = current.map((one) => one.failovers).toSorted((a, b) => b.length - a.length)[0] ?? []
  const idsOf = (some: readonly MemberSurvey[]): NodeId[] => some.map(({ id }) => id)
  const late = surveys.filter((one) => !current.includes(one) && canFollow(one, past))
  if (canElect(current, idsOf(late))) {
    const excluded = surveys.filter((one) => !current.includes(one) && !late.includes(one))
    return { failover: undefined, failovers: past, followers: idsOf(late), excluded: idsOf(excluded) }
  }
  const source = sourceOf(current)
  const { runs, lastIndex } = source.log
  const committedRuns = runs.filter(({ first }) => first <= source.appliedIndex).length
  // A fence names a successor at the lost site, which must be superseded too.
  const known = [clusterId, ...surveys.flatMap(({ fenced = '' }) => storedSuccessor(fenced) ?? [])]
  const fork: Failover = {
    formerClusterId: clusterId,
    clusterId: successorOf(newestOf(known), random),
    sourceId: source.id,
    log: { runs: runs.slice(Math.max(0, committedRuns - COMMITTED_RUNS_MAX)), lastIndex },
    floor: Math.max(...current.map((one) => (one.defect === undefined ? one.startPosition : 0))),
    term: term(Math.max(...surveys.map((one) => one.term)) + 1),
    details: source.details,
  }
  const voters = idsOf([
    source,
    ...surveys.filter((one) => one !== source && canFollow(one, [...past, fork])),
  ])
  const members = source.details.members.map((member): Failover['details']['members'][number] =>
    voters.includes(member.id)
      ? { ...member, replaces: 0, goal: 'none' }
      : { ...member, replaces: 0, goal: 'standby', site: member.site ?? UNNAMED_SITE },
  )
  const failover = { ...fork, details: { ...source.details, members } }
  const excluded = idsOf(surveys).filter((id) => !voters.includes(id))
  return { failover, failovers: [...past, failover], followers: voters, excluded }
}

/** How a superseded member's log relates to that of the newest successor. */
export interface Divergence {
  /** The logs are identical up to here. Below the member's base if retention has deleted the fork there. */
  readonly commonIndex: LogIndex
  /** The successor lacks the member's entries after `commonIndex`, and there are some. */
  readonly hasOwnEntries: boolean
  /** The member has deleted segments that the successor's state may need. */
  readonly lacksSegments: boolean
}

/** `undefined` if none of `failovers` superseded the member's cluster. */
export function divergenceOf(survey: MemberSurvey, failovers: readonly Failover[]): Divergence | undefined {
  const first = failovers.findIndex((one) => one.formerClusterId === survey.clusterId)
  if (first === -1) return undefined
  const missed = failovers.slice(first)
  let commonIndex: number = survey.log.lastIndex
  let hasOwnEntries = false
  // Index and term identify an entry only within one cluster, so each fork is compared with what the previous one left.
  for (const { log } of missed) {
    const committed = log.runs[0]?.first ?? 0
    const kept =
      lastMatch({ ...survey.log, lastIndex: logIndex(commonIndex) }, log) ??
      Math.min(commonIndex, survey.appliedIndex, committed)
    hasOwnEntries ||= kept < commonIndex && kept >= committed
    commonIndex = kept
  }
  const lacksSegments = missed.some(({ floor }) => floor < survey.startPosition)
  return { commonIndex: logIndex(commonIndex), hasOwnEntries, lacksSegments }
}

/**
 * The most up-to-date log (thesis 3.6.1) of those that contain every applied entry. A log with a higher last term may
 * lack one, because a member can apply an entry before it receives the later term that committed it (figure 3.7).
 * Rule: `surveys` are of one cluster.
 */
export function mostComplete<Survey extends MemberSurvey>(surveys: readonly Survey[]): Survey | undefined {
  const [applied] = surveys.toSorted((a, b) => b.appliedIndex - a.appliedIndex)
  if (applied === undefined) return undefined
  return surveys
    .filter((one) => one === applied || (lastMatch(one.log, applied.log) ?? 0) >= applied.appliedIndex)
    .toSorted((a, b) => compareLogs(b.log, a.log))[0]
}

function sourceOf(surveys: readonly MemberSurvey[]): MemberSurvey {
  const source = mostComplete(surveys.filter(({ defect }) => defect === undefined))
  const defects = surveys.map(({ id, defect }) => `member ${id} ${defect}`).join('; ')
  return source ?? refuse(`no member of the site can continue the group, so restore a backup: ${defects}`)
}

/** Whether the member can move to the newest cluster without losing an entry that it has applied. */
function canFollow(survey: MemberSurvey, failovers: readonly Failover[]): boolean {
  const isMember = failovers.at(-1)?.details.members.some(({ id }) => id === survey.id) === true
  return isMember && (divergenceOf(survey, failovers)?.commonIndex ?? -1) >= survey.appliedIndex
}

/** Whether one of `current` can win an election among them and the `late` members, whose logs end before the last fork. */
function canElect(current: readonly MemberSurvey[], late: readonly number[]): boolean {
  const startable = current.filter(({ fenced }) => fenced === undefined)
  return startable.some(({ id, log, quorums }) => {
    const votes = [...late, ...startable.filter((one) => compareLogs(one.log, log) <= 0).map((one) => one.id)]
    const isWon = (voters: readonly number[]): boolean =>
      voters.filter((voter) => votes.includes(voter)).length >= majorityOf(voters.length)
    return quorums.flat().includes(id) && quorums.every(isWon)
  })
}

/** The last entry that both logs list with the same term. */
function lastMatch(one: LogTerms, other: LogTerms): number | undefined {
  const last = Math.min(one.lastIndex, other.lastIndex)
  return [last, ...[...one.runs, ...other.runs].map(({ first }) => first - 1).filter((end) => end < last)]
    .toSorted((a, b) => b - a)
    .find((index) => termAt(one, index) !== undefined && termAt(one, index) === termAt(other, index))
}

function termAt({ runs }: LogTerms, index: number): number | undefined {
  return runs.findLast(({ first }) => first <= index)?.term
}

function compareLogs(one: LogTerms, other: LogTerms): number {
  return (one.runs.at(-1)?.term ?? 0) - (other.runs.at(-1)?.term ?? 0) || one.lastIndex - other.lastIndex
}

function newestOf(clusterIds: readonly string[]): string {
  const newest = clusterIds.find((id) => !clusterIds.some((other) => supersedes(other, id)))
  return newest ?? refuse('no member of the site is present')
}

function refuse(reason: string): never {
  throw new BrokerError('ILLEGAL_OPERATION', reason)
}
