/** Fails all broker groups over to a site. A repeat finishes an interrupted failover. */
import { randomBytes } from 'node:crypto'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { divergenceOf, type FailoverPlan, planFailover } from '../../dledger/membership/failover-plan.ts'
import { majorityOf } from '../../raft/quorum.ts'
import {
  type AbsentMember,
  awaitLeaderSites,
  follow,
  groupsOf,
  onPresent,
  readHistories,
  type SiteMember,
  type SiteMembers,
  stopAndSurvey,
  type Surveyed,
} from './site-members.ts'

export interface FailoverRequest {
  readonly to: string
  readonly acceptDataLoss?: boolean
  readonly allowMinority?: boolean
}

export interface GroupFailover {
  readonly group: string
  /** The end of the log that the group continues. Missing if the group needs no new failover. */
  readonly lastIndex: number | undefined
  readonly lastEntryTimeMs: number | undefined
  readonly absent: readonly AbsentMember[]
}

export interface FailoverResult {
  readonly groups: readonly GroupFailover[]
  readonly done: boolean
}

interface Job {
  readonly result: GroupFailover
  readonly plan: FailoverPlan
  readonly surveys: readonly Surveyed[]
}

/** Longer than an election, but short, because every real failover waits this long. */
const LEADER_WAIT_MS_MAX = 5_000

const AT_STAKE = `What may be lost: whatever the other site acknowledged after these times. Its later messages are missing until "site return" saves them, messages consumed since then are delivered again, and later changes to topics and users are undone.
Keep clients away from the other site: while it is cut off from this one, it can still accept messages.`

/** `done` is false if consent is missing; no data has changed then. The site's members are started again in either case. */
export async function failOver(cluster: SiteMembers, request: FailoverRequest): Promise<FailoverResult> {
  const { report } = cluster
  const members = cluster.members.filter(({ site }) => site === request.to)
  const leaders = await awaitLeaderSites(cluster, LEADER_WAIT_MS_MAX)
  for (const [group] of groupsOf(members)) {
    const site = leaders.get(group)
    if (site === request.to) report(`${group} is already active at ${site}.`)
    else if (site !== undefined) {
      const message = `${group} still has a leader at site ${site}. Use "site switch", which loses nothing, or stop the members there first. --broker-group selects a single group`
      throw new BrokerError('ILLEGAL_OPERATION', message)
    }
  }
  try {
    const leaderless = groupsOf(members).filter(([group]) => !leaders.has(group))
    const jobs = await all(leaderless.map(([group, own]) => planGroup(group, own, request)))
    for (const job of jobs) report(planText(job))
    const mayLose = jobs.some(({ plan }) => plan.failover !== undefined)
    if (mayLose) report(AT_STAKE)
    const done = !mayLose || request.acceptDataLoss === true
    if (done && mayLose) await cluster.onChange?.()
    if (done) await all(jobs.map(execute))
    if (done)
      for (const [group, own] of groupsOf(members)) if (leaders.has(group)) await addLateMembers(own, report)
    return { groups: jobs.map(({ result }) => result), done }
  } finally {
    const { absent } = await onPresent(members, (member) => member.start())
    for (const { host, reason } of absent) report(`warning: a member on ${host} was not started: ${reason}`)
  }
}

async function planGroup(
  group: string,
  members: readonly SiteMember[],
  request: FailoverRequest,
): Promise<Job> {
  const { results: surveys, absent } = await onPresent(members, stopAndSurvey)
  const refusal = (reason: string): BrokerError =>
    new BrokerError(
      'ILLEGAL_OPERATION',
      [`${group}: ${reason}`, ...absent.map((one) => one.reason)].join('\n'),
    )
  if (surveys.length > 0 && surveys.length < majorityOf(members.length) && request.allowMinority !== true)
    throw refusal(
      `only ${surveys.length} of ${members.length} members at ${request.to} are present, and the others may have more of the log. Bring them back, or add --allow-minority`,
    )
  try {
    const plan = planFailover(surveys, randomBytes(4).toString('hex'))
    const source = surveys.find(({ id }) => id === plan.failover?.sourceId)
    const end = { lastIndex: source?.log.lastIndex, lastEntryTimeMs: source?.lastEntryTimeMs }
    return { plan, surveys, result: { group, ...end, absent } }
  } catch (error) {
    throw error instanceof BrokerError ? refusal(error.message) : error
  }
}

function planText({ plan, result: { group, lastIndex, lastEntryTimeMs, absent } }: Job): string {
  const time = lastEntryTimeMs === undefined ? '' : `, written at ${new Date(lastEntryTimeMs).toISOString()}`
  return [
    plan.failover === undefined
      ? `${group} can elect a leader at this site, and needs no new failover.`
      : `${group} continues from entry ${lastIndex} of member ${plan.failover.sourceId}${time}. Voters: ${plan.followers.toSorted((a, b) => a - b).join(', ')}.`,
    ...plan.excluded.map((id) => `  Member ${id} is left out until "site return", because its log differs.`),
    ...absent.map(({ host, reason }) => `  The member on ${host} is left out until "site return": ${reason}`),
  ].join('\n')
}

async function execute({ plan, surveys, result }: Job): Promise<void> {
  const followers = plan.followers.flatMap((id) => surveys.filter((one) => one.id === id))
  try {
    for (const part of [followers.slice(0, 1), followers.slice(1)])
      await all(part.map(({ member }) => follow(member, plan.failovers)))
  } catch (cause) {
    const message = `${messageOf(cause)}\nThe failover of ${result.group} is unfinished. Fix the cause, and repeat the command.`
    throw new BrokerError('INCOMPLETE', message, { cause })
  }
}

/** Completes a group that has elected a leader although some of the site's members missed its failover. */
async function addLateMembers(members: readonly SiteMember[], report: SiteMembers['report']): Promise<void> {
  const { old, failovers } = await readHistories(members)
  for (const member of old) {
    const survey = await stopAndSurvey(member)
    if (divergenceOf(survey, failovers)?.hasOwnEntries === false) await follow(member, failovers)
    else report(`  Member ${survey.id} is left out until "site return", because its log differs.`)
  }
}

/** Like `Promise.all`, but no work continues after the rejection. */
async function all<Result>(work: readonly Promise<Result>[]): Promise<Result[]> {
  await Promise.allSettled(work)
  return Promise.all(work)
}
