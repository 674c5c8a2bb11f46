/** Explains why members cannot register with a name server, for `status` and `doctor`. Pure. */
import type { ProblemCode } from '../../../base/health/problems.ts'
import type { MemberStatus } from '../../../rpc/generated/admin-types.ts'
import { type Finding, type FindingOf, sentencesOf } from '../../findings/finding.ts'
import { registrationCodeOf } from '../member/member-problems.ts'
import { unlessRevoked } from './status-advice.ts'
import { isConnected } from './status-quorum.ts'

/** One finding for each name server at which any of these members of one group fails. */
export function nameServerFindings(states: readonly MemberStatus[]): Finding[] {
  const addresses = states.flatMap(({ nameServerFailures }) =>
    nameServerFailures.map(({ address }) => address),
  )
  return [...new Set(addresses)].sort().map((address) => nameServerFinding(address, states))
}

/** The advice for a name server at which at least one of these members of one group fails. */
export function nameServerAdvice(address: string, states: readonly MemberStatus[]): string {
  return unlessRevoked(sentencesOf(nameServerFinding(address, states)).advice ?? '', states)
}

function nameServerFinding(
  address: string,
  states: readonly MemberStatus[],
): FindingOf<'registration-failed'> {
  const failures = states.flatMap(({ id, nameServerFailures }) =>
    nameServerFailures.filter((failure) => failure.address === address).map((failure) => ({ id, failure })),
  )
  const first = failures[0]?.failure
  const code = first && registrationCodeOf(first)
  const unreached = isNameServerRunning(address, states) ? 'restore-network' : 'start-name-server'
  return {
    code: 'registration-failed',
    memberIds: failures.map(({ id }) => id),
    address,
    error: first?.error ?? '',
    remedy:
      code === 'tls-failed' ? 'correct-tls' : code === 'address-untrusted' ? 'trust-address' : unreached,
  }
}

/**
 * Whether a name server at which some members fail is running: another member reports no failure. That member may only
 * not have tried yet, so a refused connection outweighs it, unless the refused member is cut off from a running peer too.
 */
function isNameServerRunning(address: string, states: readonly MemberStatus[]): boolean {
  const codeAt = ({ nameServerFailures }: MemberStatus): ProblemCode | undefined =>
    nameServerFailures.filter((failure) => failure.address === address).map(registrationCodeOf)[0]
  const isCutOff = (state: MemberStatus): boolean =>
    states.some(({ id }) => id !== state.id && !isConnected(state, id))
  return (
    states.some((state) => codeAt(state) === undefined) &&
    states.every((state) => codeAt(state) !== 'connection-refused' || isCutOff(state))
  )
}
