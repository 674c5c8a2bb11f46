/** The files of one host. The output directory and the install script both follow this list. */
import { Document, isMap, isSeq } from 'yaml'
import {
  BROKER_UNIT,
  type Deployment,
  endpointOf,
  type HostFile,
  MEMBER_CONFIG_PATH,
  NAMESRV_CONFIG_PATH,
  NAMESRV_UNIT,
} from './deployment.ts'
import { brokerUnit, namesrvUnit } from './systemd-units.ts'

const MEMBER_COMMENT = ` List all settings: dledger broker -c ${MEMBER_CONFIG_PATH} --print-config
 Do not add "bootstrap". Without it, a member that has lost its disk cannot found a new, empty group.`

/** The configurations and systemd units of `host`, which is one of `deployment.hosts`. */
export function hostFiles(deployment: Deployment, host: string): HostFile[] {
  const broker = [
    { path: MEMBER_CONFIG_PATH, text: memberConfig(deployment, host), isPrivate: true },
    { path: unitPath(BROKER_UNIT), text: brokerUnit(deployment), isPrivate: false },
  ]
  if (deployment.nameServers !== undefined) return broker
  return [
    ...broker,
    { path: NAMESRV_CONFIG_PATH, text: namesrvConfig(deployment, host), isPrivate: true },
    { path: unitPath(NAMESRV_UNIT), text: namesrvUnit(), isPrivate: false },
  ]
}

function memberConfig(deployment: Deployment, host: string): string {
  const { hosts, ports, listen } = deployment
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
      metrics: endpointOf(listen ?? host, ports.metrics),
    },
    nameServers: deployment.nameServers ?? hosts.map((one) => endpointOf(one, ports.namesrv)),
  })
  document.commentBefore = MEMBER_COMMENT
  const members = document.get('members')
  for (const member of isSeq(members) ? members.items.filter(isMap) : []) member.flow = true
  return document.toString({ lineWidth: 0 })
}

function namesrvConfig({ listen, ports }: Deployment, host: string): string {
  return new Document({ listen: endpointOf(listen ?? host, ports.namesrv) }).toString()
}

function unitPath(unit: string): string {
  return `/etc/systemd/system/${unit}.service`
}
