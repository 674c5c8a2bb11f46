/** Finds the keys in which a new configuration is less secure than the installed one, or keeps fewer messages. Pure. */
import {
  AUTH_MODES,
  type BrokerConfig,
  isWildcard,
  type ListenersConfig,
  type NamesrvConfig,
  PEER_TLS_MODES,
  splitEndpoint,
  TLS_MODES,
} from '../../../config/config.ts'
import { parseBrokerConfig, parseNamesrvConfig } from '../../../config/config-file.ts'
import { withoutRemovedLines } from '../../../config/removed-keys.ts'
import { isLoopback } from '../../../rpc/bind-address.ts'
import { Memo } from '../../deployment/memo.ts'

/** An effective value, with defaults applied. `null`: the key has none. */
export type RiskValue = string | number | boolean | readonly string[] | null

export interface ConfigRisk {
  readonly type: 'weakensSecurity' | 'deletesMessages'
  readonly key: string
  readonly from: RiskValue
  readonly to: RiskValue
  /** What follows from the change, for people. */
  readonly effect: string
}

type Rule<Config> = (before: Config, after: Config) => ConfigRisk[]
type RuleFactory<Config> = <Value extends Exclude<RiskValue, null> | undefined>(
  key: string,
  valueOf: (config: Config) => Value,
  isRisk: (from: Value, to: Value) => boolean,
  effect: string,
) => Rule<Config>
type Server = Pick<NamesrvConfig, 'tls' | 'peerTls' | 'proxyProtocol' | 'trustedNetworks'>

const FILE = '/etc/dledger/compared.yaml'
const PARSED = new Memo<BrokerConfig>()
const WIDER = 'more networks reach the listener'

/** Throws `BrokerError` CONFIG_INVALID if a text is no configuration of this version. */
export function memberRisks(installed: string, desired: string): ConfigRisk[] {
  const parsed = (text: string): BrokerConfig =>
    PARSED.get(text, () => parseBrokerConfig(withoutRemovedLines(text), FILE))
  const [before, after] = [parsed(installed), parsed(desired)]
  return [...SERVER_RULES, ...MEMBER_RULES, ...RETENTION_RULES].flatMap((rule) => rule(before, after))
}

/** The same for a name server. */
export function nameServerRisks(installed: string, desired: string): ConfigRisk[] {
  const [before, after] = [
    parseNamesrvConfig(withoutRemovedLines(installed), FILE),
    parseNamesrvConfig(desired, FILE),
  ]
  return [...SERVER_RULES, ...NAME_SERVER_RULES].flatMap((rule) => rule(before, after))
}

const serverRule = rulesOf<Server>('weakensSecurity')
const SERVER_RULES = [
  serverRule('tls.cert', (c) => c.tls?.cert, isRemoved, 'clients cannot verify the server against the CA'),
  serverRule('tls.ca', (c) => c.tls?.ca, isReplaced, 'the certificates of another CA are trusted'),
  serverRule('peerTls.mode', (c) => c.peerTls.mode, fallsIn(PEER_TLS_MODES), 'servers can talk without TLS'),
  serverRule('peerTls.names', (c) => c.peerTls.names, gainsItem, 'further certificates count as members'),
  serverRule(
    'trustedNetworks',
    (c) => c.trustedNetworks,
    (from, to) => from !== undefined && gainsItem(from, to),
    'further hosts can connect without authentication',
  ),
  serverRule(
    'proxyProtocol.from',
    (c) => c.proxyProtocol?.from,
    gainsItem,
    'further hosts can claim any client address',
  ),
  serverRule(
    'proxyProtocol.optional',
    (c) => c.proxyProtocol?.optional,
    isTurnedOn,
    'clients can appear with the address of a load balancer',
  ),
]

const NAME_SERVER_RULES = [
  rulesOf<NamesrvConfig>('weakensSecurity')('listen', (c) => c.listen, widens, WIDER),
]

