/**
 * What a member and a name server are told at their start: plain types and defaults. Pure. Files are read
 * and checked in `config/config-file.ts`; everything here is already complete and correct.
 */
import {
  CATCH_UP_BYTES_PER_SECOND,
  CLIENT_MEMORY_BYTES_DEFAULT,
  DELAY_MS_MAX,
  DISK_RESERVE_BYTES,
  RETENTION_AWAY_BYTES,
  RETENTION_HOURS_DEFAULT,
  SCRUB_PERIOD_MS,
  SEGMENT_BYTES,
  TRANSACTION_CHECK_AFTER_MS,
  TRANSACTION_CHECK_INTERVAL_MS,
  TRANSACTION_CHECKS_MAX,
} from '../base/limits.ts'

/** One member of a broker group: where the other members and where clients reach it, as `host:port`. */
export interface MemberEndpoints {
  /** The Raft id, 1 or more, different for each member of the group. */
  readonly id: number
  readonly peer: string
  readonly client: string
}

/** Paths of PEM files. */
export interface TlsFiles {
  /** The certificate, followed by its intermediates. Rule: `cert` and `key` are set together. */
  readonly cert?: string | undefined
  readonly key?: string | undefined
  /** The CA bundle that verifies peers and client certificates. */
  readonly ca?: string | undefined
  /** The list of revoked keys. `undefined`: the default file beside `ca`, if it exists. */
  readonly revoked?: string | undefined
}

/** What the client port accepts: plaintext and TLS, TLS only, or TLS with a client certificate only. */
export const TLS_MODES = ['optional', 'required', 'mutual'] as const

/** One of `TLS_MODES`. */
export type TlsMode = (typeof TLS_MODES)[number]

/** The certificates of a member. Without `cert`, the member creates its own. */
export interface TlsConfig extends TlsFiles {
  /** `undefined` means `optional`. Rule: `mutual` only with `ca`. */
  readonly mode?: TlsMode | undefined
}

/** The stages of a rolling change from plaintext to mutual TLS between servers, in order. */
export const PEER_TLS_MODES = ['off', 'accept', 'prefer', 'required'] as const

/** One of `PEER_TLS_MODES`. */
export type PeerTlsMode = (typeof PEER_TLS_MODES)[number]

/** TLS between members and for registration at name servers. */
export interface PeerTlsConfig {
  /** Rule: any mode but `off` comes with `tls.cert`, `tls.key` and `tls.ca`. */
  readonly mode: PeerTlsMode
  /** DNS names and URIs that mark a member in a certificate that has no `dledger:` URI. */
  readonly names?: readonly string[] | undefined
}

/** `log` decides and audits as `enforce` does, but refuses nothing. */
export const AUTH_MODES = ['off', 'log', 'enforce'] as const

/** One of `AUTH_MODES`. */
export type AuthMode = (typeof AUTH_MODES)[number]

/** The user that `auth.metricsSecretFile` defines. It is not stored, and can only read `/metrics`. */
export const METRICS_USER = 'metrics'
/** The default of `auth.metricsSecretFile`, beside `auth.firstUserFile`. */
export const METRICS_SECRET_FILE = 'metrics.secret'

/** Access control on the client port. `config/credentials-file.ts` reads the two user files. */
export interface AuthConfig {
  readonly mode: AuthMode
  /** The super user that the leader stores if the log has never had a user. */
  readonly firstUserFile?: string | undefined
  /** A super user of this member alone. */
  readonly recoveryUserFile?: string | undefined
  /** The secret key of `METRICS_USER`. */
  readonly metricsSecretFile?: string | undefined
  /** `undefined`: audit records go to the ordinary log. */
  readonly auditFile?: string | undefined
}

/** The web console on the metrics listener. */
export interface ConsoleConfig {
  readonly enabled: boolean
  /** Host names and IP addresses under which the console is served, beside the member's own. */
  readonly hosts: readonly string[]
}

