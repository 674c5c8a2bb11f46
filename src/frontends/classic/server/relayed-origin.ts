/**
 * Judges the client behind a request that a name server has relayed. The name server gives that client's address as the remark,
 * which is not signed. The address must be allowed as well as the connection's, so a relay evades no rule about source addresses,
 * and a false remark gains nothing.
 */
import { isIP } from 'node:net'
import type { AccessControl } from '../../../auth/access-control.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { MemberFacts } from '../../../health/status/member/describe-member.ts'
import type { TrustedNetworks } from '../../../rpc/trusted-networks.ts'
import type { Command, Permissions } from '../api.ts'
import { Caller } from './access.ts'

export interface OriginRules {
  readonly access: AccessControl
  readonly trustedNetworks: Pick<TrustedNetworks, 'admits'>
  readonly facts: () => Pick<MemberFacts, 'securityModes'>
}

/** Throws `BrokerError` if the client may not make the request. */
export function authorizeOrigin(rules: OriginRules, needs: Permissions, command: Command): void {
  const origin = command.remark
  if (origin === '') return
  if (isIP(origin) === 0)
    throw new BrokerError('BAD_REQUEST', 'the remark of a relayed request is an IP address')
  const { access, trustedNetworks, facts } = rules
  // With mutual TLS, a name server connects only for a client that has a certificate itself.
  const authenticates = access.mode === 'enforce' || facts().securityModes.clientTlsMode === 'mutual'
  if (!authenticates && !trustedNetworks.admits(origin))
    throw new BrokerError('FORBIDDEN', `the address ${origin} is not in trustedNetworks`)
  if (access.mode !== 'off') Caller.of(access, command, origin, undefined).authorize(needs, command, false)
}
