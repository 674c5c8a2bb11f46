/** The address at which an operator opens a member's console. */
import { type BrokerConfig, joinEndpoint, splitEndpoint } from './config.ts'

/** `undefined` if the member has no console. */
export function consoleUrl(config: BrokerConfig): string | undefined {
  const listen = splitEndpoint(config.listen.metrics ?? '')
  if (listen === undefined || config.console?.enabled === false) return undefined
  const isEnforcing = config.auth.mode === 'enforce'
  const advertised = splitEndpoint(config.members.find(({ id }) => id === config.id)?.client ?? '')?.host
  const isWildcard = listen.host === '0.0.0.0' || listen.host === '::'
  const host = isWildcard ? ((isEnforcing ? advertised : undefined) ?? '127.0.0.1') : listen.host
  const isLocal = /^(?:localhost|127(?:\.\d+){3}|::1)$/.test(host)
  if (!isLocal && !isEnforcing) return undefined
  const isPlaintext = isLocal && (config.tls?.mode ?? 'optional') === 'optional'
  return `${isPlaintext ? 'http' : 'https'}://${joinEndpoint(host, listen.port)}`
}
