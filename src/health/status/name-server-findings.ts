/** Explains why members cannot register with a name server, for `status` and `doctor`. Pure. */
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import { type Finding, runbook } from './status-facts.ts'
import { isConnected } from './status-quorum.ts'

/** One finding for each name server at which any of these members of one group fails. */
export function nameServerFindings(states: readonly MemberStatus[]): Finding[] {
  const addresses = states.flatMap(({ nameServerFailures }) =>
    nameServerFailures.map(({ address }) => address),
  )
  return [...new Set(addresses)].sort().map((address) => nameServerFinding(address, states))
}

/** The finding for a name server at which at least one of these members of one group fails. */
export function nameServerFinding(address: string, states: readonly MemberStatus[]): Required<Finding> {
  const failures = states.flatMap(({ id, nameServerFailures }) =>
    nameServerFailures.filter((failure) => failure.address === address).map(({ error }) => ({ id, error })),
  )
  const who = `member${failures.length === 1 ? '' : 's'} ${failures.map(({ id }) => id).join(', ')}`
  const error = failures[0]?.error ?? ''
  return {
    reason: `${who} cannot register with name server ${address}: ${error}`,
    advice: /certificate|TLS|SSL/.test(error)
      ? `correct peerTls.mode or the certificates of name server ${address} and of the members (${runbook('peer-tls-fails')})`
      : isNameServerRunning(address, states)
        ? `restore the network from ${who} to name server ${address}, which the other members reach (${runbook('network-partition')})`
        : `start name server ${address}, or restore the network to it (${runbook('name-server-down')})`,
  }
}

/**
 * Whether a name server at which some members fail is running: another member reports no failure. That member may only
 * not have tried yet, so a refused connection outweighs it, unless the refused member is cut off from a running peer too.
 */
function isNameServerRunning(address: string, states: readonly MemberStatus[]): boolean {
  const errorAt = ({ nameServerFailures }: MemberStatus): string | undefined =>
    nameServerFailures.find((failure) => failure.address === address)?.error
  const isCutOff = (state: MemberStatus): boolean =>
    states.some(({ id }) => id !== state.id && !isConnected(state, id))
  return (
    states.some((state) => errorAt(state) === undefined) &&
    states.every((state) => errorAt(state)?.startsWith('connection refused') !== true || isCutOff(state))
  )
}
