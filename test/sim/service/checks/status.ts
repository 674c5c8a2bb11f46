/** Computes the `dledger-cli status` verdict on the simulated group with the production code. */
import { describeMember } from '../../../../src/health/status/member/describe-member.ts'
import type { GroupVerdict } from '../../../../src/health/status/status-facts.ts'
import { judgeGroup } from '../../../../src/health/status/verdict/status-verdict.ts'
import type { MemberStatus } from '../../../../src/rpc/generated/admin-types.ts'
import { codecOf } from '../../../../src/rpc/protos.ts'
import type { Cluster } from '../member/cluster.ts'

const STATUSES = codecOf<MemberStatus>('dledger.v1.MemberStatus')

/** Only the verdict on a whole cluster reads the catalog, whose summary is costly. */
const NO_CATALOG = (): never => stub({})

export function statusOf(cluster: Cluster): GroupVerdict {
  const members = cluster.hosts.map(({ member: { id, service }, client }) => {
    const status =
      service === null
        ? undefined
        : STATUSES.decode(STATUSES.encode(describeMember(service.parts.facts(), NO_CATALOG)))
    return { id, endpoint: client, status, error: status === undefined ? 'it is down' : '' }
  })
  return judgeGroup({ group: cluster.group, members })
}

/** Whether `status --wait degraded` succeeds, which the runbook defines as available writes. */
export function promisesWrites({ verdict }: GroupVerdict): boolean {
  return verdict === 'healthy' || verdict === 'degraded'
}

/** Stubs a component with only the fields that the simulated code reads. */
export function stub(fields: object): never {
  return fields as never
}
