/** The attempts with which the steps of a move are repeated. Each returns the obstacle that is left, if any. */
import { BrokerError } from '../../../base/errors.ts'
import { awaitsRejoin } from '../../../health/status/cluster/cluster-findings.ts'
import type { GroupVerdict } from '../../../health/status/status-facts.ts'
import { withAdvice } from '../../clients/status-wait.ts'
import type { DeployedCluster } from '../deployed-cluster.ts'
import type { Readdress } from './steps.ts'

/** The member may still be starting, and a leader hands over its role before its own address changes. */
export async function tryReaddress(
  cluster: DeployedCluster,
  group: GroupVerdict,
  step: Readdress,
): Promise<string | undefined> {
  if (group.leaderId === 0) return missingLeader(group)
  try {
    await cluster.readdress(group, step)
    return undefined
  } catch (error) {
    if (!(error instanceof BrokerError) || error.code === 'FORBIDDEN') throw error
    return error.message
  }
}

/** The groups find each other through the name servers, and each leader then corrects its own records, unless it awaits a rejoin. */
export function outdatedRecord(group: GroupVerdict, all: readonly GroupVerdict[]): string | undefined {
  const records = group.members.find(({ id }) => id === group.leaderId)?.status?.brokerGroups
  if (records === undefined) return missingLeader(group)
  if (awaitsRejoin(group)) return undefined
  const outdated = records.find(({ name, members }) =>
    all
      .find((other) => other.group === name)
      ?.members.some(({ id, endpoint }) =>
        members.some((one) => one.id === id && one.clientEndpoint !== endpoint),
      ),
  )
  return outdated && `${group.group} has the former addresses of ${outdated.name}`
}

function missingLeader(group: GroupVerdict): string {
  return withAdvice(`${group.group} has no leader: ${group.reasons.join('; ')}`, group)
}
