/** Brings back every member that a failover has superseded. A repeat finishes the work, and includes members that were absent. */
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { Failover } from '../../dledger/membership/failover-history.ts'
import { divergenceOf, mostComplete } from '../../dledger/membership/failover-plan.ts'
import { LostFiles, type LostFile } from './lost-files.ts'
import {
  type AbsentMember,
  awaitLeaderSites,
  follow,
  groupsOf,
  historyText,
  onPresent,
  readHistories,
  type SiteMembers,
  stopAndSurvey,
  type Surveyed,
} from './site-members.ts'

const LEADER_WAIT_MS_MAX = 30_000

export interface ReturnRequest {
  /** The directory for the files of lost messages. */
  readonly output: string
  /** Continue if the messages cannot be saved. */
  readonly acceptDataLoss?: boolean
}

export interface GroupReturn {
  readonly group: string
  /** The hosts of the members that this run brought back. */
  readonly returned: readonly string[]
  /** The files that this run wrote. */
  readonly files: readonly LostFile[]
  readonly absent: readonly AbsentMember[]
}

export async function returnSite(cluster: SiteMembers, request: ReturnRequest): Promise<GroupReturn[]> {
  const leaders = await awaitLeaderSites(cluster, LEADER_WAIT_MS_MAX)
  const groups: GroupReturn[] = []
  for (const [group, members] of groupsOf(cluster.members)) {
    const result = await returnGroup(group, leaders.get(group), { ...cluster, members }, request)
    const { returned, absent } = result
    cluster.report(
      returned.length > 0
        ? `${group}: the members on ${returned.join(', ')} are back.`
        : `${group}: no member was brought back.`,
    )
    for (const { host, reason } of absent)
      cluster.report(
        `warning: ${group} on ${host} is left out, and may hold further messages. Repeat the command for it: ${reason}`,
      )
    groups.push(result)
  }
  return groups
}

async function returnGroup(
  group: string,
  leaderSite: string | undefined,
  { members, report, onChange }: SiteMembers,
  request: ReturnRequest,
): Promise<GroupReturn> {
  const histories = await readHistories(members)
  const { current, old, failovers } = histories
  // Without a working successor, the old members may have the only usable copy.
  if (!current.some(({ member }) => member.site === leaderSite))
    refuse(
      [
        `${group} has no reachable leader in its newest cluster: finish "site failover" first`,
        ...histories.absent.map(({ reason }) => reason),
      ].join('\n'),
    )
  const clusterIds = new Set(current.map(({ clusterId }) => clusterId))
  if (clusterIds.size > 1)
    refuse(
      `${group} has members of the unrelated clusters ${[...clusterIds].join(' and ')}: replace those of one with new members`,
    )
  if (old.length > 0 && failovers.length === 0)
    refuse(`no reachable member of ${group} took part in its failover: replace the old members with new ones`)
  if (old.length > 0) await onChange?.()
  const surveys = await onPresent(old, stopAndSurvey)
  const files: LostFile[] = []
  for (const clusterId of new Set(surveys.results.map((one) => one.clusterId))) {
    const holders = surveys.results.filter(
      (one) => one.clusterId === clusterId && divergenceOf(one, failovers) !== undefined,
    )
    files.push(...(await saveMessages(holders, failovers, request, report)))
  }
  const followed = await onPresent(
    surveys.results.map(({ member }) => member),
    async (member) => {
      await follow(member, failovers)
      return member
    },
  )
  // An interrupted run may have left a member stopped after its return.
  const earlier = current.filter(({ member }) => failovers.length > 0 && member.site !== leaderSite)
  const started = await onPresent([...followed.results, ...earlier.map(({ member }) => member)], (member) =>
    member.start(),
  )
  const absent = [histories, surveys, followed, started].flatMap((step) => step.absent)
  return { group, returned: followed.results.map(({ host }) => host), files, absent }
}

/** Saves the messages of the most complete of `holders`, which are of one cluster, or of the next one if that fails. */
async function saveMessages(
  holders: readonly Surveyed[],
  failovers: readonly Failover[],
  request: ReturnRequest,
  report: SiteMembers['report'],
): Promise<LostFile[]> {
  const best = mostComplete(holders)
  if (best === undefined) return []
  const { member, clusterId } = best
  const files = new LostFiles(request.output, `${member.group}-${clusterId}`)
  if (await files.covers(best.log)) return []
  try {
    const input = historyText(failovers)
    const file = await files.add((output) =>
      member.run(['site', 'step', 'export', '-', '--json'], { input, output }),
    )
    await files.cover(holders.map(({ log }) => log))
    if (file === undefined) return []
    report(`${member.group}: messages that only the old site had: ${file.messages}, saved in ${file.path}`)
    for (const warning of file.warnings) report(`warning: ${warning}`)
    return [file]
  } catch (error) {
    const others = holders.filter((one) => one !== best)
    const hasCopy = others.some((one) => endOf(one) === endOf(best))
    const failure = `the messages of ${member.group} on ${member.host} cannot be saved: ${messageOf(error)}`
    if (!hasCopy && request.acceptDataLoss !== true)
      refuse(
        `${failure}\nIts data is unchanged. Fix the cause, or add --accept-data-loss to continue without them`,
      )
    report(`warning: ${failure}`)
    return saveMessages(others, failovers, request, report)
  }
}

function refuse(message: string): never {
  throw new BrokerError('ILLEGAL_OPERATION', message)
}

/** Identifies a log within its cluster. */
function endOf({ log }: Surveyed): string {
  return `${log.runs.at(-1)?.term}/${log.lastIndex}`
}
