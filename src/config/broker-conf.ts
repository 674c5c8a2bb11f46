/** Translates the broker.conf of a RocketMQ broker into the keys of a member. */
import { dirname, resolve } from 'node:path'
import { MESSAGE_BODY_BYTES_MAX, RAISED_BODY_BYTES_MAX } from '../base/limits.ts'
import { requireSingleMaster } from './broker-conf-single.ts'
import { distance, nearest } from '../base/text/suggest.ts'
import { BROKER_CONF_MEMBER_KEYS, translateMembers, translateSingleMaster } from './broker-conf-members.ts'
import { BrokerError } from '../base/errors.ts'
import { lineWarnings, swallowedLineFaults } from './broker-conf-lines.ts'
import { isSecurityProperty, unmetSecurityRequests } from './broker-conf-security.ts'
import type { BrokerConfig } from './config.ts'
import { configKeys } from './config-keys.ts'
import { brokerSchema } from './config-schema.ts'
import type { Environment, Override } from './environment.ts'
import { expandPath, expandValue, holdsData } from './expansion.ts'
import { parseProperties, propertyLines, unquoted } from './properties.ts'
import { delayLevels } from './remoting-schema.ts'
import { name as groupName } from './value-types.ts'
import { OBSOLETE_KEYS } from './removed-keys.ts'

/** A RocketMQ key that sets one key of a member. */
export interface DirectKey {
  readonly property: string
  readonly key: string
  /** RocketMQ's default, where it differs from ours. */
  readonly fallback?: string
  /** The unit of a bare number, where it differs from ours. */
  readonly unit?: string
}

/** Of two properties for one key, the later one wins. */
export const BROKER_CONF_DIRECT_KEYS: readonly DirectKey[] = [
  { property: 'brokerClusterName', key: 'cluster', fallback: 'DefaultCluster' },
  { property: 'dLegerGroup', key: 'group' },
  { property: 'brokerName', key: 'group' },
  { property: 'namesrvAddr', key: 'nameServers' },
  { property: 'storePathRootDir', key: 'data', fallback: '~/store' },
  { property: 'fileReservedTime', key: 'retention.hours' },
  { property: 'mappedFileSizeCommitLog', key: 'log.segmentBytes' },
  { property: 'autoCreateTopicEnable', key: 'topics.autoCreate', fallback: 'true' },
  { property: 'autoCreateSubscriptionGroup', key: 'groups.autoCreate' },
  { property: 'messageDelayLevel', key: 'remoting.delayLevels' },
  { property: 'maxMessageSize', key: 'messages.bodyBytesMax' },
  { property: 'timerMaxDelaySec', key: 'messages.delayMsMax', unit: 's' },
  { property: 'transactionTimeOut', key: 'transactions.checkAfterMs' },
  { property: 'transactionCheckInterval', key: 'transactions.checkIntervalMs' },
  { property: 'transactionCheckMax', key: 'transactions.checksMax' },
]

/** The schema accepts these two, but they have no effect. */
export const IGNORED_KEYS: readonly string[] = ['flushDiskType', 'brokerRole']
/** RocketMQ's own properties in our section `tls`. */
const ROCKETMQ_TLS_KEY = /^tls\.(?:enable|ciphers|protocols|(?:config|server|client|test)\..+)$/i

/** What a broker.conf sets, in rising precedence, and what the operator should know about it. */
export interface Translation {
  readonly overrides: readonly Override[]
  readonly isSingleMaster?: boolean
  /** The one of `overrides` that comes from this property. */
  readonly maxMessageSize?: Override | undefined
  /** The `dLegerGroup`, if it is a name and the effective `group` is the file's `brokerName`. */
  readonly fallbackGroup?: (group: string) => string | undefined
  /** What the file asks for and the effective configuration does not give. The member must not start with any. */
  readonly faults: (config: BrokerConfig) => readonly string[]
  readonly warnings: readonly string[]
}

