/** The hosts of a broker group, in the file format of the partition scripts (jepsen-like/scripts/lib.sh). */
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import { isLoopback } from '../../rpc/bind-address.ts'
import { UsageError } from '../exit-codes.ts'
import { checkSshTemplate, HOST_PLACEHOLDER, hostOf } from '../hosts/ssh-template.ts'

/** The group that `name` or the contacted `addresses` select. Throws `UsageError` if they select several. */
export function groupAt(
  groups: readonly GroupVerdict[],
  addresses: readonly string[],
  name: string | undefined,
): GroupVerdict {
  const matching = groups.filter(({ group, members }) =>
    name === undefined ? members.some(({ endpoint }) => addresses.includes(endpoint)) : group === name,
  )
  // Name servers are no member's address, and a group of which nobody answers has no name.
  const others = groups.filter(({ group }) => name === undefined || group === '')
  const [group, other] = matching.length > 0 ? matching : others
  if (group !== undefined && other === undefined) return group
  throw new UsageError(`give --broker-group with one of ${groups.map((one) => one.group).join(', ')}`)
}

/**
 * A line for each member, with its client and peer address and `ssh` for its host. The peer address is missing if no
 * member answers, which still suffices to heal. Throws `UsageError` unless each member has a host of its own.
 */
export function hostsText({ members }: GroupVerdict, ssh: string): string {
  checkSshTemplate(ssh)
  const listed = members.flatMap(({ status }) => status?.members ?? [])
  const owners = new Map<string, string>()
  const lines = members.map(({ id, endpoint }) => {
    const peer = listed.find((member) => member.id === id)?.peerEndpoint
    const addresses = peer === undefined ? [endpoint] : [endpoint, peer]
    for (const host of addresses.map(hostOf)) {
      if (isLoopback(host) || (owners.get(host) ?? endpoint) !== endpoint) {
        throw new UsageError(`a partition needs each member on a host of its own, which ${endpoint} is not`)
      }
      owners.set(host, endpoint)
    }
    return `${addresses.join(',')} ${ssh.replaceAll(HOST_PLACEHOLDER, hostOf(endpoint))}`
  })
  return lines.join('\n')
}
