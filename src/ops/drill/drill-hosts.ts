/** The hosts of a broker group, in the file format of the partition scripts (jepsen-like/scripts/lib.sh). */
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import { splitEndpoint } from '../../config/config.ts'
import { isLoopback } from '../../rpc/bind-address.ts'
import { UsageError } from '../exit-codes.ts'

export const HOST_PLACEHOLDER = '{host}'
/** It never prompts, and gives up on a silent host. */
export const SSH_DEFAULT = `ssh -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=5 ${HOST_PLACEHOLDER} sudo -n`

/** The group supplies the host names, and they become part of shell commands. */
const SAFE_HOST = /^[\w:][\w.:-]*$/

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

/** Throws `UsageError` for a malformed value of `--ssh`. */
export function checkSshTemplate(ssh: string): void {
  if (!ssh.includes(HOST_PLACEHOLDER) || ssh.includes('\n')) {
    throw new UsageError(
      `--ssh or DLEDGER_SSH must be one line with ${HOST_PLACEHOLDER}, such as "ssh root@${HOST_PLACEHOLDER}"`,
    )
  }
}

/** Throws `UsageError` for an address that a shell could misread. */
export function hostOf(endpoint: string): string {
  const host = splitEndpoint(endpoint)?.host ?? ''
  if (SAFE_HOST.test(host)) return host
  throw new UsageError(`the address ${JSON.stringify(endpoint)} has no plain host name or IP address`)
}
