/** `init --hosts LIST --out DIR`: generates the files that deploy broker groups, and prints the remaining steps. */
import { type Command, Option } from 'commander'
import { broken } from '../../base/assert.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import {
  AMQP_DEFAULTS,
  CONFIG_DEFAULTS,
  failoverHost,
  MQTT_DEFAULTS,
  REMOTING_DEFAULTS,
  splitEndpoint,
} from '../../config/config.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { whole } from '../options/whole-option.ts'
import { note, say } from '../output/terminal.ts'
import { cliCommand, serverCommand } from '../../ops/program-path.ts'
import {
  type HostSet,
  endpointOf,
  type Group,
  isShared,
  SECRET_FILES,
} from '../../ops/deployment/host-set.ts'
import { DEPLOYMENT_FILE, deploymentText, fileOf } from '../../ops/deployment/deployment-file.ts'
import { type ExistingCluster, readExistingCluster } from '../../ops/deployment/existing-cluster.ts'
import {
  checkedName,
  checkPorts,
  groupNames,
  GROUPS_MAX,
  METRICS_PORT,
  newClusterId,
  PORT_MIN,
  PORT_STEP,
  portsAt,
  SHARED_DNS_PORT,
} from '../../ops/deployment/groups.ts'
import {
  classicAddressesOption,
  classicNamesOption,
  clientNameOption,
  dataDirectoryOption,
  hostOption,
  hostsOption,
  nameOption,
  nameServersOption,
  siteOption,
  tlsNamesOption,
} from './init-options.ts'
import { hostSetFiles, secretFiles, STEPS_FILE, writeFiles } from '../../ops/deployment/output-directory.ts'
import { remainingSteps } from './remaining-steps.ts'
import { Secrets } from '../../ops/deployment/secrets.ts'
import { parseDeployment } from '../../ops/deployment/deployment.ts'

const SITE_DEFAULT = 'site-a'
const STANDBY_SITE_DEFAULT = 'site-b'

interface InitOptions {
  readonly hosts: readonly string[]
  readonly standbyHosts?: readonly string[]
  readonly site?: string
  readonly standbySite?: string
  readonly out: string
  readonly cluster: string
  readonly group: string
  readonly groups: number
  readonly clusterId?: string
  readonly data: string
  readonly listen?: string
  readonly nameServers?: readonly string[]
  readonly port: number
  readonly peerPort: number
  readonly metricsPort: number
  readonly namesrvPort: number
  readonly remotingPort?: number
  readonly mqtt?: true
  readonly mqttPort?: number
  readonly mqttPlaintextPort?: number
  readonly rsa?: true
  readonly amqp?: true
  readonly amqpPort?: number
  readonly amqpPlaintextPort?: number
  readonly classicName?: readonly string[]
  readonly classicAddress?: readonly string[]
  readonly clientName?: string
  readonly tlsNames?: readonly string[]
  readonly caDir?: string
  readonly join?: string
  readonly offlineCa?: true
  readonly secretsOnly?: true
  readonly insecure?: true
}

