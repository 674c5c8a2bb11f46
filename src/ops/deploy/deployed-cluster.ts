/** The calls that `deploy` makes to the running members of a deployment. */
import { judgeCluster } from '../../health/status/cluster-verdict.ts'
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import { gather } from '../../health/status/status-gather.ts'
import { BrokerError } from '../../base/errors.ts'
import type { MemberList, MembersCalls } from '../../rpc/generated/members-types.ts'
import { openFailoverClient } from '../clients/connections.ts'
import { callCluster } from '../clients/cluster-client.ts'
import { joinGroups } from '../../cluster/growth/join.ts'
import { endpointsOf, SECRET_FILES } from '../deployment/host-set.ts'
import type { Deployment } from '../deployment/deployment.ts'
import { cliCommand } from '../program-path.ts'
import { openStatusClient } from '../clients/status-client.ts'
import { refuse } from './plan-group.ts'
import type { Admission, GroupState, Placement } from './steps.ts'

const CALL = { timeoutMs: 20_000 }

export interface DeployedCluster {
  check(): Promise<readonly GroupVerdict[]>
  /** The membership according to the leader; `undefined` if no leader answers. */
  list(group: GroupVerdict): Promise<MemberList | undefined>
  transfer(group: GroupVerdict, to: number): Promise<void>
  admit(group: GroupVerdict, admission: Admission): Promise<void>
  place(group: GroupVerdict, placement: Placement): Promise<void>
  promote(group: GroupVerdict, id: number): Promise<void>
  remove(group: GroupVerdict, id: number): Promise<void>
  /** Joins the new groups and extends all topics to them. Returns warnings. */
  join(groups: readonly string[]): Promise<readonly string[]>
}

/** Uses the credentials of `configureConnections`. */
export function openDeployedCluster({ sets }: Deployment): DeployedCluster & Disposable {
  const ask = openStatusClient()
  const [{ joins }] = sets
  const targets = [
    ...(joins === undefined ? [] : [{ name: '', addresses: joins }]),
    ...sets.flatMap((set) =>
      set.groups.map((group) => ({ name: group.name, addresses: endpointsOf(set, group) })),
    ),
  ]
  const leaderOf = ({ members, leaderId }: GroupVerdict) =>
    openFailoverClient<MembersCalls>(
      members.filter(({ id }) => id === leaderId).map(({ endpoint }) => endpoint),
      'dledger.v1.Members',
    )
  return {
    check: async () =>
      judgeCluster(
        await gather(
          targets.flatMap(({ addresses }) => addresses),
          ask,
        ),
        { cli: cliCommand() },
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
      const joined = await joinGroups({ targets: named })
      const extended = await callCluster({ addresses: named[0] ?? [] }, 'ExtendTopics', {
        all: true,
        brokerGroups: groups,
      })
      return [...joined.warnings, ...extended.warnings]
    },
    [Symbol.dispose]: () => ask.close(),
  }
}

/** The state of every group that a member knows of. */
export async function observeGroups(cluster: DeployedCluster): Promise<Map<string, GroupState>> {
  const states = new Map<string, GroupState>()
  const verdicts = await cluster.check()
  checkCredentials(verdicts)
  for (const verdict of verdicts) {
    const { group, members, reasons } = verdict
    if (group === '') continue
    if (states.has(group)) refuse(`the hosts lead to two different groups named ${group}`)
    const answering = members.filter(({ status }) => status !== undefined).map(({ endpoint }) => endpoint)
    states.set(group, { list: await cluster.list(verdict), answering, reasons })
  }
  return states
}

/** Throws ILLEGAL_OPERATION if a group refuses the credentials. Waiting cannot help: a member in doubt answers "unavailable". */
export function checkCredentials(groups: readonly GroupVerdict[]): void {
  for (const { members } of groups) {
    const refusing = members.find(({ denied }) => denied === 'credentials')
    if (refusing === undefined || members.some(({ status }) => status !== undefined)) continue
    throw new BrokerError(
      'ILLEGAL_OPERATION',
      `${refusing.endpoint} refuses the credentials in ${SECRET_FILES.profile}, which must be those of a super user: ${refusing.error}`,
    )
  }
}
