/** Brings back every member that a failover has superseded. A repeat finishes the work, and includes members that were absent. */
import { BrokerError, messageOf } from '../../base/errors.ts'
import { divergenceOf, isListed } from '../../dledger/membership/divergence.ts'
import { mostComplete } from '../../dledger/membership/failover-plan.ts'
import { LostFiles, type LostFile } from './lost-files.ts'
import {
  type AbsentMember,
  awaitLeaderSites,
  evidenceOf,
  follow,
  siteIntent,
  groupsOf,
  isUnstarted,
  onPresent,
  readHistories,
  type SiteMembers,
  stopAndSurvey,
  type Surveyed,
} from './site-members.ts'
import { lostAfter, type Survivor } from './survivor.ts'
import { withoutRevokedHosts } from '../deploy/revoked-advice.ts'
import { type AdvisedError, failure, type Intent, intentOf, reject } from '../situation/admit.ts'
import { withoutSuccessor, withUnrelatedClusters } from '../situation/classify-sites.ts'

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
  /** The hosts without data, which need new members. The surviving cluster does not know a member whose data this run set aside. */
  readonly emptied: readonly string[]
  /** The files that this run wrote. */
  readonly files: readonly LostFile[]
  readonly absent: readonly AbsentMember[]
}

export async function returnSite(cluster: SiteMembers, request: ReturnRequest): Promise<GroupReturn[]> {
  const leaders = await awaitLeaderSites(cluster, LEADER_WAIT_MS_MAX)
  await cluster.checkRefusals?.(cluster.members.flatMap(({ group }) => (leaders.has(group) ? [] : group)))
  const groups: GroupReturn[] = []
  for (const [group, members] of groupsOf(cluster.members)) {
    const result = await returnGroup(group, leaders.get(group), { ...cluster, members }, request)
    const { returned, emptied, absent } = result
    cluster.report(
      returned.length > 0
        ? `${group}: the members on ${returned.join(', ')} are back.`
        : `${group}: no member was brought back.`,
    )
    for (const host of emptied)
      cluster.report(
        `${group}: ${host} has no member of the surviving cluster, and gets a new one at the next deploy.`,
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
  cluster: SiteMembers,
  request: ReturnRequest,
): Promise<GroupReturn> {
  const { members, answers, report, onChange } = cluster
  const intent = siteIntent('return', cluster)
  const histories = await readHistories(members)
  const { current, old, failovers, known } = histories
  if (!current.some(({ member }) => member.site === leaderSite) || isUnstarted(histories, await answers()))
    reject(intent, withoutSuccessor(await evidenceOf(cluster, group), histories.absent))
  const clusterIds = [...new Set(current.map(({ clusterId }) => clusterId))]
  if (clusterIds.length > 1)
    reject(intent, withUnrelatedClusters(await evidenceOf(cluster, group), clusterIds))
  if (old.length > 0) await onChange?.()
  const surveys = await onPresent(old, stopAndSurvey)
  const survivor: Survivor = {
    version: 1,
    clusterId: current[0]?.clusterId,
    failovers: [...failovers],
    known: [...known],
  }
  const witness = histories.absent.find(({ host }) =>
    members.some((one) => one.host === host && one.site === leaderSite && one.isEmpty !== true),
  )
  if (witness !== undefined && surveys.results.some((one) => lostAfter(one, survivor) === undefined)) {
    const fact = `no reachable member of ${group} knows where the logs forked, but ${witness.host} may: ${witness.reason}`
    const flags = { 'without-site': old[0]?.site ?? '' }
    reject(intent, { lineage: { is: 'fork-unknown', fact, absent: [witness.host], flags } })
  }
  const files: LostFile[] = []
  for (const clusterId of new Set(surveys.results.map((one) => one.clusterId))) {
    const holders = surveys.results.filter((one) => one.clusterId === clusterId)
    files.push(...(await saveMessages(intent, holders, survivor, request, report)))
  }
  const canFollow = (one: Surveyed): boolean =>
    isListed(one, failovers) && divergenceOf(one, failovers) !== undefined
  const followed = await onPresent(
    surveys.results.filter(canFollow).map(({ member }) => member),
    async (member) => {
      await follow(member, failovers)
      return member
    },
  )
  const emptied = await onPresent(
    surveys.results.filter((one) => !canFollow(one)).map(({ member }) => member),
    async (member) => {
      await member.run(['data', 'set-aside', '--label', 'return', '--json'])
      return member.host
    },
  )
  // An interrupted run may have left a member stopped after its return.
  const earlier = current.filter(({ member }) => failovers.length > 0 && member.site !== leaderSite)
  const started = await onPresent([...followed.results, ...earlier.map(({ member }) => member)], (member) =>
    member.start(),
  )
  const wasEmpty = (host: string): boolean => members.some((one) => one.host === host && one.isEmpty === true)
  const unread = histories.absent.map(({ host }) => host)
  return {
    group,
    returned: followed.results.map(({ host }) => host),
    emptied: [...emptied.results, ...unread.filter(wasEmpty)],
    files,
    absent: [
      ...histories.absent.filter(({ host }) => !wasEmpty(host)),
      ...[surveys, followed, emptied, started].flatMap((step) => step.absent),
    ],
  }
}

/** Saves the messages of the most complete of `holders`, which are of one cluster, or of the next one if that fails. */
async function saveMessages(
  intent: Intent,
  holders: readonly Surveyed[],
  survivor: Survivor,
  request: ReturnRequest,
  report: SiteMembers['report'],
): Promise<LostFile[]> {
  const best = mostComplete(holders)
  if (best === undefined) return []
  const { member, clusterId } = best
  const files = new LostFiles(request.output, `${member.group}-${clusterId}`)
  const afterIndex = lostAfter(best, survivor) ?? 0
  if (await files.covers(best.log, afterIndex)) return []
  try {
    const input = JSON.stringify(survivor)
    const file = await files.add((output) =>
      member.run(['site', 'step', 'export', '-', '--json'], { input, output }),
    )
    await files.cover(
      holders.map(({ log }) => log),
      afterIndex,
    )
    if (file === undefined) return []
    report(`${member.group}: messages that only the old site had: ${file.messages}, saved in ${file.path}`)
    for (const warning of file.warnings) report(`warning: ${warning}`)
    return [file]
  } catch (error) {
    const others = holders.filter((one) => one !== best)
    const hasCopy = others.some((one) => endOf(one) === endOf(best))
    const failure = `the messages of ${member.group} on ${member.host} cannot be saved: ${messageOf(error)}`
    if (!hasCopy && request.acceptDataLoss !== true)
      reject(intent, { plan: { is: 'unsaved', fact: `${failure}\nIts data is unchanged.` } })
    report(`warning: ${failure}`)
    return saveMessages(intent, others, survivor, request, report)
  }
}

/** Identifies a log within its cluster. */
function endOf({ log }: Surveyed): string {
  return `${log.runs.at(-1)?.term}/${log.lastIndex}`
}

/** The error of a return that has left out a member. */
export function unfinishedReturn(
  directory: string,
  groups: readonly GroupReturn[],
): AdvisedError | undefined {
  const absent = [...new Set(groups.flatMap((group) => group.absent.map(({ host }) => host)))]
  if (absent.length === 0) return undefined
  const fact = `the return is unfinished on ${absent.join(', ')}`
  const intent = intentOf('return', { directory })
  const situation = { progress: { is: 'unreturned', fact, absent } } as const
  return withoutRevokedHosts(intent, failure(intent, new BrokerError('INCOMPLETE', fact), [situation]))
}
