/** The differences from the last release that the changelog announces. Every other difference is a break. */
import type { Difference } from './compare.ts'

export interface Announced extends Difference {
  /** Words of the item in the first section of CHANGELOG.md. The item must give the users' gain and the upgrade step. */
  readonly changelog: string
}

export const ANNOUNCED: readonly Announced[] = [
  {
    observation: 'configuration: YAML with every key > values > retention > graceHours',
    older: 0,
    newer: '<absent>',
    changelog: 'The grace period after an outage is gone',
  },
  ...(
    [
      [
        'cli: status --wait degraded > json > 0 > groups > 0 > members > 0 > retention > graceRemainingMs',
        '<number>',
      ],
      ['metrics: rocketmq_dledger_given_up_messages_total', { labels: {}, type: 'counter' }],
      ['metrics: rocketmq_dledger_retention_grace_remaining_seconds', { labels: {}, type: 'gauge' }],
    ] as const
  ).map(([observation, older]) => ({
    observation,
    older,
    newer: '<absent>',
    changelog: 'one counter has every loss',
  })),
  {
    observation: 'configuration: broker.conf with aclEnable=true > result',
    older: 'exit code 0',
    newer: 'exit code 78',
    changelog: '`aclEnable=true` no longer starts open',
  },
  {
    observation: 'commands: dledger init > --offline-ca',
    older: 'needs no value',
    newer: '<absent>',
    changelog: 'a stolen host cannot issue certificates',
  },
  {
    observation:
      'configuration: YAML with tls.cert: member.crt, tls.key: member.key, tls.ca: ca.crt, tls.caKey: ca.key > result',
    older: 'exit code 0',
    newer: 'exit code 78',
    changelog: 'a stolen host cannot issue certificates',
  },
  {
    observation: 'commands: dledger init > --metrics-auth',
    older: 'needs no value',
    newer: '<absent>',
    changelog: 'remove `metrics.auth` and `--metrics-auth`',
  },
  {
    observation:
      'configuration: YAML with auth.mode: enforce, auth.firstUserFile: user.yaml, metrics.auth: true > result',
    older: 'exit code 0',
    newer: 'exit code 78',
    changelog: 'remove `metrics.auth` and `--metrics-auth`',
  },
  ...['create > --lossy-filters', 'update > --lossy-filters', 'update > --no-lossy-filters'].map((flag) => ({
    observation: `commands: dledger-cli group ${flag}`,
    older: 'needs no value',
    newer: '<absent>',
    changelog: 'a classic group from 1.1.0 loses no message',
  })),
  ...['an open member', 'an open name server'].map((name) => ({
    observation: `configuration: ${name} > result`,
    older: 'exit code 0',
    newer: 'exit code 78',
    changelog: 'A server does not start if other hosts can reach a port without authentication',
  })),
  {
    observation: 'configuration: access control without tls.mode > result',
    older: 'exit code 0',
    newer: 'exit code 78',
    changelog: 'no client signs in over plaintext by accident',
  },
  {
    observation: 'configuration: a secured single master > values > listen > peer',
    older: '0.0.0.0:10912',
    newer: '<address>',
    changelog: 'keeps its peer port on loopback',
  },
  ...[
    'YAML with defaults',
    'YAML with every key',
    'YAML with empty sections',
    'YAML with a byte order mark and CRLF',
    'YAML with join: prod-1, remoting.aliasPort: 10921',
    'YAML with remoting.failover.name: broker.test, remoting.failover.dnsListen: 127.0.0.2:5353',
    'YAML with remoting.failover.address: 127.0.0.9/8, remoting.failover.interface: lo, remoting.failover.hook: hook',
    'YAML with messages.bodyBytesMax: 15872KiB',
    'YAML with namespaces.isolateClassic: false',
    'YAML with tls.cert: member.crt, tls.key: member.key, tls.ca: ca.crt',
    'YAML with auth.mode: enforce, auth.firstUserFile: user.yaml',
    'broker.conf with every property',
    'broker.conf with brokerId=-1',
    'broker.conf with brokerId=1, brokerRole=SLAVE',
    'broker.conf with maxMessageSize=65536',
    'broker.conf with maxMessageSize=8388608',
    'broker.conf with maxMessageSize=134217728',
    'broker.conf with maxMessageSize=large',
    "a master's broker.conf with brokerId=0",
    "a master's broker.conf with brokerId=1",
    'a secured single master',
  ].map((name) => ({
    observation: `configuration: ${name} > values > namespaces > isolate`,
    older: false,
    newer: '<absent>',
    changelog: 'isolation needs no key',
  })),
]
