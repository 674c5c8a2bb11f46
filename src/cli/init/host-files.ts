/** The files of one host. The output directory and the install script both follow this list. */
import { Document, isMap, isSeq } from 'yaml'
import { BACKUP_TIMER, backupUnit } from './backup-units.ts'
import {
  BACKUP_UNIT,
  BROKER_UNIT,
  type Deployment,
  endpointOf,
  type GeneratedFile,
  type HostFile,
  MEMBER_CONFIG_PATH,
  NAMESRV_CONFIG_PATH,
  NAMESRV_UNIT,
  SECRET_FILES,
  SECRETS_DIRECTORY,
} from './deployment.ts'
import type { Secrets } from './secrets.ts'
import { brokerUnit, namesrvUnit } from './systemd-units.ts'

const MEMBER_COMMENT = ` List all settings: dledger broker -c ${MEMBER_CONFIG_PATH} --print-config
 Do not add "bootstrap". Without it, a member that has lost its disk cannot found a new, empty group.`

/** The configurations, systemd units and secrets of `host`, which is one of `deployment.hosts`. */
export async function hostFiles(
  deployment: Deployment,
  host: string,
  secrets: Secrets | undefined,
): Promise<HostFile[]> {
  const broker: HostFile[] = [
    { path: MEMBER_CONFIG_PATH, text: memberConfig(deployment, host), access: 'private' },
    { path: unitPath(BROKER_UNIT), text: brokerUnit(deployment), access: 'public' },
    { path: unitPath(BACKUP_UNIT), text: backupUnit(deployment), access: 'public' },
    { path: unitPath(BACKUP_UNIT, 'timer'), text: BACKUP_TIMER, access: 'public' },
    ...installed(await secrets?.memberFiles([host])),
  ]
  if (deployment.nameServers !== undefined) return broker
  return [
    ...broker,
    { path: NAMESRV_CONFIG_PATH, text: namesrvConfig(deployment, host), access: 'private' },
    { path: unitPath(NAMESRV_UNIT), text: namesrvUnit(), access: 'public' },
    ...installed(await secrets?.nameServerFiles(host)),
  ]
}

function installed(files: readonly GeneratedFile[] = []): HostFile[] {
  return files.map(({ name, ...file }) => ({ ...file, path: secretPath(name) }))
}

function secretPath(name: string): string {
  return `${SECRETS_DIRECTORY}/${name}`
}

function tlsPaths({ security }: Deployment, server: 'member' | 'namesrv'): Record<string, string> {
  return {
    cert: secretPath(`${server}.crt`),
    key: secretPath(`${server}.key`),
    ca: secretPath(SECRET_FILES.ca),
    ...(security === 'renewing' ? { caKey: secretPath(SECRET_FILES.caKey) } : {}),
  }
}

function memberSecurity(deployment: Deployment): Record<string, unknown> {
  if (deployment.security === 'open') return {}
  return {
    tls: { mode: 'required', ...tlsPaths(deployment, 'member') },
    peerTls: { mode: 'required' },
    auth: { mode: 'enforce', firstUserFile: secretPath(SECRET_FILES.firstUser) },
    namespaces: { isolate: true },
  }
}

function memberConfig(deployment: Deployment, host: string): string {
  const { hosts, ports, listen, failover } = deployment
  // Only a wildcard listener gets the connections to an address that arrives later.
  const wildcard = [failover?.address, host].some((one) => one?.includes(':')) ? '::' : '0.0.0.0'
  const remotingListen = endpointOf(
    failover?.address === undefined ? (listen ?? host) : wildcard,
    ports.remoting,
  )
  const isShared = ports.remoting === ports.client
  const addresses = (at: string): { client: string; peer: string } => ({
    client: endpointOf(at, ports.client),
    peer: endpointOf(at, ports.peer),
  })
  const document = new Document({
    cluster: deployment.cluster,
    group: deployment.group,
    id: hosts.indexOf(host) + 1,
    data: deployment.dataDirectory,
    members: hosts.map((one, at) => ({ id: at + 1, ...addresses(one) })),
    listen: {
      ...(listen === undefined ? {} : addresses(listen)),
      ...(isShared && failover?.address !== undefined ? { client: remotingListen } : {}),
      metrics: endpointOf(listen ?? host, ports.metrics),
    },
    nameServers: deployment.nameServers ?? hosts.map((one) => endpointOf(one, ports.namesrv)),
    remoting: {
      listen: remotingListen,
      ...(isShared ? { vip: false } : {}),
      ...(failover && { failover }),
    },
    ...memberSecurity(deployment),
  })
  document.commentBefore = MEMBER_COMMENT
  const members = document.get('members')
  for (const member of isSeq(members) ? members.items.filter(isMap) : []) member.flow = true
  return document.toString({ lineWidth: 0 })
}

function namesrvConfig(deployment: Deployment, host: string): string {
  const { listen, ports, security } = deployment
  return new Document({
    listen: endpointOf(listen ?? host, ports.namesrv),
    ...(security === 'open' ? {} : { tls: tlsPaths(deployment, 'namesrv'), peerTls: { mode: 'required' } }),
  }).toString()
}

function unitPath(unit: string, type: 'service' | 'timer' = 'service'): string {
  return `/etc/systemd/system/${unit}.${type}`
}
