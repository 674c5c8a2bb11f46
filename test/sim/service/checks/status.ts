/** Computes the `dledger-cli status` verdict on the simulated group with the production code. */
import { problemsWith } from '../../../../src/base/health/problems.ts'
import { describeMember, type MemberFacts } from '../../../../src/health/status/member/describe-member.ts'
import type { GroupVerdict } from '../../../../src/health/status/status-facts.ts'
import { judgeGroup } from '../../../../src/health/status/verdict/status-verdict.ts'
import type { NodeId } from '../../../../src/base/brand.ts'
import type { MemberStatus } from '../../../../src/rpc/generated/admin-types.ts'
import { codecOf } from '../../../../src/rpc/protos.ts'
import type { Cluster } from '../member/cluster.ts'
import type { Service } from '../member/member.ts'
import { DISK_RESERVE_BYTES, RAFT_TIMES } from '../settings.ts'

const STATUSES = codecOf<MemberStatus>('dledger.v1.MemberStatus')

export function statusOf(cluster: Cluster): GroupVerdict {
  const members = cluster.members.map(({ id, service }) => {
    const status =
      service === null
        ? undefined
        : STATUSES.decode(STATUSES.encode(describeMember(factsOf(cluster, id, service))))
    return { id, endpoint: `member-${id}`, status, error: status === undefined ? 'it is down' : '' }
  })
  return judgeGroup({ group: 'simulated', members })
}

/** Whether `status --wait degraded` succeeds, which the runbook defines as available writes. */
export function promisesWrites({ verdict }: GroupVerdict): boolean {
  return verdict === 'healthy' || verdict === 'degraded'
}

/** The inputs of a member's status report. Components that are not simulated report no problems. */
function factsOf({ ids, members, links }: Cluster, id: NodeId, service: Service): MemberFacts {
  const { broker, clock, disk, log, rebuilds, jobs } = service
  const voters = ids.map((one) => ({
    id: one,
    client: `member-${one}`,
    peer: `member-${one}`,
    role: 'voter',
  }))
  return {
    broker,
    clock,
    jobs,
    connected: (peer) => !links.isCut(id, peer) && members.some((one) => one.id === peer && one.isUp),
    config: stub({ id, group: 'simulated', raft: RAFT_TIMES, log: { diskReserveBytes: DISK_RESERVE_BYTES } }),
    storage: {
      identity: stub({ identity: { clusterId: 'simulated', members: ids } }),
      disk,
      log,
      rebuilds,
    },
    members: stub({ members: voters, isRemoved: () => false }),
    overload: stub({ connections: {}, problems: () => [] }),
    links: { directory: { groups: new Map(), version: 0 }, isAvailable: () => true },
    startedMono: 0,
    scrub: { passes: 0, bytes: 0 },
    indexBehind: () => 0,
    behindMs: () => undefined,
    refusalOf: () => undefined,
    memoryProblems: service.core.memory.problems(),
    memoryRefusal: service.core.memory.group.exhaustion()?.message,
    foundingProblems: [],
    clientWarnings: [],
    warnings: problemsWith('messages-unreadable', broker.unreadable.warnings),
    nameServerFailures: [],
    securityModes: { peerTlsMode: 'off', clientTlsMode: 'optional', authMode: 'off' },
    peerTls: { usesTls: () => false, tlsFailure: () => '' },
    securityNotes: [],
  }
}

/** Stubs a component with only the fields that the simulated code reads. */
export function stub(fields: object): never {
  return fields as never
}
