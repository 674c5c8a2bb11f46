/**
 * Lets the official Node client use TLS with members that have no DNS name. It sends its endpoint's host as the TLS
 * server name, and Node 26 throws if that is an IP address. The certificate is still verified against the host.
 */
import { isIP } from 'node:net'
import tls, { type ConnectionOptions, type TLSSocket } from 'node:tls'

const { connect } = tls

export function omitIpServerNames(): void {
  tls.connect = ((first: ConnectionOptions, ...rest: []): TLSSocket => {
    const isAddress = isIP(first.servername ?? '') !== 0
    return connect(isAddress ? { ...first, servername: '' } : first, ...rest)
  }) as typeof connect
}
