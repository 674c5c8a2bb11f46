/**
 * Warns about each RocketMQ property that asks for access control or TLS. None of them is translated: RocketMQ's users
 * do not carry over, so enforcing would lock every client out of a group that starts from such a file.
 */
import type { BrokerConfig } from './config.ts'

type Settings = Pick<BrokerConfig, 'auth' | 'tls'>

interface SecurityRequest {
  readonly properties: readonly string[]
  /** The values that ask for it. Only a value from this fixed set is repeated in a warning. */
  readonly values?: RegExp
  readonly isMet: (settings: Settings) => boolean
  readonly consequence: string
}

const REQUESTS: readonly SecurityRequest[] = [
  {
    properties: ['aclEnable', 'authenticationEnabled', 'authorizationEnabled'],
    values: /^true$/i,
    isMet: ({ auth }) => auth.mode === 'enforce',
    consequence:
      'is not enforced: every client that reaches the port has full access; set auth.mode=enforce and auth.firstUserFile',
  },
  {
    properties: [
      'initAuthenticationUser',
      'innerClientAuthenticationCredentials',
      'migrateAuthFromV1Enabled',
    ],
    isMet: ({ auth }) => auth.mode !== 'off' || auth.firstUserFile !== undefined,
    consequence: 'creates no user; set auth.firstUserFile, and add the other users with "dledger-cli user"',
  },
  {
    properties: ['tlsEnable', 'tls.enable', 'useTLS', 'tls.server.mode'],
    values: /^(?:true|enforcing)$/i,
    isMet: ({ tls }) => (tls?.mode ?? 'optional') !== 'optional',
    consequence: 'is not enforced: the client port also accepts plaintext; set tls.mode=required',
  },
  {
    properties: ['tls.server.need.client.auth', 'tls.server.authClient'],
    values: /^(?:true|require)$/i,
    isMet: ({ tls }) => tls?.mode === 'mutual',
    consequence: 'is not enforced: clients need no certificate; set tls.mode=mutual and tls.ca',
  },
  {
    properties: ['tls.server.certPath', 'tls.server.keyPath', 'tlsCertPath', 'tlsKeyPath', 'tls.config.file'],
    isMet: ({ tls }) => tls?.cert !== undefined,
    consequence:
      'is not read: the member uses a certificate that it creates itself; set tls.cert and tls.key',
  },
]

/** One sentence for each property whose request the effective configuration does not meet. */
export function securityPropertyWarnings(
  properties: ReadonlyMap<string, string>,
  settings: Settings,
): string[] {
  return REQUESTS.filter(({ isMet }) => !isMet(settings)).flatMap(
    ({ properties: names, values, consequence }) =>
      names.flatMap((name) => {
        const value = properties.get(name) ?? ''
        if (values === undefined) return /^(?:false)?$/i.test(value) ? [] : [`${name} ${consequence}`]
        return values.test(value) ? [`${name}=${value.toLowerCase()} ${consequence}`] : []
      }),
  )
}
