/** What a member tells the name servers. */
import { isGroupClosed } from '../../../broker/api/cluster.ts'
import { isWildcard, joinEndpoint, type RemotingConfig, splitEndpoint } from '../../../config/config.ts'
import { PROGRAM_VERSION } from '../../../observe/version.ts'
import type { ClassicRegistration, RegisterRequest } from '../../../rpc/generated/namesrv-types.ts'
import { directoryDigest } from '../cluster/describe-cluster.ts'
import type { MemberFacts } from './describe-member.ts'
import { isStandby } from '../../../dledger/membership/known-members.ts'

/** The default value of `apache.rocketmq.v2.Permission`, which a registration omits. */
const READ_WRITE = 4

/** The group as this member knows it, and the topics if it leads. */
export function registration(facts: MemberFacts): RegisterRequest {
  const { config, members, storage, broker } = facts
  const classic = classicRegistration(facts)
  const { cluster, group, id } = config
  const { leader, term } = broker.log.role
  // A new leader registers its topics even before it serves, because name servers use the newest leader's list. Each topic that
  // it applies later triggers another registration.
  const topics = leader === id ? [...broker.machine.topics()] : []
  const directory = broker.machine.brokerGroups
  return {
    clusterId: storage.identity.identity.clusterId,
    group,
    memberId: id,
    members: members.members.map((member) => ({
      id: member.id,
      clientEndpoint: member.client,
      peerEndpoint: member.peer,
    })),
    leaderId: leader,
    term,
    version: PROGRAM_VERSION,
    topics: topics.map(
      ({ name, messageType, queues, permission, writeQueueCount, readQueueCount, queueMapping }) => ({
        name,
        messageType,
        queueCount: queues.length,
        ...(permission === READ_WRITE ? {} : { permission }),
        ...(writeQueueCount > 0 && { writeQueueCount }),
        ...(readQueueCount > 0 && { readQueueCount }),
        ...(queueMapping && { queueMapping }),
      }),
    ),
    cluster,
    ...(members.members.some(isStandby) && { hasStandbys: true }),
    ...(directory.groups.size === 0 ? {} : { directoryDigest: directoryDigest(directory) }),
    ...(classic === undefined ? {} : { classic }),
  }
}

function classicRegistration({
  config,
  classic,
  members,
  broker,
  connected,
  securityModes: { authMode, clientTlsMode },
}: MemberFacts): ClassicRegistration | undefined {
  if (config.remoting === undefined || classic === undefined) return undefined
  const leads = broker.log.role.leader === config.id
  const directAddress =
    classic.directAddress ??
    internalAddress(config.remoting, members.members.find(({ id }) => id === config.id)?.client)
  return {
    address: classic.address,
    ...(directAddress !== undefined && { directAddress }),
    stableAddress: classic.stableAddress,
    aliasAddress: classic.aliasAddress,
    leaving: classic.isLeaving,
    unreachableIds: members.members
      .filter((one) => isStandby(one) || (one.id !== config.id && !connected(one.id)))
      .map(({ id }) => id),
    autoCreateTopics: broker.settings.isOn('remoting.autoCreateTopics'),
    autoCreateGroups: broker.settings.isOn('groups.autoCreate'),
    ...(broker.settings.value('namespaces.isolateClassic') !== 0 && { isolatesNamespaces: true }),
    ...(authMode !== 'enforce' && clientTlsMode !== 'mutual' && { isOpen: true }),
    draining: isGroupClosed(broker.machine),
    consumerGroups: leads ? Array.from(broker.machine.groups(), ({ name }) => name) : [],
  }
}

/** A name server may neither reach nor verify an advertised host outside a container network, so it gets the member's own. */
function internalAddress({ listen, advertise }: RemotingConfig, client = ''): string | undefined {
  const [host, port] = [splitEndpoint(client)?.host, splitEndpoint(listen)?.port]
  if (host === undefined || !port || !isWildcard(listen) || host === splitEndpoint(advertise)?.host)
    return undefined
  return joinEndpoint(host, port)
}