const memberRule = rulesOf<BrokerConfig>('weakensSecurity')
const MEMBER_RULES = [
  memberRule('auth.mode', (c) => c.auth.mode, fallsIn(AUTH_MODES), 'requests are no longer refused'),
  memberRule(
    'auth.recoveryUserFile',
    (c) => c.auth.recoveryUserFile,
    isAddedOrReplaced,
    'the member accepts a further super user',
  ),
  memberRule('auth.auditFile', (c) => c.auth.auditFile, isRemoved, 'audit records go to the ordinary log'),
  memberRule(
    'tls.mode',
    (c) => c.tls?.mode ?? 'optional',
    fallsIn(TLS_MODES),
    'clients with less protection can connect',
  ),
  memberRule(
    'namespaces.isolate',
    (c) => c.namespaces.isolate ?? false,
    (from, to) => from && !to,
    'all namespaces share their topics and consumer groups',
  ),
  memberRule(
    'namespaces.isolateClassic',
    (c) => c.namespaces.isolateClassic ?? true,
    (from, to) => from && !to,
    'classic clients of all namespaces share their topics and consumer groups',
  ),
  memberRule('console.enabled', (c) => c.console?.enabled ?? true, isTurnedOn, 'the web console is served'),
  memberRule('console.hosts', (c) => c.console?.hosts, gainsItem, 'the console answers under further names'),
  memberRule(
    'metrics.labelSetsMax',
    (c) => c.metrics.labelSetsMax,
    (from, to) => from === 0 && to > 0,
    'the metrics show the names of topics and consumer groups',
  ),
  memberRule(
    'nameServers',
    (c) => c.nameServers,
    (from, to) => from.length === 0 && to.length > 0,
    'name servers give the routes to anonymous clients',
  ),
  memberRule('listen.client', (c) => c.listen.client, widens, WIDER),
  memberRule('listen.peer', (c) => c.listen.peer, widens, WIDER),
  memberRule(
    'listen.metrics',
    (c) => c.listen.metrics,
    (from, to) => reachOf(to) > reachOf(from),
    'more networks reach the metrics and the console',
  ),
  memberRule('remoting.listen', (c) => c.remoting?.listen, widens, WIDER),
  memberRule('mqtt.tlsListen', (c) => c.mqtt?.tlsListen, widens, WIDER),
  memberRule('amqp.tlsListen', (c) => c.amqp?.tlsListen, widens, WIDER),
  listenerRule('mqtt', 'listen'),
  listenerRule('mqtt', 'webSocketListen'),
  listenerRule('amqp', 'listen'),
  ...(['mqtt', 'amqp'] as const).map((protocol) =>
    memberRule(
      `${protocol}.plaintextListen`,
      (c) => c[protocol]?.plaintextListen,
      (from, to) => isAdded(from, to) || widens(from, to),
      'secret keys are accepted in plaintext',
    ),
  ),
  memberRule('mqtt.origins', (c) => c.mqtt?.origins, gainsItem, 'further web pages can connect'),
  memberRule(
    'mqtt.certificateUser',
    (c) => c.mqtt?.certificateUser,
    isAddedOrReplaced,
    'every client certificate of the CA has the rights of this user',
  ),
]

const retentionRule = rulesOf<BrokerConfig>('deletesMessages')
const RETENTION_RULES = [
  retentionRule(
    'retention.hours',
    (c) => c.retention.hours,
    shrinks,
    'older messages are deleted unless a reader is owed them, and absent readers yield sooner',
  ),
  retentionRule(
    'retention.hoursMax',
    (c) => c.retention.hoursMax,
    shrinks,
    'older messages are deleted, consumed or not, unless their topic keeps them longer',
  ),
  retentionRule(
    'retention.bytes',
    (c) => c.retention.bytes,
    shrinks,
    'the oldest messages of a larger log are deleted, also those of absent readers',
  ),
]

function rulesOf<Config>(type: ConfigRisk['type']): RuleFactory<Config> {
  return (key, valueOf, isRisk, effect) => (before, after) => {
    const [from, to] = [valueOf(before), valueOf(after)]
    return isRisk(from, to) ? [{ type, key, from: from ?? null, to: to ?? null, effect }] : []
  }
}

/** A listener that follows `tls.mode` is a new risk only beside one that refuses plaintext. */
function listenerRule(protocol: 'mqtt' | 'amqp', key: 'listen' | 'webSocketListen'): Rule<BrokerConfig> {
  const listenersOf = (config: BrokerConfig): ListenersConfig | undefined => config[protocol]
  return (before, after) => {
    const { tlsListen, listen, webSocketListen, plaintextListen } = listenersOf(before) ?? {}
    const wasTlsOnly = tlsListen !== undefined && (listen ?? webSocketListen ?? plaintextListen) === undefined
    const [isRisk, effect] =
      wasTlsOnly && (after.tls?.mode ?? 'optional') === 'optional'
        ? [isAdded, 'clients can connect without TLS']
        : [widens, WIDER]
    return memberRule(`${protocol}.${key}`, (c) => listenersOf(c)?.[key], isRisk, effect)(before, after)
  }
}

/** `modes` lists the weakest first. */
function fallsIn(modes: readonly string[]): (from: string, to: string) => boolean {
  return (from, to) => modes.indexOf(to) < modes.indexOf(from)
}

function isAdded(from: string | undefined, to: string | undefined): boolean {
  return from === undefined && to !== undefined
}

function isRemoved(from: string | undefined, to: string | undefined): boolean {
  return isAdded(to, from)
}

function isAddedOrReplaced(from: string | undefined, to: string | undefined): boolean {
  return to !== undefined && to !== from
}

function isReplaced(from: string | undefined, to: string | undefined): boolean {
  return from !== undefined && isAddedOrReplaced(from, to)
}

function isTurnedOn(from: boolean | undefined, to: boolean | undefined): boolean {
  return from === false && to === true
}

function gainsItem(from: readonly string[] = [], to: readonly string[] = []): boolean {
  return to.some((item) => !from.includes(item))
}

/** A missing limit is infinite. */
function shrinks(from = Infinity, to = Infinity): boolean {
  return to < from
}

function widens(from: string | undefined, to: string | undefined): boolean {
  return from !== undefined && reachOf(to) > reachOf(from)
}

/** 0: no other host reaches the listener. 1: one network does. 2: all networks of the host do. */
function reachOf(endpoint: string | undefined): number {
  if (endpoint === undefined || isLoopback(splitEndpoint(endpoint)?.host ?? '')) return 0
  return isWildcard(endpoint) ? 2 : 1
}
