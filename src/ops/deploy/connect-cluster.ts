/** Implements `DeployedCluster` with connections to the members' client ports. */
import { BrokerError } from '../../base/errors.ts'
import { judgeCluster } from '../../health/status/cluster/cluster-verdict.ts'
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import { gather } from '../../health/status/status-gather.ts'
import type { ClientSecurity } from '../../rpc/client-security.ts'
import type { MembersCalls } from '../../rpc/generated/members-types.ts'
import { callCluster } from '../clients/cluster-client.ts'
import { configureConnections, openFailoverClient } from '../clients/connections.ts'
import { openStatusClient } from '../clients/status-client.ts'
import type { Deployment } from '../deployment/deployment.ts'
import { endpointOf, endpointsOf } from '../deployment/host-set.ts'
import { joinCluster } from '../growth/join-cluster.ts'
import { probeMember, tryProcess } from '../probe.ts'
import { cliCommand } from '../program-path.ts'
import { type DeployedCluster, leaderAddresses } from './deployed-cluster.ts'
import type { Move } from './plan/steps.ts'

const CALL = { timeoutMs: 20_000 }

/** `security` applies to all later connections of the process. Without it, the settings of the command stay. */
export function connectCluster(
  { sets }: Deployment,
  security: ClientSecurity | undefined,
  moves: readonly Move[] = [],
): DeployedCluster & Disposable {
  if (security !== undefined) configureConnections(security)
  const ask = openStatusClient()
  const [{ joins }] = sets
  const targets = [
    ...(joins === undefined ? [] : [{ name: '', addresses: joins }]),
    ...sets.flatMap((set) =>
      set.groups.map((group) => ({ name: group.name, addresses: endpointsOf(set, group) })),
    ),
  ]
  // A member listens only at its former address until it restarts.
  const formerAddresses = sets.flatMap(({ hosts, groups }) =>
    moves
      .filter(({ host, hasBoth }) => hasBoth && hosts.includes(host))
      .flatMap(({ former }) => groups.map(({ ports }) => endpointOf(former, ports.client))),
  )
  const leaderOf = (group: GroupVerdict) =>
    openFailoverClient<MembersCalls>(leaderAddresses(group), 'dledger.v1.Members')
  return {
    async check() {
      const groups = await gather([...targets.flatMap(({ addresses }) => addresses), ...formerAddresses], ask)
      return judgeCluster(
        groups.map((group) => ({
          ...group,
          failedEndpoints: (group.failedEndpoints ?? []).filter(
            ({ endpoint }) => !formerAddresses.includes(endpoint),
          ),
        })),
        { cli: cliCommand() },
      )
    },
    probe: (host, { ports }) =>
      probeMember(
        { client: endpointOf(host, ports.client), peer: endpointOf(host, ports.peer) },
        { ...ask, tryPort: tryProcess },
      ),
    async list(group) {
      if (!group.members.some(({ id, status }) => id === group.leaderId && status !== undefined))
        return undefined
      using client = leaderOf(group)
      return await client.call('List', {}, CALL).catch((error: unknown) => {
        if (!(error instanceof BrokerError) || error.code === 'FORBIDDEN') throw error
        return undefined
      })
    },
    async transfer(group, to) {
      using client = leaderOf(group)
      await client.call('Transfer', { to }, CALL)
    },
    async admit(group, { id, oldId, peerEndpoint, clientEndpoint, standbySite: site }) {
      using client = leaderOf(group)
      const member = { id, peerEndpoint, clientEndpoint }
      await (oldId === 0
        ? client.call('Add', { ...member, ...(site !== undefined && { site, standby: true }) }, CALL)
        : client.call('Replace', { ...member, oldId }, CALL))
    },
    async place(group, { id, site }) {
      using client = leaderOf(group)
      await client.call('Update', { id, site }, CALL)
    },
    async readdress({ members }, { id, peerEndpoint, clientEndpoint, group }) {
      const addresses = targets.filter(({ name }) => name === group).flatMap((target) => target.addresses)
      // The member itself learns its leader only once the leader has its address.
      const others = addresses.filter((address) => address !== clientEndpoint)
      const entries = [
        ...others,
        ...members.filter((one) => one.id !== id && one.status).map(({ endpoint }) => endpoint),
        clientEndpoint,
      ]
      using client = openFailoverClient<MembersCalls>([...new Set(entries)], 'dledger.v1.Members')
      await client.call('Update', { id, peerEndpoint, clientEndpoint }, CALL)
    },
    async promote(group, id) {
      using client = leaderOf(group)
      await client.call('Promote', { id }, CALL)
    },
    async remove(group, id) {
      using client = leaderOf(group)
      await client.call('Remove', { id }, CALL)
    },
    async join(groups) {
      // One old group leads to its cluster. Naming more could bring back a group that was removed.
      const old = targets.filter(({ name }) => !groups.includes(name)).slice(0, 1)
      const named = [...old, ...targets.filter(({ name }) => groups.includes(name))].map(
        ({ addresses }) => addresses,
      )
      const joined = await joinCluster({ targets: named })
      const extended = await callCluster({ addresses: named[0] ?? [] }, 'ExtendTopics', {
        all: true,
        brokerGroups: groups,
      })
      return [...joined.warnings, ...extended.warnings]
    },
    rejoin: (groups, otherSecurity) => joinCluster({ targets: groups }, otherSecurity),
    [Symbol.dispose]: () => ask.close(),
  }
}