/** The log of one member on its disk. */
export interface LogConfig {
  /** A segment file is closed when it reaches this size. */
  readonly segmentBytes: number
  /** Sends are refused while less than this is free on the disk. */
  readonly diskReserveBytes: number
  /** The number of members on this file system, each of which counts an equal share of it as its disk. Default: 1. */
  readonly diskSharedBy?: number | undefined
  /** The whole log is read and checked in about this time, again and again. 0: never. */
  readonly scrubPeriodMs: number
  /** A member that is too far behind fetches the state of the group at this rate at most. */
  readonly catchUpBytesPerSecond: number
}

/** What messages may ask. */
export interface MessagesConfig {
  /** The largest body of a send (RocketMQ: maxMessageSize). `undefined`: `MESSAGE_BODY_BYTES_MAX`. */
  readonly bodyBytesMax?: number | undefined
  /** How far ahead a delayed message may be due (RocketMQ: maxDelayTimeMills). */
  readonly delayMsMax: number
}

/** How long messages stay. */
export interface RetentionConfig {
  /** Older messages are deleted unless a reader is still owed them (RocketMQ: fileReservedTime). */
  readonly hours: number
  /** Older messages are deleted, consumed or not, unless their topic keeps them longer. */
  readonly hoursMax?: number | undefined
  /** The oldest segments go while the log is larger, whatever their age. `undefined`: only time counts. */
  readonly bytes: number | undefined
  /**
   * So much more of the log is kept for members that are away or behind, so that they need no state when they are
   * back. 0: nothing waits for them.
   */
  readonly awayBytes: number
}

/** When producers are asked about transactions that nobody ended. */
export interface TransactionConfig {
  /** From the half message to its first check, when the message does not say (RocketMQ: transactionTimeOut). */
  readonly checkAfterMs: number
  /** Between checks (RocketMQ: transactionCheckInterval). */
  readonly checkIntervalMs: number
  /** Checks that reached a producer; then the transaction is parked (RocketMQ: transactionCheckMax). */
  readonly checksMax: number
}

/** The times of Raft. All election and heartbeat times are multiples of one tick. */
export interface RaftConfig {
  readonly tickMs: number
  readonly heartbeatTicks: number
  /** Rule: heartbeatTicks < electionTicksMin < electionTicksMax. */
  readonly electionTicksMin: number
  readonly electionTicksMax: number
  /**
   * The leader preference of each member, by its id or its peer address; 0 for those that are not named. It keeps no
   * member from leading (DLedger: preferredLeaderId). The same on all members.
   */
  readonly priorities: Readonly<Record<string, number>>
}

/** The listeners of one protocol whose clients hold a connection: MQTT or AMQP. */
export interface ListenersConfig {
  /** Serves TCP and TLS, and for MQTT also WebSocket. */
  readonly listen?: string | undefined
  /** Refuses plaintext. */
  readonly tlsListen?: string | undefined
  /** Refuses all but WebSocket. */
  readonly webSocketListen?: string | undefined
  /** Accepts plaintext, and secret keys in it, whatever the TLS mode. */
  readonly plaintextListen?: string | undefined
  /** `undefined`: as the memory plan allows. */
  readonly connectionsMax?: number | undefined
}

/** The listeners for MQTT clients. Rule: at least one has an address. */
export interface MqttConfig extends ListenersConfig {
  /** The origins of trusted web pages, or `*` for all. */
  readonly origins?: readonly string[] | undefined
  /** The user of the clients that present a certificate and no password. */
  readonly certificateUser?: string | undefined
}

/** The keys of `MqttConfig` that hold a bind address. */
export const MQTT_LISTEN_KEYS = ['listen', 'tlsListen', 'webSocketListen', 'plaintextListen'] as const

/** The registered ports of MQTT. */
export const MQTT_DEFAULTS = { port: 1883, tlsPort: 8883 } as const

/** The listeners for AMQP 1.0 clients. Rule: at least one has an address. */
export interface AmqpConfig extends Omit<ListenersConfig, 'webSocketListen'> {
  readonly idleTimeoutMs?: number | undefined
  /** Whether the first use of a destination creates its topic. `undefined`: as `topics.autoCreate`. */
  readonly autoCreateTopics?: boolean | undefined
}

/** The keys of `AmqpConfig` that hold a bind address. */
export const AMQP_LISTEN_KEYS = ['listen', 'tlsListen', 'plaintextListen'] as const

