/** `doctor -e`: checks running members through what they report. Contacts only the given addresses and broker id 0. */
import { isIP } from 'node:net'
import { supersedes } from '../../dledger/membership/cluster-lineage.ts'
import { sentencesOf } from '../../health/findings/finding.ts'
import { refusalIn } from '../../health/status/member/member-problems.ts'
import { unlessRevoked } from '../../health/status/verdict/status-advice.ts'
import { supersededFinding } from '../../health/status/verdict/status-findings.ts'
import { nameServerAdvice } from '../../health/status/verdict/name-server-findings.ts'
import { CONFIG_DEFAULTS } from '../../config/config.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import { checkResolution, resolveAll } from './address-checks.ts'
import { checkClocks } from './clock-check.ts'
import { checkGroupFailover } from './failover-checks.ts'
import { about, ACCESS_ADVICE, type Finding } from './finding.ts'
import { checkFrames } from './frame-checks.ts'
import type { Probes } from './probes.ts'
import { checkReportedProblems } from './reported-problems.ts'
import { checkDescriptors, checkMemory, checkSpace } from './resource-checks.ts'

/** Runs every check that is possible from another host. */
export async function checkGroup(endpoints: readonly string[], probes: Probes): Promise<Finding[]> {
  const [addresses, asked] = await Promise.all([
    resolveAll(endpoints, probes),
    Promise.all(endpoints.map(async (endpoint) => ({ endpoint, answer: await probes.member(endpoint) }))),
  ])
  const answers = asked.flatMap(({ answer }) => (answer.ok ? [answer.value] : []))
  const statuses = answers.map(({ status }) => status)
  // Each site may have its own address for broker id 0, and only that of the active site is in use.
  const failover = [...new Set(statuses.map(({ clusterId }) => clusterId))].map((id) =>
    checkGroupFailover(
      statuses.filter((one) => one.clusterId === id && !listsStandby(one, one.id)),
      probes,
    ),
  )
  const frames = asked.map(({ endpoint, answer }) => {
    const own = answer.ok ? answer.value.status : undefined
    const running = statuses.filter(
      ({ clusterId, group }) => clusterId === own?.clusterId && group === own.group,
    )
    return checkFrames(
      endpoint,
      answer,
      running.map(({ id }) => id),
      probes,
    )
  })
  const advice = unlessRevoked(
    'check that the member is running and that firewalls allow its client port; run doctor -c FILE on its host',
    statuses,
  )
  return [
    ...[...addresses]
      .filter(([host]) => isIP(host) === 0)
      .map(([host, address]) => checkResolution(host, address)),
    ...asked.flatMap(({ endpoint, answer }) =>
      answer.ok
        ? checkMember(endpoint, answer.value.status, statuses)
        : about('member', endpoint).failure(
            answer.reason,
            answer.access === undefined ? advice : ACCESS_ADVICE,
          ),
    ),
    ...(await Promise.all([...frames, ...failover])).flat(),
    ...(answers.length === endpoints.length ? unchecked(statuses) : []),
    ...(answers.length > 0 ? checkClocks(answers, false) : []),
  ]
}

function checkMember(endpoint: string, status: MemberStatus, all: readonly MemberStatus[]): Finding[] {
  const group = all.filter((other) => other.clusterId === status.clusterId && other.group === status.group)
  const name = `member ${status.id}`
  const finding = about('member', endpoint)
  const log = {
    ...CONFIG_DEFAULTS.log,
    diskReserveBytes: status.diskReserveBytes ?? CONFIG_DEFAULTS.log.diskReserveBytes,
  }
  return [
    finding.ok(`${name} of ${status.group} answers as ${status.role}`),
    ...(status.remotingEndpoint === undefined
      ? []
      : [finding.ok(`${name} serves classic clients at ${status.remotingEndpoint}`)]),
    ...checkEpoch(endpoint, status, all),
    ...checkReportedProblems(endpoint, status),
    ...status.peers.map((peer) => {
      const { id, connected, refusal } = peer
      const link = about('peer', `${name} to member ${id}`)
      if (refusalIn(peer)?.code === 'superseded') return link.failure(refusal, 'run status for the remedy')
      if (refusal !== '') return link.failure(refusal, 'correct the configuration of one of the two members')
      if (!connected && (listsStandby(status, id) || listsStandby(status, status.id)))
        return link.warning('not connected, which affects only the standby', 'run site status')
      return connected
        ? link.ok('connected')
        : link.failure('not connected', 'run doctor -c FILE on both hosts')
    }),
    ...status.nameServerFailures.map(({ address, error }) =>
      about('nameServer', address).failure(
        `${name} cannot register: ${error}`,
        nameServerAdvice(address, group),
      ),
    ),
    checkSpace(name, status.diskFreeBytes, log),
    status.descriptorLimit === undefined
      ? about('descriptors', name).warning('it does not report a limit', 'run doctor -c FILE on its host')
      : checkDescriptors(name, status.descriptorLimit),
    ...(status.memoryLimitBytes === undefined ? [] : [checkMemory(name, status.memoryLimitBytes)]),
  ]
}

/** Fails if another member that answers belongs to a later epoch of the group. */
function checkEpoch(endpoint: string, status: MemberStatus, all: readonly MemberStatus[]): Finding[] {
  const successorId = all
    .filter(({ group }) => group === status.group)
    .reduce((newest, { clusterId }) => (supersedes(clusterId, newest) ? clusterId : newest), status.clusterId)
  if (successorId === status.clusterId) return []
  const member = { id: status.id, endpoint, status, error: '', successorId }
  const { text, advice = '' } = sentencesOf(supersededFinding(member))
  return [about('member', endpoint).failure(text, advice)]
}

/** The members of the group that no given address belongs to. */
function unchecked(statuses: readonly MemberStatus[]): Finding[] {
  const missing = statuses.flatMap(({ members, clusterId }) =>
    members.filter(({ id }) => !statuses.some((other) => other.clusterId === clusterId && other.id === id)),
  )
  return [...new Map(missing.map(({ id, clientEndpoint }) => [clientEndpoint, id]))].map(([endpoint, id]) =>
    about('member', endpoint).warning(`member ${id} was not checked`, 'add its address to --endpoints'),
  )
}

function listsStandby({ members }: MemberStatus, id: number): boolean {
  return members.some((member) => member.id === id && member.standby === true)
}
