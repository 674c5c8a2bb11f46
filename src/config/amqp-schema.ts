/** The `amqp` section of a member, and the defaults that follow from other keys. */
import type { z } from 'zod'
import { IDLE_TIMEOUT_MS_DEFAULT } from '../base/amqp/amqp-limits.ts'
import { STREAM_CONNECTIONS_DEFAULT } from '../base/limits.ts'
import {
  AMQP_DEFAULTS as DEFAULTS,
  AMQP_LISTEN_KEYS,
  type AmqpConfig,
  joinEndpoint,
  splitEndpoint,
} from './config.ts'
import { flag, integer, listenAddress, section } from './value-types.ts'

/** The section as it is written. */
export const amqp = section({
  enabled: flag.optional().meta({
    description: 'Serve JMS and other AMQP 1.0 clients.',
    defaultText: '`true` if the `amqp` section is present',
  }),
  listen: listenAddress.optional().meta({
    description: 'The bind address for AMQP over TCP and TLS, as far as `tls.mode` allows.',
    defaultText: `without another AMQP address, the host of \`listen.client\` and port ${DEFAULTS.port}`,
  }),
  tlsListen: listenAddress
    .optional()
    .describe(`A bind address for AMQP that refuses plaintext, usually on port ${DEFAULTS.tlsPort}.`),
  plaintextListen: listenAddress
    .optional()
    .describe(
      'A bind address for clients with neither TLS nor SCRAM. Whatever `tls.mode` is, it accepts plaintext, and SASL `PLAIN` in it.',
    ),
  autoCreateTopics: flag.optional().meta({
    description:
      'Create the topic of a JMS destination at its first use. The value of the leader of the home group applies.',
    defaultText: '`topics.autoCreate`',
  }),
  idleTimeoutMs: integer(1_000, 86_400_000)
    .optional()
    .meta({
      description:
        'The silence after which a connection is closed. Raise it for clients that send no heartbeats while they handle a message, such as Proton.',
      defaultText: `\`${IDLE_TIMEOUT_MS_DEFAULT}\``,
    }),
  connectionsMax: integer(1, 1_000_000)
    .optional()
    .meta({
      description: 'The limit on AMQP connections to this member. The open file limit can lower it.',
      defaultText: `${STREAM_CONNECTIONS_DEFAULT}, or less under a memory limit`,
    }),
})

/** Completes the section for a member whose client port binds to `client`. `undefined`: AMQP is off. */
export function resolveAmqp(
  written: z.output<typeof amqp> | undefined,
  client: string,
): AmqpConfig | undefined {
  if (written === undefined || written.enabled === false) return undefined
  const { enabled: _enabled, ...keys } = written
  if (AMQP_LISTEN_KEYS.some((key) => keys[key] !== undefined)) return keys
  return { ...keys, listen: joinEndpoint(splitEndpoint(client)?.host ?? '', DEFAULTS.port) }
}
