/** The address at which an operator opens a member's console. */
import { type AuthMode, type BrokerConfig, joinEndpoint, splitEndpoint, type TlsMode } from './config.ts'

const LOOPBACK = /^(?:localhost|127(?:\.\d+){3}|::1)$/

/** The modes that are in effect, which a reload can change. */
interface Modes {
  readonly authMode: AuthMode
  readonly clientTlsMode: TlsMode
}

/** `undefined` if the member has no console. */
export function consoleUrl(
  config: BrokerConfig,
  { authMode, clientTlsMode }: Modes = {
    authMode: config.auth.mode,
    clientTlsMode: config.tls?.mode ?? 'optional',
  },
): string | undefined {
  const listen = splitEndpoint(config.listen.metrics ?? '')
  if (listen === undefined || config.console?.enabled === false) return undefined
  const isEnforcing = authMode === 'enforce'
  const advertised = splitEndpoint(config.members.find(({ id }) => id === config.id)?.client ?? '')?.host
  const isWildcard = listen.host === '0.0.0.0' || listen.host === '::'
  const host = isWildcard ? ((isEnforcing ? advertised : undefined) ?? '127.0.0.1') : listen.host
  const isLocal = LOOPBACK.test(host)
  if (!isLocal && !isEnforcing) return undefined
  const isPlaintext = isLocal && clientTlsMode === 'optional'
  return `${isPlaintext ? 'http' : 'https'}://${joinEndpoint(host, listen.port)}`
}

/** The address that the consoles of other members link to. A loopback address is right only if the members share a machine. */
export function sharedConsoleUrl(config: BrokerConfig, modes: Modes): string | undefined {
  const url = consoleUrl(config, modes)
  const isLocal = (endpoint = ''): boolean => LOOPBACK.test(splitEndpoint(endpoint)?.host ?? '')
  const peer = config.members.find(({ id }) => id === config.id)?.peer
  return isLocal(url?.split('//')[1]) && !isLocal(peer) ? undefined : url
}