/** Adds the command. */
export function addInitCommand(program: Command): void {
  const port = whole(PORT_MIN, 65_535)
  program
    .command('init')
    .description('generate the configurations, certificates, first user and systemd units of broker groups')
    .requiredOption('--hosts <HOST,...>', '1, 3 or 5 host names or IP addresses', hostsOption)
    .requiredOption('--out <DIR>', 'output directory, which must be missing or empty')
    .option(
      '--standby-hosts <HOST,...>',
      '1, 3 or 5 hosts at a second site, which copy the log without voting',
      hostsOption,
    )
    .option('--site <NAME>', `name of the site of --hosts (default: ${SITE_DEFAULT})`, siteOption)
    .option(
      '--standby-site <NAME>',
      `name of the site of --standby-hosts (default: ${STANDBY_SITE_DEFAULT})`,
      siteOption,
    )
    .option(
      '--client-name <NAME>',
      'DNS name with an address record for each host, with which gRPC clients fail over',
      clientNameOption,
    )
    .option('--cluster <NAME>', 'name of the installation', nameOption, CONFIG_DEFAULTS.cluster)
    .option(
      '--group <NAME>',
      'name of the broker group, or of the first of --groups',
      nameOption,
      CONFIG_DEFAULTS.group,
    )
    .addOption(
      new Option(
        '--groups <N>',
        `joined broker groups on the same hosts, to use more cores; each has ports ${PORT_STEP} above the one before`,
      )
        .argParser(whole(1, GROUPS_MAX))
        .default(1)
        .conflicts('secretsOnly'),
    )
    .option(
      '--cluster-id <ID>',
      'an id that was never used (default: the group name and a random suffix)',
      nameOption,
    )
    .option('--data <DIR>', 'data directory on the hosts', dataDirectoryOption, '/var/lib/dledger')
    .option(
      '--listen <ADDRESS>',
      "bind address, such as 0.0.0.0 behind NAT (default: the host's name)",
      hostOption,
    )
    .option('--port <PORT>', 'client port', port, CONFIG_DEFAULTS.clientPort)
    .option(
      '--remoting-port <PORT>',
      `port for classic clients; the port minus 2 is its VIP channel (default: ${REMOTING_DEFAULTS.port}, or a --port that was changed)`,
      whole(PORT_MIN + REMOTING_DEFAULTS.vipPortOffset, 65_535),
    )
    .addOption(
      new Option(
        '--classic-name <NAME,...>',
        'fail classic clients over with this DNS name, which the members answer; one for each group',
      )
        .argParser(classicNamesOption)
        .conflicts('secretsOnly'),
    )
    .addOption(
      new Option(
        '--classic-address <IP/PREFIX,...>',
        'fail classic clients over with this floating address, such as 10.0.0.100/24; one for each group',
      )
        .argParser(classicAddressesOption)
        .conflicts(['classicName', 'secretsOnly']),
    )
    .addOption(new Option('--mqtt', 'serve MQTT on every member').conflicts('secretsOnly'))
    .addOption(
      new Option(
        '--mqtt-port <PORT>',
        `port for MQTT clients; implies --mqtt (default: ${MQTT_DEFAULTS.tlsPort}, or ${MQTT_DEFAULTS.port} without TLS)`,
      )
        .argParser(port)
        .conflicts('secretsOnly'),
    )
    .addOption(
      new Option(
        '--mqtt-plaintext-port <PORT>',
        'further MQTT port that accepts passwords without TLS; implies --mqtt',
      )
        .argParser(port)
        .implies({ mqtt: true })
        .conflicts(['secretsOnly', 'insecure']),
    )
    .addOption(new Option('--amqp', 'serve JMS and AMQP 1.0 on every member').conflicts('secretsOnly'))
    .addOption(
      new Option(
        '--amqp-port <PORT>',
        `port for AMQP clients; implies --amqp (default: ${AMQP_DEFAULTS.tlsPort}, or ${AMQP_DEFAULTS.port} without TLS)`,
      )
        .argParser(port)
        .conflicts('secretsOnly'),
    )
    .addOption(
      new Option(
        '--amqp-plaintext-port <PORT>',
        'further AMQP port that accepts passwords without TLS; implies --amqp',
      )
        .argParser(port)
        .implies({ amqp: true })
        .conflicts(['secretsOnly', 'insecure']),
    )
    .option('--peer-port <PORT>', 'replication port', port, CONFIG_DEFAULTS.peerPort)
    .option('--metrics-port <PORT>', 'port of the console, /metrics, /livez and /readyz', port, METRICS_PORT)
    .option('--namesrv-port <PORT>', 'name server port', port, CONFIG_DEFAULTS.namesrvPort)
    .addOption(
      new Option('--name-servers <HOST:PORT,...>', 'use existing name servers instead of one on each host')
        .argParser(nameServersOption)
        .conflicts('namesrvPort'),
    )
    .option(
      '--tls-names <HOST,...>',
      'further names in every certificate, such as that of a load balancer',
      tlsNamesOption,
    )
    .option(
      '--ca-dir <DIR>',
      `use the ${SECRET_FILES.ca} and ${SECRET_FILES.caKey} in this directory, such as the output for another group`,
    )
    .addOption(
      new Option(
        '--join <DIR>',
        'generate a further group with the cluster name, name servers, CA and super user of this earlier output directory',
      ).conflicts(['cluster', 'caDir', 'insecure', 'secretsOnly', 'namesrvPort']),
    )
    .addOption(
      new Option('--rsa', 'use RSA keys in the CA and its certificates, for devices without ECDSA').conflicts(
        ['caDir', 'join', 'insecure'],
      ),
    )
    .option('--offline-ca', 'keep the CA key off the hosts, which then cannot renew their certificates')
    .addOption(
      new Option(
        '--secrets-only',
        'generate only the certificates and the first user, for containers',
      ).conflicts('offlineCa'),
    )
    .addOption(
      new Option(
        '--insecure',
        'generate an open group, without TLS, access control or namespace isolation',
      ).conflicts(['tlsNames', 'caDir', 'offlineCa', 'secretsOnly']),
    )
    .addHelpText('before', examples)
    .action(init)
}