/** The registered ports of AMQP. */
export const AMQP_DEFAULTS = { port: 5672, tlsPort: 5671 } as const

/** The listeners and settings for classic clients, which speak RocketMQ's Remoting protocol. */
export interface RemotingConfig {
  /** The bind address. If it has the port of `listen.client`, that port serves both protocols. */
  readonly listen: string
  /** The address of this member in routes. Port 0 stands for the port that was bound. */
  readonly advertise: string
  /** Whether each listener also binds its port minus 2, the VIP channel. A VIP port that is taken is only a warning. */
  readonly vip: boolean
  /** The address of a load balancer or floating IP address, published as broker id 0. Rule: not with `aliasPort`. */
  readonly stableAddress?: string | undefined
  /** How the members keep broker id 0 reachable themselves. Rule: not with `stableAddress` or `aliasPort`. */
  readonly failover?: FailoverConfig | undefined
  /** The port of the write-only alias, on the hosts of `listen` and `advertise`. `undefined`: no alias. */
  readonly aliasPort?: number | undefined
  /** Whether a classic producer's first send creates its topic. `undefined`: as `topics.autoCreate`. */
  readonly autoCreateTopics?: boolean | undefined
  /** The delay of level 1, 2 and so on, in milliseconds. Rule: not empty. */
  readonly delayLevels: readonly number[]
  /** How long a stopping member keeps forwarding after it left the routes, while classic clients are connected. */
  readonly drainMs: number
  /** How long classic sends are still stored after their queues have left the writable route. */
  readonly routeGraceMs?: number | undefined
}

/** Rule: exactly one of `name` and `address` is set. Broker id 0 is that host, with the port of `remoting.advertise`. */
export interface FailoverConfig {
  /** The DNS name that each member answers with its own address, in lower case and without a final dot. */
  readonly name?: string | undefined
  /** Where the member answers DNS queries. Rule: set exactly if `name` is. */
  readonly dnsListen?: string | undefined
  /** The floating IP address with the prefix length of its network, as in `10.0.0.100/24`. */
  readonly address?: string | undefined
  /** The network interface that gets `address`. Rule: only with `address`. */
  readonly interface?: string | undefined
  /** The executable that moves `address` through the API of a cloud. Rule: only with `address`. */
  readonly hook?: string | undefined
}

/** The host that outlives a member: the DNS name, or the floating address without its prefix length. */
export function failoverHost({ name, address = '' }: FailoverConfig): string {
  return name ?? address.replace(/\/\d+$/, '')
}

/** The host name of a member as a name server of the zone `name`. */
export function nameServerOf(name: string, memberId: number): string {
  return `ns${memberId}.${name}`
}

/** What holds where the `remoting` section says nothing. */
export const REMOTING_DEFAULTS = {
  port: 10911,
  /** The VIP channel of a port is this much lower. */
  vipPortOffset: 2,
  dnsPort: 53,
  delayLevels: '1s 5s 10s 30s 1m 2m 3m 4m 5m 6m 7m 8m 9m 10m 20m 30m 1h 2h',
  /** Stock clients refresh their routes every 30 s. */
  drainMs: 35_000,
  routeGraceMs: 35_000,
} as const

/** How much a program writes to its log file. */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error'

/** What speaks gRPC on the client port: the built-in HTTP/2 server or that of `@grpc/grpc-js`. */
export const TRANSPORTS = ['builtin', 'grpc-js'] as const

/** One of `TRANSPORTS`. */
export type TransportName = (typeof TRANSPORTS)[number]

