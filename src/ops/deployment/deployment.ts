/** Turns the text of `deployment.yaml` into validated host sets. */
import { broken } from '../../base/assert.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import {
  AMQP_DEFAULTS,
  CONFIG_DEFAULTS,
  failoverHost,
  MQTT_DEFAULTS,
  REMOTING_DEFAULTS,
} from '../../config/config.ts'
import { checkedValue } from '../../config/config-errors.ts'
import { parseBrokerConfig, parseNamesrvConfig } from '../../config/config-file.ts'
import { UsageError } from '../exit-codes.ts'
import { atSite, type HostSet, endpointOf, type Group, type Ports, siteOf } from './host-set.ts'
import {
  type DeploymentFile,
  deploymentSchema,
  type GroupEntry,
  type HostSetEntry,
} from './deployment-file.ts'
import { parseDeploymentYaml } from './deployment-yaml.ts'
import { checkPorts, METRICS_PORT, newClusterId, PORT_STEP, SHARED_DNS_PORT } from './groups.ts'
import { memberConfig, namesrvConfig } from './host-files.ts'
import { Memo } from './memo.ts'
import { parseSiteName } from './value-parsers.ts'

/** The configurations that a server accepts. */
const ACCEPTED = new Memo<void>()

/** The desired state of a cluster. Rule: a host is in one set, and only the first set can run name servers. */
export interface Deployment {
  readonly sets: readonly [HostSet, ...HostSet[]]
  readonly tlsNames: readonly string[]
  /** One at each site. Empty: the timers stay as they are. */
  readonly backupHosts: readonly string[]
}

/** Throws `BrokerError` CONFIG_INVALID, also if a server would refuse its configuration. `path` is for messages. */
export function parseDeployment(text: string, path: string): Deployment {
  try {
    const file = checkedValue(deploymentSchema, parseDeploymentYaml(text))
    const [first = broken('a file has a host set'), ...others] = file.hostSets.map((set) =>
      hostSetOf(file, set),
    )
    const nameServers = first.nameServers ?? first.hosts.map((host) => endpointOf(host, file.namesrvPort))
    const deployment: Deployment = {
      sets: [first, ...others.map((set) => ({ ...set, nameServers }))],
      tlsNames: file.tlsNames,
      backupHosts: file.backupHost ?? [],
    }
    checkDeployment(deployment)
    return deployment
  } catch (cause) {
    throw new BrokerError('CONFIG_INVALID', `${path}: ${messageOf(cause)}`, { cause })
  }
}

export function hostsOf({ sets }: Deployment): string[] {
  return sets.flatMap(({ hosts }) => hosts)
}

/** The sites of a deployment, which are the same in every host set. */
export function siteNamesOf({ sets: [{ sites = [] }] }: Deployment): string[] {
  return sites.map(({ name }) => name)
}

/** Leaves out the hosts of one of two sites. Throws `UsageError`. */
export function withoutSite(deployment: Deployment, absent: string | undefined): Deployment {
  if (absent === undefined) return deployment
  const names = siteNamesOf(deployment)
  if (names.length < 2) throw new UsageError('--without-site needs a deployment with two sites')
  if (!names.includes(absent))
    throw new UsageError(`the deployment has no site ${absent}, only ${names.join(' and ')}`)
  const present = names.find((name) => name !== absent)
  const [first, ...others] = deployment.sets
  return { ...deployment, sets: [atSite(first, present), ...others.map((set) => atSite(set, present))] }
}

function hostSetOf(file: DeploymentFile, entry: HostSetEntry): HostSet {
  const sites =
    entry.sites && Object.entries(entry.sites).map(([name, hosts]) => ({ name: parseSiteName(name), hosts }))
  const hosts = entry.hosts ?? sites?.flatMap((site) => site.hosts) ?? []
  if (hosts.length === 0 || (entry.hosts && sites))
    throw new Error('a host set needs either "hosts" or "sites"')
  const set = { ...entry, hosts }
  const [first = broken('a host set has a group'), ...others] = set.groups.map((group) =>
    groupOf(file, set, group),
  )
  const [single, second] = set.groups.filter(({ layout }) => layout === 'single')
  if (second !== undefined)
    throw new Error(`only one group of a host set can have "layout": remove it from ${second.name}`)
  if (set.hosts.length > 1 && set.hosts.includes(file.clientName ?? ''))
    throw new Error(`the client name ${file.clientName} is one of the hosts: give a name for all of them`)
  return {
    hosts,
    sites,
    cluster: file.cluster,
    clientName: file.clientName ?? undefined,
    groups: [first, ...others],
    singleGroup: single?.name,
    listen: set.listen,
    dataDirectory: set.data,
    nameServers: file.nameServers,
    namesrvPort: file.namesrvPort,
    nameServerSettings: file.nameServerSettings ?? undefined,
    joins: file.joins,
    security: file.security,
  }
}

