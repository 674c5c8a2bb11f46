/** The addresses under which a member appears in the routes of classic clients. Pure. */
import type { ClassicFacts } from '../../admin/status/describe-member.ts'
import { joinEndpoint, type RemotingConfig, splitEndpoint } from '../../config/config.ts'

/** `boundPort` replaces an advertised port 0. */
export function advertisedAddresses(
  { advertise, aliasPort }: RemotingConfig,
  boundPort: number,
): Pick<ClassicFacts, 'address' | 'aliasAddress'> {
  const { host = '', port = 0 } = splitEndpoint(advertise) ?? {}
  return {
    address: joinEndpoint(host, port === 0 ? boundPort : port),
    aliasAddress: aliasPort === undefined ? '' : joinEndpoint(host, aliasPort),
  }
}