/** Everything that one member of a broker group needs to start. */
export interface BrokerConfig {
  /** The name that people give the whole installation; the name servers' answers carry it. */
  readonly cluster: string
  /** The name of the broker group, for example `broker-0`. */
  readonly group: string
  /** This member's id. Rule: it is one of `members`. */
  readonly id: number
  /**
   * The members that the group starts with; for one that joins at least itself. Later changes are in the log, which
   * then wins.
   */
  readonly members: readonly MemberEndpoints[]
  /** Where this member listens, `host:port`. Differs from its entry in `members` behind a NAT or in a container. */
  readonly listen: {
    readonly client: string
    readonly peer: string
    /** Where Prometheus reads `/metrics`. `undefined`: nowhere. */
    readonly metrics: string | undefined
  }
  /** The absolute path of the member's own data folder. */
  readonly dataFolder: string
  /** Addresses of name servers, `host:port`. Empty: the member registers nowhere. */
  readonly nameServers: readonly string[]
  /**
   * The id of the cluster to found when the data folder is empty: the same text for all first members. A
   * member whose folder already holds an identity compares it. `undefined`: an empty folder is refused.
   */
  readonly bootstrap: string | undefined
  /**
   * The id of the cluster that this member joins when its data folder is empty: it neither votes nor leads before the
   * group has made it a member. Compared as `bootstrap` is. Rule: not with `bootstrap`.
   */
  readonly join: string | undefined
  /**
   * Whether a founder with an empty log waits for all other founders without a time limit. Set for a member that founds
   * its group without being told to; it is not a key of the file.
   */
  readonly awaitsAllFounders?: boolean
  /** The name that such a founder takes if another founder has a different `group`: the `dLegerGroup` of its file. */
  readonly fallbackGroup?: string | undefined
  /** The body limit is the `maxMessageSize` of a DLedger broker.conf, which version 1.0.0 ignored. It is not a key of the file. */
  readonly inheritsBodyLimit?: boolean
  /** The peer port was moved to loopback because the member is alone (lone-member.ts). It is not a key of the file. */
  readonly hidesPeerPort?: boolean
  /** The IP addresses and CIDR blocks that may use a port that authenticates nobody, beside loopback. */
  readonly trustedNetworks?: readonly string[] | undefined
  /** `undefined` is the same as an empty section. */
  readonly tls: TlsConfig | undefined
  readonly peerTls: PeerTlsConfig
  readonly auth: AuthConfig
  /** `undefined` is the same as an empty section. */
  readonly console?: ConsoleConfig | undefined
  /** `isolate`: each client namespace has its own topics and consumer groups. */
  readonly namespaces: {
    readonly isolate?: boolean | undefined
    readonly isolateClassic?: boolean | undefined
  }
  readonly transport: TransportName
  readonly proxyProtocol?: ProxyProtocolConfig | undefined
  /** `undefined`: routes list the members. */
  readonly routes?: { readonly listMembers: boolean } | undefined
  /** `undefined` is the same as an empty section. */
  readonly http?: { readonly decodeCloudEvents: boolean } | undefined
  /** `undefined`: the member does not serve the Remoting protocol. */
  readonly remoting?: RemotingConfig | undefined
  /** `undefined`: the member does not serve MQTT. */
  readonly mqtt?: MqttConfig | undefined
  /** `undefined`: the member does not serve AMQP. */
  readonly amqp?: AmqpConfig | undefined
  readonly topics: { readonly autoCreate: boolean }
  readonly groups: { readonly autoCreate: boolean }
  /** `limitBytes` is the configured limit or else the detected one. 0 and `undefined` mean no limit. */
  readonly memory?: { readonly limitBytes?: number | undefined } | undefined
  /** `memoryBytes` bounds the bytes held for all client calls, inbound and outbound. */
  readonly clients: { readonly memoryBytes: number }
  /** How many topics, and how many subscriptions, have their own series. 0 keeps all names off the page. */
  readonly metrics: { readonly labelSetsMax: number }
  readonly messages: MessagesConfig
  readonly log: LogConfig
  readonly retention: RetentionConfig
  readonly transactions: TransactionConfig
  readonly backup?: { readonly ageHoursMax?: number | undefined } | undefined
  readonly standby?: { readonly recoveryPointMsMax?: number | undefined } | undefined
  readonly raft: RaftConfig
  /** See `member/vm-generation.ts`. */
  readonly vmGenerationFile?: string | undefined
  readonly logLevel: LogLevel
  /** Where the process writes its log. `undefined`: standard error. */
  readonly logFile: string | undefined
}

/** Everything that a name server needs to start. It keeps nothing on disk. */
export interface NamesrvConfig {
  /** Where it listens, `host:port`. */
  readonly listen: string
  /** Who may register unless peer TLS is required, beside loopback. */
  readonly trustedNetworks?: readonly string[] | undefined
  readonly proxyProtocol?: ProxyProtocolConfig | undefined
  /** Without `cert`, the name server speaks plaintext only. */
  readonly tls?: TlsFiles | undefined
  readonly peerTls: PeerTlsConfig
  readonly logLevel: LogLevel
  readonly logFile: string | undefined
}