function groupOf(file: DeploymentFile, set: HostSetEntry & { hosts: string[] }, group: GroupEntry): Group {
  const { name, classicName, classicAddress, hostSettings = {} } = group
  const stranger = Object.keys(hostSettings).find((host) => !set.hosts.includes(host))
  if (stranger !== undefined)
    throw new Error(`hostSettings of ${name} names ${stranger}, which is not one of its hosts`)
  if (classicName !== undefined && classicAddress !== undefined)
    throw new Error(`${name} has both classicName and classicAddress: keep one`)
  // Without this key, a timer whose backups have never succeeded is not reported.
  const implied = file.backupHost ? { backup: { ageHoursMax: 1 } } : {}
  return {
    name,
    clusterId: group.foundingClusterId ?? newClusterId(name),
    ports: portsOf(file, set, group),
    failover: classicName ? { name: classicName } : classicAddress ? { address: classicAddress } : undefined,
    settings: Object.fromEntries(
      set.hosts.map((host) => [
        host,
        [implied, file.settings ?? {}, group.settings ?? {}, hostSettings[host] ?? {}],
      ]),
    ),
  }
}

/** An omitted port follows from that of the set's first group, and from the group's position. */
function portsOf(
  { mqtt, amqp, security }: DeploymentFile,
  { groups }: HostSetEntry,
  group: GroupEntry,
): Ports {
  const port = (key: keyof Ports, standard: number): number =>
    group.ports?.[key] ?? (groups[0]?.ports?.[key] ?? standard) + PORT_STEP * groups.indexOf(group)
  const kind = security === 'open' ? 'port' : 'tlsPort'
  const sharesDns = group.classicName !== undefined && group.layout !== 'single' && groups.length > 1
  return {
    client: port('client', CONFIG_DEFAULTS.clientPort),
    peer: port('peer', CONFIG_DEFAULTS.peerPort),
    metrics: port('metrics', METRICS_PORT),
    remoting: port('remoting', REMOTING_DEFAULTS.port),
    dns: sharesDns ? port('dns', SHARED_DNS_PORT) : group.ports?.dns,
    ...(mqtt && { mqtt: port('mqtt', MQTT_DEFAULTS[kind]), mqttPlaintext: group.ports?.mqttPlaintext }),
    ...(amqp && { amqp: port('amqp', AMQP_DEFAULTS[kind]), amqpPlaintext: group.ports?.amqpPlaintext }),
  }
}

function checkDeployment(deployment: Deployment): void {
  const hosts = hostsOf(deployment)
  const groups = deployment.sets.flatMap((set) => set.groups)
  const addresses = [...hosts, ...groups.flatMap(({ failover }) => (failover ? failoverHost(failover) : []))]
  for (const names of [addresses, groups.map(({ name }) => name), groups.map(({ clusterId }) => clusterId)]) {
    const repeated = names.find((name, at) => names.indexOf(name) !== at)
    if (repeated !== undefined) throw new Error(`${repeated} is listed twice`)
  }
  const names = siteNamesOf(deployment)
  if (names.length > 2)
    throw new Error(
      'give at most two sites, an active one and its standby. List voters at three sites under "hosts".',
    )
  if (deployment.sets.some(({ sites = [] }) => sites.map(({ name }) => name).join() !== names.join()))
    throw new Error('every host set must have the same sites, in the same order')
  checkBackupHosts(deployment)
  for (const set of deployment.sets) checkHostSet(set)
}

function checkBackupHosts(deployment: Deployment): void {
  const covered = deployment.backupHosts.map((host) => {
    const set = deployment.sets.find(({ hosts }) => hosts.includes(host))
    if (set === undefined) throw new Error(`backupHost ${host} is not one of the hosts`)
    return siteOf(set, host)
  })
  const bare = siteNamesOf(deployment).find((name) => !covered.includes(name))
  if (covered.length > 0 && bare !== undefined)
    throw new Error(
      `backups would end with a failover to ${bare}: make backupHost a list with one host of each site`,
    )
}

function checkHostSet(set: HostSet): void {
  checkPorts(set.groups, set.nameServers === undefined ? set.namesrvPort : undefined, 'keys')
  if (new Set(set.groups.map(({ failover = {} }) => Object.keys(failover).join())).size > 1)
    throw new Error(
      `the groups on ${set.hosts.join(', ')} must all have a classicName, all a classicAddress, or neither`,
    )
  for (const host of set.hosts) {
    const namesrv = namesrvConfig(set, host)
    ACCEPTED.get(namesrv, () => void parseNamesrvConfig(namesrv, 'nameServerSettings'))
    for (const group of set.groups) {
      const member = memberConfig(set, group, host)
      ACCEPTED.get(member, () => void parseBrokerConfig(member, `settings of ${group.name} on ${host}`))
    }
  }
}
