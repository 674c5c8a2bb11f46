/** The addresses under which a member appears in the routes of classic clients. Pure. */
import type { ClassicFacts } from '../../../health/status/member/describe-member.ts'
import { failoverHost, joinEndpoint, type RemotingConfig, splitEndpoint } from '../../../config/config.ts'

/** `boundPort` replaces an advertised port 0. `mapped` is the address from `updateBrokerConfig`. */
export function advertisedAddresses(
  { advertise, aliasPort, stableAddress = '', failover }: RemotingConfig,
  boundPort: number,
  mapped?: string,
): Pick<ClassicFacts, 'address' | 'stableAddress' | 'aliasAddress' | 'directAddress'> {
  const { host = '', port = 0 } = splitEndpoint(advertise) ?? {}
  const ownPort = port === 0 ? boundPort : port
  const direct = joinEndpoint(host, ownPort)
  const address = mapped ?? direct
  return {
    address,
    ...(address !== direct && { directAddress: direct }),
    stableAddress: failover === undefined ? stableAddress : joinEndpoint(failoverHost(failover), ownPort),
    aliasAddress:
      aliasPort === undefined ? '' : joinEndpoint(splitEndpoint(address)?.host ?? host, aliasPort),
  }
}
