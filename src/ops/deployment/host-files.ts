/** The files of one host. The output directory and the install script both follow this list. */
import { Document, isMap, isSeq } from 'yaml'
import { isWildcard } from '../../config/config.ts'
import { BACKUP_TIMER, backupUnit } from './backup-units.ts'
import {
  allHostsOf,
  BACKUP_UNIT,
  BROKER_UNIT,
  dataDirectoryOf,
  type Deployment,
  endpointOf,
  type GeneratedFile,
  type Group,
  type HostFile,
  INSTANCE,
  isShared,
  JOIN_UNIT,
  memberConfigPathOf,
  memberStemOf,
  NAMESRV_CONFIG_PATH,
  NAMESRV_UNIT,
  neighborsOf,
  SECRET_FILES,
  SECRETS_DIRECTORY,
  TARGET_UNIT,
} from './deployment.ts'
import { joinUnit, targetUnit } from './group-units.ts'
import { preferredHosts } from './groups.ts'
import type { Secrets } from './secrets.ts'
import { withSettings } from './settings.ts'
import { brokerUnit, namesrvUnit } from './systemd-units.ts'

/** The configurations, systemd units and secrets of `host`, which is one of `deployment.hosts`. */
export async function hostFiles(
  deployment: Deployment,
  host: string,
  secrets: Secrets | undefined,
): Promise<HostFile[]> {
  return [
    ...configurationFiles(deployment, host),
    ...installed(await secrets?.memberFiles([host])),
    ...(deployment.nameServers === undefined ? installed(await secrets?.nameServerFiles(host)) : []),
  ]
}

/** The configurations and systemd units of `host`. Pure. */
export function configurationFiles(deployment: Deployment, host: string): HostFile[] {
  const { singleGroup } = deployment
  const broker: HostFile[] = [
    ...deployment.groups.map(
      (group): HostFile => ({
        path: memberConfigPathOf(deployment, group.name),
        text: memberConfig(deployment, group, host),
        access: 'private',
      }),
    ),
    ...(singleGroup === undefined
      ? []
      : [unitFile(`${BROKER_UNIT}.service`, brokerUnit(deployment, singleGroup))]),
    ...(isShared(deployment)
      ? [
          unitFile(`${BROKER_UNIT}@.service`, brokerUnit(deployment, INSTANCE)),
          unitFile(TARGET_UNIT, targetUnit(deployment)),
        ]
      : []),
    // The operator decides when the groups enter a running cluster.
    ...(isShared(deployment) && deployment.joins === undefined
      ? [unitFile(`${JOIN_UNIT}.service`, joinUnit(deployment, host))]
      : []),
    unitFile(`${BACKUP_UNIT}.service`, backupUnit(deployment, host)),
    unitFile(`${BACKUP_UNIT}.timer`, BACKUP_TIMER),
  ]
  if (deployment.nameServers !== undefined) return broker
  return [
    ...broker,
    { path: NAMESRV_CONFIG_PATH, text: namesrvConfig(deployment, host), access: 'private' },
    unitFile(`${NAMESRV_UNIT}.service`, namesrvUnit(deployment)),
  ]
}

function installed(files: readonly GeneratedFile[] = []): HostFile[] {
  return files.map(({ name, ...file }) => ({ ...file, path: secretPath(name) }))
}

export function secretPath(name: string): string {
  return `${SECRETS_DIRECTORY}/${name}`
}

function tlsPaths({ security }: Deployment, server: string): Record<string, string> {
  return {
    cert: secretPath(`${server}.crt`),
    key: secretPath(`${server}.key`),
    ca: secretPath(SECRET_FILES.ca),
    ...(security === 'renewing' ? { caKey: secretPath(SECRET_FILES.caKey) } : {}),
  }
}

function memberSecurity(deployment: Deployment, { name }: Group): Record<string, unknown> {
  if (deployment.security === 'open') return {}
  return {
    tls: { mode: 'required', ...tlsPaths(deployment, memberStemOf(deployment, name)) },
    peerTls: { mode: 'required' },
    auth: { mode: 'enforce', firstUserFile: secretPath(SECRET_FILES.firstUser) },
    namespaces: { isolate: true },
  }
}

