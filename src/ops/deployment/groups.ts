/** The names, ports and preferred leaders of the broker groups that share a host set. */
import { randomBytes } from 'node:crypto'
import { REMOTING_DEFAULTS } from '../../config/config.ts'
import { UsageError } from '../exit-codes.ts'
import type { Group, Ports } from './host-set.ts'

export const GROUPS_MAX = 16
/** Every port of a group is this much above that of the group before it. */
export const PORT_STEP = 10
export const METRICS_PORT = 5557
/** The DNS port of the first of several groups. */
export const SHARED_DNS_PORT = 8053
/** The units grant no capability to bind a lower port. */
export const PORT_MIN = 1024
/** Leaves room in a cluster id for the random part, and for the suffix that `member recover` adds. */
const CLUSTER_ID_PREFIX_LENGTH_MAX = 40
export const PORT_MAX = 65_535
const NAME_LENGTH_MAX = 100

/** `count` names that start with `first` if it ends in a dash and a number, and otherwise with `first-0`. */
export function groupNames(first: string, count: number): string[] {
  if (count === 1) return [first]
  const [, stem = first, start = '0'] = /^(.+)-(0|[1-9]\d{0,8})$/.exec(first) ?? []
  return Array.from({ length: count }, (_, at) => checkedName('--group', `${stem}-${Number(start) + at}`))
}

/** Returns `name`, which was derived from the value of `flag`. Throws `UsageError` if it has become too long. */
export function checkedName(flag: string, name: string): string {
  if (name.length <= NAME_LENGTH_MAX) return name
  throw new UsageError(`${name} has more than ${NAME_LENGTH_MAX} characters: give a shorter ${flag}`)
}

/** A cluster id that was never used. */
export function newClusterId(group: string): string {
  return `${group.slice(0, CLUSTER_ID_PREFIX_LENGTH_MAX)}-${randomBytes(4).toString('hex')}`
}

/** The ports of the group at `index`. */
export function portsAt(
  { client, peer, metrics, remoting, dns, mqtt, mqttPlaintext, amqp, amqpPlaintext }: Ports,
  index: number,
): Ports {
  const step = PORT_STEP * index
  return {
    client: client + step,
    peer: peer + step,
    metrics: metrics + step,
    remoting: remoting + step,
    dns: dns === undefined ? undefined : dns + step,
    mqtt: mqtt === undefined ? undefined : mqtt + step,
    mqttPlaintext: mqttPlaintext === undefined ? undefined : mqttPlaintext + step,
    amqp: amqp === undefined ? undefined : amqp + step,
    amqpPlaintext: amqpPlaintext === undefined ? undefined : amqpPlaintext + step,
  }
}

/** Throws `UsageError` unless the ports of a host are valid and differ. `namesrvPort`: if it runs a name server. */
export function checkPorts(
  groups: readonly Group[],
  namesrvPort: number | undefined,
  naming: 'flags' | 'keys' = 'flags',
): void {
  const uses = groups.flatMap(
    (
      { name, ports: { client, peer, metrics, remoting, dns, mqtt, mqttPlaintext, amqp, amqpPlaintext } },
      at,
    ) => {
      const ports = {
        '--port': client,
        '--peer-port': peer,
        '--metrics-port': metrics,
        '--namesrv-port': at === 0 ? namesrvPort : undefined,
        '--remoting-port': remoting === client ? undefined : remoting,
        'its VIP port': remoting === client ? undefined : remoting - REMOTING_DEFAULTS.vipPortOffset,
        'the DNS port': dns,
        '--mqtt-port': mqtt,
        '--mqtt-plaintext-port': mqttPlaintext,
        '--amqp-port': amqp,
        '--amqp-plaintext-port': amqpPlaintext,
      }
      const owner = at === 0 ? '' : ` of ${name} (plus ${PORT_STEP * at})`
      return Object.entries(ports).flatMap(([flag, port]) =>
        port === undefined
          ? []
          : { use: naming === 'flags' ? flag + owner : `${portName(flag)} of ${name}`, port },
      )
    },
  )
  for (const [at, { use, port }] of uses.entries()) {
    if (port > PORT_MAX) throw new UsageError(`${use} is ${port}, above ${PORT_MAX}: give a lower port`)
    const other = uses.slice(0, at).find((one) => one.port === port)
    if (other !== undefined)
      throw new UsageError(`${other.use} and ${use} are both ${port}: give different ports`)
  }
}

function portName(flag: string): string {
  return flag === '--port' ? 'the client port' : flag.replace(/^(?:--|its )/, 'the ').replaceAll('-', ' ')
}

/**
 * The host that should lead the group at `index`, and the one that stands in for it. The groups take the hosts in turn,
 * so later hosts never lead more groups than earlier ones. The groups of a failed host spread over the others, from the
 * last.
 */
export function preferredHosts<Host>(hosts: readonly Host[], index: number): Host[] {
  const first = index % hosts.length
  const others = hosts.filter((_, at) => at !== first).reverse()
  const second = Math.floor(index / hosts.length) % others.length
  return [...hosts.slice(first, first + 1), ...others.slice(second, second + 1)]
}