function examples(): string {
  return `Examples:
  ${serverCommand()} init --hosts vm1,vm2,vm3 --out conf --client-name mq.example.com
  ${serverCommand()} init --hosts vm1,vm2,vm3 --out conf --groups 3
  ${serverCommand()} init --hosts vm1,vm2,vm3 --out conf --standby-hosts vm4,vm5,vm6
  ${serverCommand()} init --hosts vm4,vm5,vm6 --out conf-1 --group broker-1 --join conf
`
}

async function init(given: InitOptions): Promise<void> {
  const existing = given.join === undefined ? undefined : await readExistingCluster(given.join)
  const options = existing === undefined ? given : inherit(given, existing)
  if (options.out === '') throw new UsageError('--out is empty: give a directory')
  if (options.caDir === '') throw new UsageError('--ca-dir is empty: give a directory')
  const set = { ...hostSetOf(options), joins: existing?.groups[0].endpoints }
  checkPorts(set.groups, options.nameServers === undefined ? options.namesrvPort : undefined)
  checkClassicHosts(set, options)
  if (existing !== undefined) checkApart(set, existing, options)
  const secrets = options.insecure
    ? undefined
    : await Secrets.create(set, {
        caDirectory: options.caDir,
        isRsa: options.rsa,
        tlsNames: options.tlsNames ?? [],
        administrator: existing?.administrator,
      })
  if (secrets !== undefined && options.secretsOnly) {
    const files = await secretFiles(set, secrets)
    writeFiles(options.out, files)
    say(
      `Wrote ${files.map(({ name }) => name).join(', ')} to ${options.out}. Keep them private and backed up.`,
    )
    return
  }
  const steps = remainingSteps(set, options.out, cliCommand(), serverCommand())
  const text = deploymentText(fileOf(set, options.tlsNames ?? [], options.clusterId !== undefined))
  // The hosts' files come from the text, so that `deploy` finds nothing to change in them.
  const [described] = parseDeployment(text, DEPLOYMENT_FILE).sets
  writeFiles(options.out, [
    ...(await hostSetFiles(described, secrets, steps)),
    { name: DEPLOYMENT_FILE, text, access: 'public' },
  ])
  say(
    `Wrote the files of ${set.hosts.join(', ')} to ${options.out}, and these steps to its ${STEPS_FILE}.\n${steps}\n\nOr let one command install the package and run the numbered steps: ${serverCommand()} deploy ${shellWord(options.out)}`,
  )
  if (secrets !== undefined && options.nameServers !== undefined && options.caDir === undefined) {
    note(
      'warning: this group has a new CA, so it cannot register at name servers that have another CA or no TLS. Use --ca-dir with their CA, or --insecure.',
    )
  }
}

