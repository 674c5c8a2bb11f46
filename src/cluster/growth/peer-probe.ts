/** Checks a peer port of a group that is not recorded yet, and would therefore refuse a greeting. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { messageOf } from '../../base/errors.ts'
import { splitEndpoint } from '../../config/config.ts'
import { connectTls, type PeerTls, tlsErrorText } from '../../dledger/peers/peer-tls.ts'

const PROBE_MS_MAX = 3_000

/**
 * Why the port cannot be used; `undefined` if it can. With peer TLS required, the port must present the certificate of a
 * member of `group`. No data is sent.
 */
export async function probePeerPort(
  group: string,
  address: string,
  tls: PeerTls | undefined,
): Promise<string | undefined> {
  const target = splitEndpoint(address)
  if (target === undefined) return 'that is not a host:port address'
  const isTls = tls?.mode === 'required'
  const socket = isTls
    ? connectTls(target, {
        ...tls,
        certificateFault: (certificate) => tls.certificateFault(certificate, group),
      })
    : connect(target)
  socket.on('error', () => undefined)
  const signal = AbortSignal.timeout(PROBE_MS_MAX)
  let isConnected = false
  socket.once('connect', () => (isConnected = true))
  try {
    await once(socket, isTls ? 'secureConnect' : 'connect', { signal })
    return undefined
  } catch (error) {
    if (signal.aborted) return `no answer within ${PROBE_MS_MAX / 1_000} s; check the firewall`
    if (!isConnected || !(error instanceof Error)) return messageOf(error) || 'the connection failed'
    return `the TLS handshake failed (${tlsErrorText(error)}); the groups need the same CA and peer TLS`
  } finally {
    socket.destroy()
  }
}
