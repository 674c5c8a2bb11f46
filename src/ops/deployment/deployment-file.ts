/** The format of `deployment.yaml`, which `init` writes, the operator edits and `deploy` applies. */
import { Document, isScalar, visit } from 'yaml'
import { z } from 'zod'
import { messageOf } from '../../base/errors.ts'
import { CONFIG_DEFAULTS } from '../../config/config.ts'
import { failoverAddress, failoverName } from '../../config/failover-schema.ts'
import type { HostSet } from './host-set.ts'
import { GROUPS_MAX, PORT_MAX, PORT_MIN } from './groups.ts'
import {
  parseClientName,
  parseDataDirectory,
  parseHost,
  parseHosts,
  parseName,
  parseNameServers,
} from './value-parsers.ts'

export const DEPLOYMENT_FILE = 'deployment.yaml'
/** The keys that identify a member and its data. No setting can override them. */
export const IDENTITY_KEYS = ['cluster', 'group', 'id', 'members', 'data', 'bootstrap', 'join']

const name = z.string().transform(checkedBy(parseName))
const host = z.string().transform(checkedBy(parseHost))
const list = z.array(z.string()).transform((items) => items.join(','))
const endpoints = list.transform(checkedBy(parseNameServers))
const port = z.int().min(PORT_MIN).max(PORT_MAX).optional()
const settings = z
  .record(z.string(), z.unknown())
  .refine(
    (keys) => IDENTITY_KEYS.every((key) => !(key in keys)),
    `these keys cannot be set: ${IDENTITY_KEYS.join(', ')}`,
  )

const groupSchema = z.strictObject({
  name,
  layout: z.literal('single').optional(),
  foundingClusterId: name.optional(),
  ports: z
    .strictObject({
      client: port,
      peer: port,
      metrics: port,
      remoting: port,
      dns: port,
      mqtt: port,
      mqttPlaintext: port,
      amqp: port,
      amqpPlaintext: port,
    })
    .optional(),
  classicName: failoverName.optional(),
  classicAddress: failoverAddress.optional(),
  settings: settings.nullish(),
  hostSettings: z.record(z.string(), settings).optional(),
})

const hosts = list.transform(checkedBy(parseHosts))
const hostSetSchema = z.strictObject({
  hosts: hosts.optional(),
  sites: z.record(z.string(), hosts).optional(),
  data: z.string().transform(checkedBy(parseDataDirectory)).default('/var/lib/dledger'),
  listen: host.optional(),
  groups: z.array(groupSchema).min(1).max(GROUPS_MAX),
})

export const deploymentSchema = z.strictObject({
  version: z.literal(1, 'this program reads only version 1'),
  cluster: name,
  security: z.enum(['renewing', 'offlineCa', 'open']),
  clientName: z.string().transform(checkedBy(parseClientName)).nullish(),
  tlsNames: z.array(host).default([]),
  nameServers: endpoints.optional(),
  namesrvPort: port.default(CONFIG_DEFAULTS.namesrvPort),
  joins: endpoints.optional(),
  mqtt: z.boolean().default(false),
  amqp: z.boolean().default(false),
  backupHost: z
    .union([host, z.array(host).min(1)], 'give a host, or a list with one host of each site')
    .nullish(),
  settings: settings.nullish(),
  nameServerSettings: settings.nullish(),
  hostSets: z.array(hostSetSchema).min(1),
})

export type DeploymentFile = z.output<typeof deploymentSchema>
export type HostSetEntry = z.output<typeof hostSetSchema>
export type GroupEntry = z.output<typeof groupSchema>

const COMMENTS: Readonly<Record<string, string>> = {
  version: 'Edit this file, and apply it with "dledger deploy DIRECTORY".',
  clientName: 'The DNS name with which gRPC clients fail over. It needs an address record for each host.',
  tlsNames: 'Further names in every server certificate.',
  backupHost: 'The host that backs up the cluster every 15 minutes. With null, the timers stay as they are.',
  settings: "Keys of the members' configuration, such as: retention: { hours: 168 }",
  hostSets:
    'To replace a host, change its name. To add a group, append "- name: NAME" to groups, or append a host set.',
  sites:
    'A new cluster starts at the first site. Afterwards, "dledger-cli site status" shows the active one.',
  layout: 'The files of this group do not carry its name. Omit this key in further groups.',
}

/** The file for one set of hosts. Cluster ids are kept only if the operator has chosen them. */
export function fileOf(set: HostSet, tlsNames: readonly string[], keepsClusterIds: boolean): DeploymentFile {
  const { cluster, security, nameServers, namesrvPort, joins, hosts, dataDirectory, listen } = set
  const sites = set.sites && Object.fromEntries(set.sites.map((site) => [site.name, [...site.hosts]]))
  const groups = set.groups.map(
    (group): GroupEntry => ({
      name: group.name,
      layout: group.name === set.singleGroup ? 'single' : undefined,
      foundingClusterId: keepsClusterIds ? group.clusterId : undefined,
      ports: group.ports,
      classicName: group.failover?.name,
      classicAddress: group.failover?.address,
    }),
  )
  return {
    version: 1,
    cluster,
    security,
    clientName: set.clientName,
    tlsNames: [...tlsNames],
    nameServers: nameServers && [...nameServers],
    namesrvPort,
    joins: joins && [...joins],
    mqtt: groups.some(({ ports }) => ports?.mqtt !== undefined),
    amqp: groups.some(({ ports }) => ports?.amqp !== undefined),
    backupHost: null,
    settings: {},
    hostSets: [{ ...(sites ? { sites } : { hosts: [...hosts] }), data: dataDirectory, listen, groups }],
  }
}

/** The commented YAML. */
export function deploymentText(file: DeploymentFile): string {
  const document = new Document(file, { aliasDuplicateObjects: false })
  visit(document, {
    Seq(_, node) {
      node.flow = node.items.every(isScalar)
    },
    Pair(_, { key }) {
      if (!isScalar(key)) return
      const comment = COMMENTS[String(key.value)]
      if (comment !== undefined) key.commentBefore = ` ${comment}`
    },
  })
  return document.toString({ lineWidth: 0, flowCollectionPadding: false })
}

/** Applies the parser of an option of `init`, so that the flags and the file accept the same values. */
function checkedBy<Value>(parse: (text: string) => Value): (text: string, context: z.RefinementCtx) => Value {
  return (text, context) => {
    try {
      return parse(text)
    } catch (error) {
      context.addIssue({ code: 'custom', message: messageOf(error) })
      return z.NEVER
    }
  }
}