/** The options of a further group of a cluster. */
function inherit(options: InitOptions, existing: ExistingCluster): InitOptions {
  const { join = '' } = options
  const isOpen = existing.administrator === undefined
  if (isOpen && (options.tlsNames ?? options.offlineCa) !== undefined) {
    throw new UsageError(`the cluster in ${join} has no TLS, so --tls-names and --offline-ca do not apply`)
  }
  return {
    ...options,
    cluster: existing.cluster,
    nameServers: options.nameServers ?? existing.nameServers,
    ...(isOpen ? { insecure: true } : { caDir: join }),
    ...(existing.isOfflineCa && { offlineCa: true }),
  }
}

/** Throws `UsageError` if a new group would take something from an existing one. */
function checkApart(set: HostSet, existing: ExistingCluster, options: InitOptions): void {
  const { hosts, groups } = set
  const addresses = hosts.flatMap((host) =>
    groups.flatMap(({ ports }) => [endpointOf(host, ports.client), endpointOf(host, ports.peer)]),
  )
  // Groups that share hosts divide all their memory and disk space.
  const needsWholeHosts = isShared(set) || existing.groups.length > 1
  for (const other of existing.groups) {
    if (groups.some(({ name }) => name === other.name)) {
      throw new UsageError(
        `${options.join} is the output for group ${other.name}: give the new group another name with --group`,
      )
    }
    const taken = other.addresses.find((address) =>
      needsWholeHosts ? hosts.includes(splitEndpoint(address)?.host ?? '') : addresses.includes(address),
    )
    if (taken !== undefined) throw new UsageError(`${taken} belongs to group ${other.name}: give other hosts`)
    const isHostShared = other.addresses.some((address) => hosts.includes(splitEndpoint(address)?.host ?? ''))
    for (const [protocol, flag] of [
      ['mqtt', 'mqtt'],
      ['mqttPlaintext', 'mqtt-plaintext'],
      ['amqp', 'amqp'],
      ['amqpPlaintext', 'amqp-plaintext'],
    ] as const) {
      const port = other.streamPorts.find((one) => groups.some(({ ports }) => ports[protocol] === one))
      if (isHostShared && port !== undefined)
        throw new UsageError(`port ${port} belongs to group ${other.name}: give another --${flag}-port`)
    }
    if (groups.some(({ failover }) => failover && failoverHost(failover) === other.failoverHost)) {
      throw new UsageError(
        `${other.failoverHost} belongs to group ${other.name}: each group needs its own ${classicFlagOf(options)}`,
      )
    }
  }
}

function checkClassicHosts({ hosts, groups, listen = '::' }: HostSet, options: InitOptions): void {
  const given = options.classicName ?? options.classicAddress
  if (given === undefined) return
  const flag = classicFlagOf(options)
  if (hosts.length === 1)
    throw new UsageError(`${flag} needs 3 or 5 hosts: one host has nothing to fail over to`)
  const classicHosts = new Set(groups.flatMap(({ failover }) => (failover ? failoverHost(failover) : [])))
  if (given.length !== groups.length || classicHosts.size !== groups.length)
    throw new UsageError(`each group needs its own ${flag}: give ${groups.length}, separated by commas`)
  const host = hosts.find((one) => classicHosts.has(one))
  if (host !== undefined)
    throw new UsageError(`${flag} is ${host}, one of --hosts: give one that nothing else uses`)
  if (options.classicAddress !== undefined && listen !== '::' && listen !== '0.0.0.0')
    throw new UsageError(`${flag} needs a listener on all interfaces: omit --listen ${listen}`)
}

