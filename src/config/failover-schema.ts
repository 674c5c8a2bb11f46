/** The `remoting.failover` section: its keys, the rules between them, and its defaults. */
import { isIP } from 'node:net'
import { z } from 'zod'
import {
  type FailoverConfig,
  isWildcard,
  joinEndpoint,
  REMOTING_DEFAULTS,
  type RemotingConfig,
  splitEndpoint,
} from './config.ts'
import { listenAddress, path, section } from './value-types.ts'

/** DNS allows 253 characters. The rest is left for the names of the zone's own records. */
const NAME_LENGTH_MAX = 200
const NAME_EXPECTED = `a DNS name of two or more labels and at most ${NAME_LENGTH_MAX} characters, without a port, such as broker-a.mq.example.com`
const ADDRESS_EXPECTED = 'an IP address with the prefix length of its network, such as 10.0.0.100/24'
const INTERFACE_EXPECTED = 'the name of a network interface, such as eth0'

/** A host name, which becomes lower case and loses its final dot. */
export const failoverName = z
  .preprocess(
    (value) => (typeof value === 'string' ? value.toLowerCase().replace(/\.$/, '') : value),
    z.string({ error: NAME_EXPECTED }).refine(isHostName, { error: NAME_EXPECTED }),
  )
  .meta({ type: 'DNS name' })

/** An IP address in CIDR notation. */
export const failoverAddress = z
  .string({ error: ADDRESS_EXPECTED })
  .refine(isAddressWithPrefix, { error: ADDRESS_EXPECTED })
  .meta({ type: 'IP address/prefix' })

/** The section as it is written. */
export const failover = section({
  name: failoverName
    .optional()
    .describe(
      'A DNS name that the members answer themselves, and that routes give as broker id 0. Use the same value on all members.',
    ),
  dnsListen: listenAddress.optional().meta({
    description: 'The bind address for DNS queries, over UDP and TCP.',
    defaultText: `the host of \`remoting.listen\`, or of \`remoting.advertise\` in place of a wildcard, and port ${REMOTING_DEFAULTS.dnsPort}`,
  }),
  address: failoverAddress
    .optional()
    .describe(
      'A floating IP address that one member holds at a time, and that routes give as broker id 0. Use the same value on all members.',
    ),
  interface: z
    .string({ error: INTERFACE_EXPECTED })
    .regex(/^\w[\w.-]{0,14}$/, { error: INTERFACE_EXPECTED })
    .meta({ type: 'name' })
    .optional()
    .meta({
      description: 'The network interface that gets the floating address.',
      defaultText: 'the interface in the network of the address',
    }),
  hook: path.optional().describe('An executable that moves the floating address through the API of a cloud.'),
})

/** Reports each key that contradicts another. */
export function checkFailoverKeys(
  written: FailoverConfig,
  fault: (at: string[], expected: string) => void,
): void {
  const at = ['remoting', 'failover']
  if ((written.name === undefined) === (written.address === undefined))
    return fault(at, 'either "name" or "address"')
  for (const [key, needed] of [
    ['dnsListen', 'name'],
    ['interface', 'address'],
    ['hook', 'address'],
  ] as const) {
    if (written[key] !== undefined && written[needed] === undefined)
      fault([...at, key], `no value without "remoting.failover.${needed}"`)
  }
}

/** Completes the section. Port 53 of the wildcard address would collide with a local resolver such as systemd-resolved. */
export function resolveFailover(
  written: FailoverConfig,
  { listen, advertise }: Pick<RemotingConfig, 'listen' | 'advertise'>,
): FailoverConfig {
  if (written.name === undefined) return written
  const host = splitEndpoint(isWildcard(listen) ? advertise : listen)?.host ?? ''
  return { ...written, dnsListen: written.dnsListen ?? joinEndpoint(host, REMOTING_DEFAULTS.dnsPort) }
}

function isHostName(text: string): boolean {
  const labels = text.split('.')
  return (
    text.length <= NAME_LENGTH_MAX &&
    labels.length >= 2 &&
    labels.every((label) => /^(?!-)[a-z0-9-]{1,63}(?<!-)$/.test(label)) &&
    !/\.\d+$/.test(text)
  )
}

function isAddressWithPrefix(text: string): boolean {
  const [, host = '', prefix] = /^([\da-f:.]+)\/([1-9]\d{0,2})$/i.exec(text) ?? []
  return isIP(host) !== 0 && Number(prefix) <= (isIP(host) === 4 ? 32 : 128)
}
