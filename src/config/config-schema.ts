/**
 * The keys of a member and of a name server, each with its type, default and meaning. Environment variables, the keys
 * that SIGHUP reloads and the tables of docs/reference/configuration.md are all derived from these schemas.
 */
import { isIP } from 'node:net'
import { z } from 'zod'
import { CLIENT_MEMORY_BYTES_MIN, MEMORY_LIMIT_BYTES_MIN } from '../base/limits.ts'
import { HOUR_MS, MIB } from '../base/units.ts'
import { enclosesIpv4, NARROWER_EXPECTED } from './wide-block.ts'
import { amqp } from './amqp-schema.ts'
import { CONFIG_DEFAULTS as DEFAULTS, TRANSPORTS } from './config.ts'
import { mqtt } from './mqtt-schema.ts'
import { checkRemotingKeys, remoting } from './remoting-schema.ts'
import {
  auth,
  checkTlsKeys,
  memberPeerTls,
  memberTls,
  namesrvPeerTls,
  namesrvTls,
} from './security-schema.ts'
import {
  choice,
  endpoint,
  endpoints,
  flag,
  flagSetting,
  integer,
  listenAddress,
  listValue,
  milliseconds,
  name,
  numberSetting,
  path,
  section,
  size,
  structured,
} from './value-types.ts'

const memberId = integer(1, 65_535)

const logLevel = choice(
  ['debug', 'info', 'warn', 'error'],
  'debug, info, warn or error',
  new Map([['warning', 'warn']]),
)
  .default(DEFAULTS.logLevel)
  .meta({ description: 'The lowest level that is logged.', reloadable: true })

const logFile = path
  .optional()
  .meta({ description: 'The log file. SIGHUP reopens it.', defaultText: 'standard error' })

const members = structured(
  'list of `{id, client, peer}`',
  z
    .array(section({ id: memberId, client: endpoint, peer: endpoint }), {
      error: 'a list of members with id, client and peer',
    })
    .min(1, { error: 'at least one member with id, client and peer' }),
)

const listen = section({
  client: listenAddress.optional().meta({
    description: 'The bind address for clients, for use behind NAT or in a container.',
    defaultText: 'from `members`',
  }),
  peer: listenAddress
    .optional()
    .meta({ description: 'The bind address for the other members.', defaultText: 'from `members`' }),
  metrics: listenAddress
    .optional()
    .describe('The bind address of the HTTP listener for metrics, probes and the console.'),
})

const HOSTS_EXPECTED =
  'a list of up to 100 host names or IP addresses, without scheme, port, brackets or wildcards'
const consoleHost = z
  .string({ error: HOSTS_EXPECTED })
  .refine((host) => isIP(host) !== 0 || /^[\w.-]{1,253}$/.test(host), { error: HOSTS_EXPECTED })

const webConsole = section({
  enabled: flag.default(true).describe('Serve the web console on `listen.metrics`.'),
  hosts: structured(
    'name list',
    z.array(consoleHost, { error: HOSTS_EXPECTED }).max(100, { error: HOSTS_EXPECTED }),
  )
    .default([])
    .describe(
      "Further host names of this member, such as a reverse proxy's. The console refuses other names. So do the metrics and web pages that use MQTT, unless `auth.mode` is `enforce`.",
    ),
})

const BLOCKS_EXPECTED = 'a list of up to 100 IP addresses or CIDR blocks, such as [10.0.0.5, 10.1.0.0/24]'
const addressBlock = z
  .string({ error: BLOCKS_EXPECTED })
  .refine(
    (text) => {
      const [, address = '', bits = '0'] = /^([\da-f.:]+)(?:\/(\d{1,3}))?$/i.exec(text) ?? []
      return isIP(address) !== 0 && Number(bits) <= (isIP(address) === 4 ? 32 : 128)
    },
    { error: BLOCKS_EXPECTED, abort: true },
  )
  .refine((text) => !enclosesIpv4(text), { error: NARROWER_EXPECTED })

function trustedNetworks(description: string): z.ZodOptional<z.ZodType<string[]>> {
  const blocks = z.array(addressBlock, { error: BLOCKS_EXPECTED }).max(100, { error: BLOCKS_EXPECTED })
  return z.preprocess(listValue, blocks).optional().meta({ type: 'CIDR list', description, reloadable: true })
}

const proxyProtocol = section({
  from: structured(
    'CIDR list',
    z.array(addressBlock, { error: BLOCKS_EXPECTED }).max(100, { error: BLOCKS_EXPECTED }),
  )
    .default([])
    .describe('The load balancers whose connections begin with a PROXY protocol header, version 1 or 2.'),
  optional: flag.default(false).describe('Also accept connections without a header from those addresses.'),
})

