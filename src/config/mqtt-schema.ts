/** The `mqtt` section of a member, and the defaults that follow from other keys. */
import { z } from 'zod'
import { USER_NAME_LENGTH_MAX, userNameFault } from '../base/access/access-limits.ts'
import { STREAM_CONNECTIONS_DEFAULT } from '../base/limits.ts'
import {
  joinEndpoint,
  MQTT_DEFAULTS as DEFAULTS,
  MQTT_LISTEN_KEYS,
  type MqttConfig,
  splitEndpoint,
} from './config.ts'
import { flag, integer, listenAddress, section, structured } from './value-types.ts'

const USER_EXPECTED = `a user name of 1 to ${USER_NAME_LENGTH_MAX} letters, digits, ".", "@", "_" or "-"`
const ORIGINS_EXPECTED = 'a list of up to 100 origins without a path, such as https://app.example.com, or "*"'
const origin = z
  .string({ error: ORIGINS_EXPECTED })
  .regex(/^(?:\*|[a-z][a-z\d+.-]*:\/\/[a-z\d._:[\]-]{1,260})$/, { error: ORIGINS_EXPECTED })

/** The section as it is written. */
export const mqtt = section({
  enabled: flag.optional().meta({
    description: 'Serve MQTT clients.',
    defaultText: '`true` if the `mqtt` section is present',
  }),
  listen: listenAddress.optional().meta({
    description: 'The bind address for MQTT over TCP, TLS and WebSocket, as far as `tls.mode` allows.',
    defaultText: `without another MQTT address, the host of \`listen.client\` and port ${DEFAULTS.port}`,
  }),
  tlsListen: listenAddress
    .optional()
    .describe(`A bind address for MQTT that refuses plaintext, usually on port ${DEFAULTS.tlsPort}.`),
  webSocketListen: listenAddress.optional().describe('A bind address for MQTT over WebSocket only.'),
  plaintextListen: listenAddress
    .optional()
    .describe(
      'A bind address for devices without TLS. Whatever `tls.mode` is, it accepts plaintext, and secret keys as passwords.',
    ),
  origins: structured(
    'origin list',
    z.array(origin, { error: ORIGINS_EXPECTED }).max(100, { error: ORIGINS_EXPECTED }),
  )
    .optional()
    .describe(
      'The web pages on other hosts that may connect without access control, or with a client certificate as their identity. `"*"` stands for all.',
    ),
  connectionsMax: integer(1, 1_000_000)
    .optional()
    .meta({
      description: 'The limit on MQTT connections to this member. The open file limit can lower it.',
      defaultText: `${STREAM_CONNECTIONS_DEFAULT}, or less under a memory limit`,
    }),
  certificateUser: z
    .string({ error: USER_EXPECTED })
    .refine((name) => userNameFault(name) === undefined, { error: USER_EXPECTED })
    .meta({ type: 'name' })
    .optional()
    .describe(
      'A client with a certificate of `tls.ca` and no password is this user. Its client id must be the common name of the certificate.',
    ),
})

/** Completes the section for a member whose client port binds to `client`. `undefined`: MQTT is off. */
export function resolveMqtt(
  written: z.output<typeof mqtt> | undefined,
  client: string,
): MqttConfig | undefined {
  if (written === undefined || written.enabled === false) return undefined
  const { enabled: _enabled, ...keys } = written
  if (MQTT_LISTEN_KEYS.some((key) => keys[key] !== undefined)) return keys
  return { ...keys, listen: joinEndpoint(splitEndpoint(client)?.host ?? '', DEFAULTS.port) }
}