/** The load balancers that name their clients with the PROXY protocol. */
export interface ProxyProtocolConfig {
  /** IP addresses and CIDR blocks. */
  readonly from: readonly string[]
  /** Whether these addresses may also connect without a header. */
  readonly optional: boolean
}

/** The blocks that the Internet does not route: private, shared (RFC 6598) and link-local. Generated open groups trust them. */
export const PRIVATE_NETWORKS: readonly string[] = [
  '10.0.0.0/8',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '100.64.0.0/10',
  '169.254.0.0/16',
  'fc00::/7',
  'fe80::/10',
]

/** What holds where a configuration says nothing. The addresses are those of the development cluster. */
export const CONFIG_DEFAULTS = {
  cluster: 'default',
  group: 'broker-0',
  clientPort: 8081,
  peerPort: 40911,
  namesrvPort: 9876,
  /** One election takes 450 to 900 ms, a heartbeat goes out every 75 ms. */
  raft: { tickMs: 25, heartbeatTicks: 3, electionTicksMin: 18, electionTicksMax: 36, priorities: {} },
  log: {
    segmentBytes: SEGMENT_BYTES,
    diskReserveBytes: DISK_RESERVE_BYTES,
    scrubPeriodMs: SCRUB_PERIOD_MS,
    catchUpBytesPerSecond: CATCH_UP_BYTES_PER_SECOND,
  },
  retention: { hours: RETENTION_HOURS_DEFAULT, bytes: undefined, awayBytes: RETENTION_AWAY_BYTES },
  messages: { delayMsMax: DELAY_MS_MAX },
  transactions: {
    checkAfterMs: TRANSACTION_CHECK_AFTER_MS,
    checkIntervalMs: TRANSACTION_CHECK_INTERVAL_MS,
    checksMax: TRANSACTION_CHECKS_MAX,
  },
  topics: { autoCreate: false },
  groups: { autoCreate: true },
  clients: { memoryBytes: CLIENT_MEMORY_BYTES_DEFAULT },
  metrics: { labelSetsMax: 1000 },
  transport: 'builtin',
  peerTls: { mode: 'off' },
  auth: { mode: 'off' },
  namespaces: {},
  logLevel: 'info',
} as const satisfies {
  readonly raft: RaftConfig
  readonly log: LogConfig
  readonly messages: MessagesConfig
  readonly retention: RetentionConfig
  readonly transactions: TransactionConfig
  readonly logLevel: LogLevel
  readonly [name: string]: unknown
}

/** What a member tells the process that started it, over the IPC channel (`process.send`), when there is one. */
export type ChildMessage =
  /** Both ports are open and the log is recovered. A leader need not exist yet. */
  | { readonly type: 'ready'; readonly pid: number }
  /** The member's role or its idea of the leader changed. `leaderId` is 0 while nobody leads. */
  | { readonly type: 'role'; readonly role: string; readonly term: number; readonly leaderId: number }
  /** The member cannot start or go on: one clear sentence. It exits with a code other than 0. */
  | { readonly type: 'failed'; readonly code: string; readonly message: string }

/** Splits `host:port` (`[::1]:8081` for IPv6); `undefined` when it is not of that form or the port is not 0 to 65535. */
export function splitEndpoint(
  endpoint: string,
): { readonly host: string; readonly port: number } | undefined {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^:[\]\s/]+)):(\d{1,5})$/.exec(endpoint)
  const host = match?.[1] ?? match?.[2]
  const port = Number(match?.[3])
  return host === undefined || port > 65_535 ? undefined : { host, port }
}

/** Whether the address is `0.0.0.0` or `::` with a port. */
export function isWildcard(endpoint: string): boolean {
  return /^(?:0\.0\.0\.0|[0:]+)$/.test(splitEndpoint(endpoint)?.host ?? '')
}

/** The inverse of `splitEndpoint`. */
export function joinEndpoint(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}