/** Throws `BrokerError` CONFIG_INVALID when the file describes neither a member of a DLedger group nor a single master. */
export function translateBrokerConf(text: string, file: string, env: Environment): Translation {
  const inFile = (sentence: string): string => `${file}: ${sentence}`
  const lines = propertyLines(text)
  const swallowed = swallowedLineFaults(lines)
  if (swallowed.length > 0) throw new BrokerError('CONFIG_INVALID', swallowed.map(inFile).join('\n'))
  const written = parseProperties(text)
  const kept = quotedDataKeys(written, file, env)
  const properties = new Map(
    [...written]
      .map(([key, value]) => [key, kept.includes(key) ? value : unquoted(value)] as const)
      .filter(([, value]) => value !== ''),
  )
  const expanded = (property: string): string | undefined => {
    if (!properties.has(property)) return undefined
    const { value, faults } = expandValue(properties.get(property), env)
    if (faults.length > 0)
      throw new BrokerError('CONFIG_INVALID', `${file}: ${property} ${faults.join('; ')}`)
    return String(value)
  }
  const valueWarnings = [...dropInvalidDelayLevels(properties), ...boundMessageSize(properties, env)]
  const isSingleMaster = !properties.has('dLegerPeers')
  if (isSingleMaster) requireSingleMaster(expanded, [...written.keys()], file)
  const members = isSingleMaster ? translateSingleMaster(expanded, file) : translateMembers(expanded, file)
  const set = (key: string, value: string, property: string): Override => ({
    path: key.split('.'),
    value,
    origin: `${file} (${property})`,
  })
  const direct = BROKER_CONF_DIRECT_KEYS.flatMap(({ property, key, fallback, unit = '' }) => {
    const value = properties.get(property) ?? fallback
    if (value === undefined) return []
    const isWritten = properties.has(property) && property !== 'dLegerGroup'
    return { ...set(key, /^\d+$/.test(value) ? value + unit : value, property), isWritten }
  })
  const ownKeys = configKeys(brokerSchema)
    .map(({ name }) => name)
    .filter((name) => !IGNORED_KEYS.includes(name))
  // The schema judges every key in one of our sections, so a misspelled or empty one is refused as in YAML.
  const sections = new Set(ownKeys.map(sectionOf))
  const own = [...written.keys()]
    .filter((key) => sections.has(sectionOf(key)) && !ROCKETMQ_TLS_KEY.test(key))
    .map((key) => ({ ...set(key, properties.get(key) ?? '', key), isWritten: true }))
  const used = [
    ...BROKER_CONF_DIRECT_KEYS.map(({ property }) => property),
    ...BROKER_CONF_MEMBER_KEYS.keys().filter(
      (key) => key !== 'brokerIP1' || !properties.has('clientAddresses'),
    ),
    ...(isSingleMaster ? ['brokerIP2', 'haListenPort'] : []),
    ...ownKeys,
    ...OBSOLETE_KEYS.keys(),
  ]
  const metrics: Override[] = []
  if (expanded('metricsExporterType')?.toUpperCase() === 'PROM') {
    const address = `${expanded('metricsPromExporterHost') ?? ''}:${expanded('metricsPromExporterPort') ?? 5557}`
    metrics.push(set('listen.metrics', address, 'metricsPromExporterPort'))
    used.push('metricsExporterType', 'metricsPromExporterHost', 'metricsPromExporterPort')
  }
  return {
    overrides: [...members.overrides, ...direct, ...metrics, ...own],
    isSingleMaster,
    maxMessageSize: direct.find(({ path }) => path.join('.') === 'messages.bodyBytesMax'),
    fallbackGroup: (group) => {
      const valueOf = (key: string): unknown => expandValue(properties.get(key), env).value
      return group === valueOf('brokerName') ? groupName.safeParse(valueOf('dLegerGroup')).data : undefined
    },
    faults: (config) => {
      const asked = [...properties.keys()].filter(isSecurityProperty)
      const values = new Map(asked.map((key) => [key, expanded(key) ?? '']))
      return unmetSecurityRequests(values, config).map(inFile)
    },
    warnings: [
      ...unusedKeyWarnings(written, used),
      ...lineWarnings(lines.filter(({ key }) => used.includes(key) || isSecurityProperty(key))),
      ...members.warnings,
      ...valueWarnings,
      ...kept.map(
        (key) =>
          `the quotes of ${key} count as part of the path, because that directory holds data; to use the path without them, stop the member and move the data there`,
      ),
    ].map(inFile),
  }
}

function sectionOf(key: string): string {
  return key.toLowerCase().split('.')[0] ?? ''
}

/** The keys of a data directory that was created with the quotes in its path. A member must never lose its data. */
function quotedDataKeys(written: ReadonlyMap<string, string>, file: string, env: Environment): string[] {
  return ['storePathRootDir', 'data'].filter((key) => {
    const text = written.get(key) ?? ''
    return unquoted(text) !== text && holdsData(String(expandPath(text, dirname(resolve(file)), env).value))
  })
}

/** RocketMQ also starts with invalid levels, so a file that has them is not refused. */
function dropInvalidDelayLevels(properties: Map<string, string>): string[] {
  const levels = properties.get('messageDelayLevel')
  const [issue] = levels === undefined ? [] : (delayLevels.safeParse(levels).error?.issues ?? [])
  if (issue === undefined) return []
  properties.delete('messageDelayLevel')
  return [`messageDelayLevel is ignored and the default levels apply; expected ${issue.message}`]
}

/** RocketMQ accepts any `maxMessageSize`, so one that is out of range is replaced with the nearest limit. Returns warnings. */
function boundMessageSize(properties: Map<string, string>, env: Environment): string[] {
  const written = expandValue(properties.get('maxMessageSize'), env).value
  if (typeof written !== 'string') return []
  const bytes = /^\d+$/.test(written) ? Number(written) : 0
  const bounded = Math.min(Math.max(bytes, MESSAGE_BODY_BYTES_MAX), RAISED_BODY_BYTES_MAX)
  if (bounded === bytes) return []
  properties.set('maxMessageSize', String(bounded))
  return [
    `maxMessageSize is ${JSON.stringify(written)}, expected ${MESSAGE_BODY_BYTES_MAX} to ${RAISED_BODY_BYTES_MAX}; ${bounded} applies`,
  ]
}

function unusedKeyWarnings(properties: ReadonlyMap<string, string>, used: readonly string[]): string[] {
  const isEmpty = (key: string): boolean => unquoted(properties.get(key) ?? '') === ''
  const unused = [...properties.keys()].filter(
    (key) => isEmpty(key) || !(used.includes(key) || isSecurityProperty(key)),
  )
  const listed = unused.map((key) => {
    if (isEmpty(key)) return `${key} (empty)`
    const meant = nearest(key, used)
    // RocketMQ has many similar keys, such as brokerIP1 and brokerIP2. One that is set as well was not meant.
    const isTypo =
      meant !== undefined && !properties.has(meant) && distance(key.toLowerCase(), meant.toLowerCase()) <= 1
    return isTypo ? `${key} (did you mean ${meant}?)` : key
  })
  return unused.length === 0 ? [] : [`these keys have no effect: ${listed.join(', ')}`]
}