function classicFlagOf({ classicAddress }: InitOptions): string {
  return classicAddress === undefined ? '--classic-name' : '--classic-address'
}

/** A group with another client port may share its hosts with one that has the default ports, so it takes no further port. */
function remotingPortOf({ remotingPort, port, peerPort, metricsPort, namesrvPort }: InitOptions): number {
  const wanted = [REMOTING_DEFAULTS.port, REMOTING_DEFAULTS.port - REMOTING_DEFAULTS.vipPortOffset]
  const isFree = ![peerPort, metricsPort, namesrvPort].some((other) => wanted.includes(other))
  return remotingPort ?? (port === CONFIG_DEFAULTS.clientPort && isFree ? REMOTING_DEFAULTS.port : port)
}

function mqttPortOf({ mqtt, mqttPort, insecure }: InitOptions): number | undefined {
  return mqttPort ?? (mqtt && (insecure ? MQTT_DEFAULTS.port : MQTT_DEFAULTS.tlsPort))
}

function amqpPortOf({ amqp, amqpPort, insecure }: InitOptions): number | undefined {
  return amqpPort ?? (amqp && (insecure ? AMQP_DEFAULTS.port : AMQP_DEFAULTS.tlsPort))
}

function hostSetOf(options: InitOptions): HostSet {
  const { hosts, cluster, listen, nameServers, namesrvPort } = options
  const ports = {
    client: options.port,
    peer: options.peerPort,
    metrics: options.metricsPort,
    remoting: remotingPortOf(options),
    dns: options.groups === 1 || options.classicName === undefined ? undefined : SHARED_DNS_PORT,
    mqtt: mqttPortOf(options),
    mqttPlaintext: options.mqttPlaintextPort,
    amqp: amqpPortOf(options),
    amqpPlaintext: options.amqpPlaintextPort,
  }
  const [first = broken('a deployment has a group'), ...others] = groupNames(
    options.group,
    options.groups,
  ).map(
    (name, at): Group => ({
      name,
      clusterId: clusterIdOf(name, options),
      ports: portsAt(ports, at),
      failover: failoverAt(options, at),
    }),
  )
  return {
    hosts: [...hosts, ...(options.standbyHosts ?? [])],
    sites: sitesOf(options),
    cluster,
    clientName: options.clientName,
    groups: [first, ...others],
    singleGroup: others.length === 0 ? first.name : undefined,
    listen,
    dataDirectory: options.data,
    nameServers,
    namesrvPort,
    security: options.insecure ? 'open' : options.offlineCa ? 'offlineCa' : 'renewing',
  }
}

function sitesOf({ hosts, site, standbyHosts, standbySite }: InitOptions): HostSet['sites'] {
  if (standbyHosts === undefined) {
    if ((site ?? standbySite) !== undefined)
      throw new UsageError('--site and --standby-site need --standby-hosts')
    return undefined
  }
  const first = { name: site ?? SITE_DEFAULT, hosts }
  const second = { name: standbySite ?? STANDBY_SITE_DEFAULT, hosts: standbyHosts }
  if (first.name === second.name)
    throw new UsageError(`both sites are named ${first.name}: give different names`)
  const shared = hosts.find((host) => standbyHosts.includes(host))
  if (shared !== undefined) throw new UsageError(`${shared} is in both --hosts and --standby-hosts`)
  return [first, second]
}

function clusterIdOf(group: string, { clusterId, groups }: InitOptions): string {
  if (clusterId === undefined) return newClusterId(group)
  return groups === 1 ? clusterId : checkedName('--cluster-id', `${clusterId}-${group}`)
}

function failoverAt({ classicName, classicAddress }: InitOptions, index: number): Group['failover'] {
  const [name, address] = [classicName?.[index], classicAddress?.[index]]
  return name !== undefined ? { name } : address !== undefined ? { address } : undefined
}
