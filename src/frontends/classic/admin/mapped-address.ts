/** `brokerIP1` and `listenPort` of `updateBrokerConfig`: the address that one member advertises behind a port mapping. */
import { BrokerError } from '../../../base/errors.ts'
import { isWildcard, joinEndpoint, splitEndpoint } from '../../../config/config.ts'
import type { ClassicFacts } from '../../../health/status/member/describe-member.ts'
import { altNameOf } from '../../../rpc/tls/authority.ts'

const HOST = 'brokerIP1'
const PORT = 'listenPort'
export const ADDRESS_PROPERTIES: readonly string[] = [HOST, PORT]

/** The new address, or `undefined` if the properties do not change it. Throws BAD_REQUEST. */
export function requestedAddress(
  properties: ReadonlyMap<string, string>,
  classic: ClassicFacts | undefined,
): string | undefined {
  if (!ADDRESS_PROPERTIES.some((name) => properties.has(name))) return undefined
  const current = splitEndpoint(classic?.address ?? '')
  if (classic === undefined || current === undefined) throw refusal('this member has no classic address yet')
  const host = properties.get(HOST)?.trim() ?? current.host
  const portText = properties.get(PORT)?.trim() ?? String(current.port)
  const port = Number(portText)
  if (!/^\d+$/.test(portText) || port < 1 || port > 65_535) throw refusal(`${PORT} is a port from 1 to 65535`)
  const address = joinEndpoint(host, port)
  if (!/^[\w.:-]+$/.test(host) || altNameOf(host) === undefined || isWildcard(address))
    throw refusal(`${HOST} is a host name or IP address that clients can connect to, without a port`)
  if (address === classic.address) return undefined
  if (classic.stableAddress === '') return address
  throw refusal(
    `${HOST} and ${PORT} cannot replace ${classic.stableAddress}, which remoting.stableAddress or remoting.failover gives to clients`,
  )
}

/** Empty unless the address was changed, so that a tool which copies one member's configuration moves no other member. */
export function addressProperties(classic: ClassicFacts | undefined): [string, string][] {
  const mapped = classic?.directAddress === undefined ? undefined : splitEndpoint(classic.address)
  return mapped === undefined
    ? []
    : [
        [HOST, mapped.host],
        [PORT, String(mapped.port)],
      ]
}

function refusal(cause: string): BrokerError {
  return new BrokerError('BAD_REQUEST', `nothing was changed: ${cause}`)
}