/** The keys of a member that shares its host. Priorities name addresses, so that they outlast a replacement. */
function sharingKeys(
  { groups }: Deployment,
  group: Group,
  hosts: readonly string[],
): Record<string, unknown> {
  const preferred = preferredHosts(
    hosts,
    groups.findIndex(({ name }) => name === group.name),
  )
  const priorities = preferred.map((host, at) => [endpointOf(host, group.ports.peer), preferred.length - at])
  return {
    log: { diskSharedBy: groups.length },
    ...(hosts.length > 1 && { raft: { priorities: Object.fromEntries(priorities) } }),
  }
}

export function memberConfig(deployment: Deployment, group: Group, host: string): string {
  const { hosts, listen } = deployment
  const { name, ports, failover } = group
  // Only a wildcard listener gets the connections to an address that arrives later.
  const wildcard = [failover?.address, host].some((one) => one?.includes(':')) ? '::' : '0.0.0.0'
  const remotingListen = endpointOf(
    failover?.address === undefined ? (listen ?? host) : wildcard,
    ports.remoting,
  )
  const isOnePort = ports.remoting === ports.client
  // As by default, DNS is not served on a wildcard address.
  const dnsHost = listen === undefined || isWildcard(endpointOf(listen, ports.remoting)) ? host : listen
  const dns = ports.dns === undefined ? {} : { dnsListen: endpointOf(dnsHost, ports.dns) }
  const addresses = (at: string): { client: string; peer: string } => ({
    client: endpointOf(at, ports.client),
    peer: endpointOf(at, ports.peer),
  })
  const idAt = (index: number): number => group.memberIds?.[index] ?? index + 1
  // `members` names the voters of a founding or a restore, so it lists only one site.
  const neighbors = neighborsOf(deployment, host)
  const generated = {
    cluster: deployment.cluster,
    group: name,
    id: idAt(hosts.indexOf(host)),
    data: dataDirectoryOf(deployment, name),
    members: neighbors
      .map((one) => ({ id: idAt(hosts.indexOf(one)), ...addresses(one) }))
      .sort((a, b) => a.id - b.id),
    listen: {
      ...(listen === undefined ? {} : addresses(listen)),
      ...(isOnePort && failover?.address !== undefined ? { client: remotingListen } : {}),
      metrics: endpointOf(listen ?? host, ports.metrics),
    },
    nameServers:
      deployment.nameServers ?? allHostsOf(deployment).map((one) => endpointOf(one, deployment.namesrvPort)),
    routes: { listMembers: true },
    remoting: {
      listen: remotingListen,
      ...(isOnePort ? { vip: false } : {}),
      ...(failover && { failover: { ...failover, ...dns } }),
    },
    ...(ports.mqtt !== undefined && {
      mqtt: {
        listen: endpointOf(listen ?? host, ports.mqtt),
        ...(ports.mqttPlaintext !== undefined && {
          plaintextListen: endpointOf(listen ?? host, ports.mqttPlaintext),
        }),
      },
    }),
    ...(ports.amqp !== undefined && {
      amqp: {
        listen: endpointOf(listen ?? host, ports.amqp),
        ...(ports.amqpPlaintext !== undefined && {
          plaintextListen: endpointOf(listen ?? host, ports.amqpPlaintext),
        }),
      },
    }),
    ...(isShared(deployment) && sharingKeys(deployment, group, neighbors)),
    ...memberSecurity(deployment, group),
  }
  const document = new Document((group.settings?.[host] ?? []).reduce(withSettings, generated))
  document.commentBefore = ` List all settings: dledger broker -c ${memberConfigPathOf(deployment, name)} --print-config
 Do not add "bootstrap". Without it, a member that has lost its disk cannot found a new, empty group.`
  const members = document.get('members')
  for (const member of isSeq(members) ? members.items.filter(isMap) : []) member.flow = true
  return document.toString({ lineWidth: 0 })
}

export function namesrvConfig(deployment: Deployment, host: string): string {
  const { listen, namesrvPort, security } = deployment
  const generated = {
    listen: endpointOf(listen ?? host, namesrvPort),
    ...(security === 'open' ? {} : { tls: tlsPaths(deployment, 'namesrv'), peerTls: { mode: 'required' } }),
  }
  return new Document(withSettings(generated, deployment.nameServerSettings ?? {})).toString()
}

function unitFile(name: string, text: string): HostFile {
  return { path: `/etc/systemd/system/${name}`, text, access: 'public' }
}
