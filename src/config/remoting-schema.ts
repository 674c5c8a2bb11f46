/** The `remoting` section of a member: its keys, the rules between them, and the defaults that follow from other keys. */
import { z } from 'zod'
import { parseDurationMs } from '../base/text/human-input.ts'
import { DELAY_MS_MAX } from '../base/limits.ts'
import { joinEndpoint, REMOTING_DEFAULTS as DEFAULTS, type RemotingConfig, splitEndpoint } from './config.ts'
import { checkFailoverKeys, failover, resolveFailover } from './failover-schema.ts'
import {
  endpoint,
  flag,
  flagSetting,
  integer,
  listenAddress,
  milliseconds,
  numberSetting,
  section,
} from './value-types.ts'

const DELAY_LEVELS_MAX = 64
const DRAIN_MS_MAX = 600_000
const LEVELS_EXPECTED = `1 to ${DELAY_LEVELS_MAX} durations of 1 ms to ${DELAY_MS_MAX / 86_400_000} days, such as "1s 5s 1m 2h"`

/** A list of durations, or RocketMQ's `messageDelayLevel` text. */
export const delayLevels = z
  .preprocess(
    (value) => {
      const items: unknown = typeof value === 'string' ? value.split(/[\s,;[\]"']+/).filter(Boolean) : value
      if (!Array.isArray(items)) return value
      return items.map((item: unknown) =>
        typeof item === 'string' ? (parseDurationMs(item, 1) ?? item) : item,
      )
    },
    z
      .array(
        z
          .number({ error: LEVELS_EXPECTED })
          .refine((ms) => Number.isInteger(ms) && ms >= 1 && ms <= DELAY_MS_MAX, { error: LEVELS_EXPECTED }),
        { error: LEVELS_EXPECTED },
      )
      .min(1, { error: LEVELS_EXPECTED })
      .max(DELAY_LEVELS_MAX, { error: LEVELS_EXPECTED }),
  )
  .meta({ type: 'duration list' })

/** `REMOTING_DEFAULTS.delayLevels` in milliseconds. */
export const DEFAULT_DELAY_LEVELS_MS: readonly number[] = delayLevels.parse(DEFAULTS.delayLevels)

/** The section as it is written. */
export const remoting = section({
  enabled: flag.optional().meta({
    description: 'Serve classic clients over the Remoting protocol.',
    defaultText: '`true` if the `remoting` section is present',
  }),
  listen: listenAddress.optional().meta({
    description:
      'The bind address for classic clients. With the port of `listen.client`, that port serves both protocols.',
    defaultText: `the host of \`listen.client\`, and the port of \`remoting.advertise\` or ${DEFAULTS.port}`,
  }),
  advertise: endpoint.optional().meta({
    description: 'The address of this member in the routes of classic clients.',
    defaultText: 'the client host in `members`, and the port of `remoting.listen`',
  }),
  vip: flag.default(true).describe('Also listen on the VIP channel, which is the port minus 2.'),
  stableAddress: endpoint
    .optional()
    .describe(
      'A load balancer or floating IP address that routes give as broker id 0. Use the same value on all members.',
    ),
  failover: failover.optional(),
  aliasPort: integer(1, 65_535)
    .optional()
    .describe(
      'Publish a write-only alias of the broker group, and serve it on this port. Set it on all members.',
    ),
  autoCreateTopics: flagSetting('remoting.autoCreateTopics')
    .optional()
    .meta({ defaultText: '`topics.autoCreate`' }),
  delayLevels: delayLevels.optional().meta({
    description: 'The delays of level 1, 2 and so on. Use the same value on all members.',
    defaultText: `\`${DEFAULTS.delayLevels}\``,
  }),
  routeGraceMs: numberSetting('remoting.routeGraceMs')
    .optional()
    .meta({ defaultText: `\`${DEFAULTS.routeGraceMs / 1000}s\`` }),
  drainMs: milliseconds(0, DRAIN_MS_MAX)
    .default(DEFAULTS.drainMs)
    .describe(
      'How long a stopping member keeps serving connected classic clients after it has left the routes.',
    ),
})

type Written = z.output<typeof remoting>

/** Reports each key that contradicts another. */
export function checkRemotingKeys(
  written: Written | undefined,
  fault: (at: string[], expected: string) => void,
): void {
  if (written?.failover !== undefined) {
    checkFailoverKeys(written.failover, fault)
    for (const key of ['stableAddress', 'aliasPort'] as const) {
      if (written[key] !== undefined)
        fault(['remoting', key], 'no value when "remoting.failover" is set, which takes its place')
    }
  }
  if (written?.aliasPort === undefined) return
  if (written.stableAddress !== undefined) {
    fault(
      ['remoting', 'aliasPort'],
      'no value when "remoting.stableAddress" is set, which makes the alias unnecessary',
    )
  }
  const distance = Math.abs(written.aliasPort - listenPort(written))
  if (distance === 0 || (written.vip && distance === DEFAULTS.vipPortOffset)) {
    fault(
      ['remoting', 'aliasPort'],
      'a port that does not collide with "remoting.listen" or a VIP port (port minus 2)',
    )
  }
}

/** What the defaults of the section follow from. */
export interface ClientPort extends Pick<RemotingConfig, 'listen' | 'advertise'> {
  /** Whether the client port serves both protocols unless the section names another address. */
  readonly isShared: boolean
}

/** Completes the section. `undefined`: Remoting is off. */
export function resolveRemoting(
  written: Written | undefined,
  client: ClientPort,
): RemotingConfig | undefined {
  if (written === undefined || written.enabled === false) return undefined
  const { enabled: _enabled, ...keys } = written
  const clientPort = splitEndpoint(client.listen)?.port
  const port = listenPort(written, client.isShared ? clientPort : undefined)
  const onHostOf = (address: string): string => joinEndpoint(splitEndpoint(address)?.host ?? '', port)
  const listen = written.listen ?? onHostOf(client.listen)
  const advertise = written.advertise ?? (port === clientPort ? client.advertise : onHostOf(client.advertise))
  return {
    ...keys,
    listen,
    advertise,
    ...(written.failover && { failover: resolveFailover(written.failover, { listen, advertise }) }),
    delayLevels: written.delayLevels ?? DEFAULT_DELAY_LEVELS_MS,
  }
}

function listenPort({ listen, advertise }: Written, fallback: number = DEFAULTS.port): number {
  return splitEndpoint(listen ?? advertise ?? '')?.port ?? fallback
}