const log = section({
  segmentBytes: size(64 * MIB, 4096 * MIB)
    .default(DEFAULTS.log.segmentBytes)
    .describe(
      'The size of a log segment, which cannot change once the log exists. At startup, a member reads the newest segment and the index files of the others.',
    ),
  diskReserveBytes: size(0)
    .default(DEFAULTS.log.diskReserveBytes)
    .describe('Sends are refused while less disk space is free.'),
  diskSharedBy: integer(1, 256).optional().meta({
    description:
      'The number of members on the file system of `data`. Each counts an equal share of its size and of its free space as its own.',
    defaultText: '1',
  }),
  scrubPeriodMs: milliseconds(0, 366 * 24 * HOUR_MS)
    .default(DEFAULTS.log.scrubPeriodMs)
    .describe('The longest duration of a scrub pass, which verifies the whole log. 0 disables the scrub.'),
  catchUpBytesPerSecond: size(64 * 1024)
    .default(DEFAULTS.log.catchUpBytesPerSecond)
    .describe("The rate limit at which a lagging member fetches the group's state."),
})

const retention = section({
  hours: numberSetting('retention.hours').default(DEFAULTS.retention.hours),
  hoursMax: numberSetting('retention.hoursMax').optional(),
  bytes: numberSetting('retention.bytes').optional(),
  awayBytes: numberSetting('retention.awayBytes').default(DEFAULTS.retention.awayBytes),
})

const transactions = section({
  checkAfterMs: numberSetting('transactions.checkAfterMs').default(DEFAULTS.transactions.checkAfterMs),
  checkIntervalMs: numberSetting('transactions.checkIntervalMs').default(
    DEFAULTS.transactions.checkIntervalMs,
  ),
  checksMax: numberSetting('transactions.checksMax').default(DEFAULTS.transactions.checksMax),
})

const priorities = structured(
  'map of member id or peer address to 0 to 1000',
  z.record(z.string().regex(/^(?:\S+:)?[1-9]\d{0,4}$/), integer(0, 1_000), {
    error: 'priorities by the ids or peer addresses of members',
  }),
)

const raft = section({
  tickMs: milliseconds(5, 10_000).default(DEFAULTS.raft.tickMs).describe('The unit of all Raft timeouts.'),
  heartbeatTicks: integer(1, 1_000).default(DEFAULTS.raft.heartbeatTicks).describe('The heartbeat interval.'),
  electionTicksMin: integer(2, 10_000)
    .default(DEFAULTS.raft.electionTicksMin)
    .describe('The shortest election timeout. It must exceed `raft.heartbeatTicks`.'),
  electionTicksMax: integer(3, 10_000)
    .default(DEFAULTS.raft.electionTicksMax)
    .describe('The longest election timeout. It must exceed `raft.electionTicksMin`.'),
  priorities: priorities
    .default(DEFAULTS.raft.priorities)
    .describe(
      'Leader preference; the highest is preferred. The priority of an address passes to a replacement there. Use the same values on all members.',
    ),
})
  .refine((times) => times.electionTicksMin > times.heartbeatTicks, {
    path: ['electionTicksMin'],
    error: 'more than raft.heartbeatTicks',
  })
  .refine((times) => times.electionTicksMax > times.electionTicksMin, {
    path: ['electionTicksMax'],
    error: 'more than raft.electionTicksMin',
  })

