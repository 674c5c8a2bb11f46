/** The addresses under which a member appears in the routes of classic clients. Pure. */
import type { ClassicFacts } from '../../../health/status/describe-member.ts'
import { failoverHost, joinEndpoint, type RemotingConfig, splitEndpoint } from '../../../config/config.ts'

/** `boundPort` replaces an advertised port 0. */
export function advertisedAddresses(
  { advertise, aliasPort, stableAddress = '', failover }: RemotingConfig,
  boundPort: number,
): Pick<ClassicFacts, 'address' | 'stableAddress' | 'aliasAddress'> {
  const { host = '', port = 0 } = splitEndpoint(advertise) ?? {}
  const ownPort = port === 0 ? boundPort : port
  return {
    address: joinEndpoint(host, ownPort),
    stableAddress: failover === undefined ? stableAddress : joinEndpoint(failoverHost(failover), ownPort),
    aliasAddress: aliasPort === undefined ? '' : joinEndpoint(host, aliasPort),
  }
}