/** The configuration of a member as it is written. */
export const brokerSchema = section({
  cluster: name.default(DEFAULTS.cluster).describe('The name of the installation.'),
  group: name.default(DEFAULTS.group).describe('The name of the broker group.'),
  id: memberId.describe('The id of this member, which must be in `members`.'),
  members: members.describe(
    'The founding members and their advertised addresses. After a membership change, the log overrides this list.',
  ),
  listen: listen.default({}),
  data: path.describe('The data directory.'),
  nameServers: endpoints
    .default([])
    .meta({ description: 'The name servers to register with.', reloadable: true }),
  bootstrap: name.optional().describe('The cluster id to found when the data directory is empty.'),
  join: name.optional().describe('The cluster id to join when the data directory is empty.'),
  trustedNetworks: trustedNetworks(
    'Who may connect to a port that authenticates nobody, beside loopback. Required if other hosts can reach such a port.',
  ),
  tls: memberTls.optional(),
  peerTls: memberPeerTls.prefault({}),
  auth: auth.prefault({}),
  console: webConsole.optional(),
  namespaces: section({
    isolate: flagSetting('namespaces.isolate')
      .optional()
      .meta({ defaultText: '`true`; `false` for data from before 2.0.0' }),
    isolateClassic: flagSetting('namespaces.isolateClassic')
      .optional()
      .meta({ defaultText: '`namespaces.isolate`' }),
  }).prefault({}),
  transport: choice(TRANSPORTS, TRANSPORTS.join(' or '))
    .default(DEFAULTS.transport)
    .describe('The gRPC server on the client port.'),
  proxyProtocol: proxyProtocol.optional(),
  routes: section({
    listMembers: flag
      .default(false)
      .describe('List all members in the routes of Java and Go gRPC clients that reach a member directly.'),
  }).optional(),
  http: section({
    decodeCloudEvents: flag
      .default(true)
      .describe('Percent-decode the `ce-*` headers of a CloudEvent. Use the same value on all members.'),
  }).optional(),
  remoting: remoting.optional(),
  mqtt: mqtt.optional(),
  amqp: amqp.optional(),
  flushDiskType: ignored(['SYNC_FLUSH', 'ASYNC_FLUSH']),
  brokerRole: ignored(['SYNC_MASTER', 'ASYNC_MASTER', 'SLAVE']),
  topics: section({
    autoCreate: flagSetting('topics.autoCreate').default(DEFAULTS.topics.autoCreate),
  }).prefault({}),
  groups: section({
    autoCreate: flagSetting('groups.autoCreate').default(DEFAULTS.groups.autoCreate),
  }).prefault({}),
  metrics: section({
    labelSetsMax: integer(0, 10_000)
      .default(DEFAULTS.metrics.labelSetsMax)
      .describe(
        'How many topics, and how many pairs of consumer group and topic, have their own series in `/metrics`. 0 keeps all topic and group names off the page.',
      ),
  }).prefault({}),
  memory: section({
    limitBytes: size(0)
      .refine((bytes) => bytes === 0 || bytes >= MEMORY_LIMIT_BYTES_MIN, {
        error: `at least ${MEMORY_LIMIT_BYTES_MIN / MIB} MiB, which a member needs, or 0 for no limit`,
      })
      .optional()
      .meta({
        description: `The memory that the member sizes its caches and budgets for: at least ${MEMORY_LIMIT_BYTES_MIN / MIB} MiB, or 0 to ignore any limit.`,
        defaultText: 'the cgroup limit',
      }),
  }).optional(),
  clients: section({
    memoryBytes: size(CLIENT_MEMORY_BYTES_MIN, 1024 * 1024 * MIB)
      .default(DEFAULTS.clients.memoryBytes)
      .describe(
        'The limit on bytes buffered for client calls, in both directions. Under a memory limit, the default is at most an eighth of that limit, and at least 64 MiB.',
      ),
  }).prefault({}),
  messages: section({
    bodyBytesMax: numberSetting('messages.bodyBytesMax').optional().meta({ defaultText: '4MiB' }),
    delayMsMax: numberSetting('messages.delayMsMax').default(DEFAULTS.messages.delayMsMax),
  }).prefault({}),
  log: log.prefault({}),
  retention: retention.prefault({}),
  transactions: transactions.prefault({}),
  backup: section({
    ageHoursMax: numberSetting('backup.ageHoursMax').optional().meta({ defaultText: '0' }),
  }).optional(),
  standby: section({
    recoveryPointMsMax: numberSetting('standby.recoveryPointMsMax').optional().meta({ defaultText: '1m' }),
  }).optional(),
  raft: raft.prefault({}),
  vmGenerationFile: path.optional().meta({
    description:
      'A file that changes when the hypervisor reverts the machine. The member then treats its data as rolled back.',
    defaultText: 'none',
  }),
  logLevel,
  logFile,
}).superRefine((config, context) => {
  const fault = (at: (string | number)[], expected: string): void => {
    context.addIssue({ code: 'custom', path: at, message: expected })
  }
  checkTlsKeys(config, context)
  checkRemotingKeys(config.remoting, fault)
  if (config.join !== undefined && config.bootstrap !== undefined) {
    fault(['join'], 'no value when "bootstrap" is set: a member founds a cluster or joins one')
  }
  const ids = config.members.map((one) => one.id)
  const addresses = config.members.flatMap((one) => [one.client, one.peer])
  if (ids.length > 0 && !ids.includes(config.id))
    fault(['id'], `one of the ids under members (${ids.join(', ')})`)
  for (const [at, one] of config.members.entries()) {
    if (ids.indexOf(one.id) !== at) fault(['members', at, 'id'], 'an id that no other member has')
    for (const [key, own] of [
      ['client', 2 * at],
      ['peer', 2 * at + 1],
    ] as const) {
      if (addresses.indexOf(one[key]) !== own)
        fault(['members', at, key], 'an address that is not used elsewhere')
    }
  }
})

/** The configuration of a name server as it is written. */
export const namesrvSchema = section({
  listen: listenAddress.default(`127.0.0.1:${DEFAULTS.namesrvPort}`).describe('The bind address.'),
  trustedNetworks: trustedNetworks(
    'Who may register, beside loopback, unless `peerTls.mode` is `required`. Required if other hosts can reach the port then.',
  ),
  proxyProtocol: proxyProtocol.optional(),
  tls: namesrvTls.optional(),
  peerTls: namesrvPeerTls.prefault({}),
  logLevel,
  logFile,
}).superRefine(checkTlsKeys)

/** A RocketMQ setting that is validated and has no effect. */
function ignored(names: readonly string[]): z.ZodOptional<z.ZodType<string>> {
  return choice(names, `${names.join(' or ')}, which all mean the same here, or nothing`)
    .optional()
    .describe('No effect: every write is synced on a majority, and any member can lead.')
}
