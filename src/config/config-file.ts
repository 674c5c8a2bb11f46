/**
 * Loads the configuration of a member or a name server. In rising precedence, a value comes from the defaults, the file
 * (YAML or a RocketMQ broker.conf), a `DLEDGER_*` variable and the command line. Each fault names its source, its key,
 * the value and what was expected. Relative paths are resolved against the directory of the file.
 */
import { dirname, resolve } from 'node:path'
import { stringify } from 'yaml'
import type { z } from 'zod'
import { requireSingleDirectory } from './broker-conf-single.ts'
import { BrokerError, messageOf } from '../base/errors.ts'
import { planMemory, bodyLimitFault, servableBodyBytes } from '../base/memory/memory-plan.ts'
import { IGNORED_KEYS, type Translation, translateBrokerConf } from './broker-conf.ts'
import { usesDLegerGroup } from './broker-conf-group.ts'
import type { BrokerConfig, NamesrvConfig } from './config.ts'
import { configErrorText } from './config-errors.ts'
import { configKeys, valueAt, withNestedKeys, withValueAt } from './config-keys.ts'
import { brokerSchema, namesrvSchema } from './config-schema.ts'
import { readConfigText } from './config-text.ts'
import {
  type Environment,
  environmentOverrides,
  type Override,
  unknownVariableWarnings,
} from './environment.ts'
import { expandPath, expandValue } from './expansion.ts'
import { streamPortFaults } from './listeners.ts'
import { resolveAmqp } from './amqp-schema.ts'
import { resolveMqtt } from './mqtt-schema.ts'
import { isProperties } from './properties.ts'
import { resolveRemoting } from './remoting-schema.ts'
import { OBSOLETE_KEYS, withoutRemovedKeys } from './removed-keys.ts'
import { parseYaml } from './yaml-reader.ts'

/** Without keys, these sections would silently leave a server open, so they are refused. */
const SECURITY_SECTIONS = ['auth', 'tls', 'peerTls']

/** The sources of values other than the file. */
export interface ConfigSources {
  readonly env: Environment
  /** The argument of `-n`. */
  readonly nameServers?: string | undefined
  /** The memory limit of the process, which is the default of `memory.limitBytes`. */
  readonly memoryLimitBytes?: number | undefined
}

/** A valid configuration. */
export interface Loaded<Config> {
  readonly config: Config
  /** The same values under the keys of the schema. */
  readonly values: unknown
  /** One sentence for each thing that is accepted but may not be what the operator meant. */
  readonly warnings: readonly string[]
}

/** A valid configuration of a member. */
export interface LoadedBroker extends Loaded<BrokerConfig> {
  readonly isBrokerConf: boolean
  /** Whether the file is a broker.conf without DLedger keys. */
  readonly isSingleMaster: boolean
  /** Whether the operator has set `listen.peer`. The translation of a single master's file sets it too. */
  readonly setsPeerListen: boolean
  /** The `dLegerGroup` of a broker.conf, if the group may yet take that name (broker-conf-group.ts). */
  readonly fallbackGroup: string | undefined
}

/** Reads a member's file and this process's environment. Throws `BrokerError` CONFIG_INVALID, one line for each fault. */
export function loadBrokerConfig(file: string): BrokerConfig {
  return resolveBrokerConfig(readConfigText(file), file, { env: process.env }).config
}

/** The same for a name server. */
export function loadNamesrvConfig(file: string): NamesrvConfig {
  return resolveNamesrvConfig(readConfigText(file), file, { env: process.env }).config
}

/** A member's configuration from the text of a file alone; `file` is its path, for messages and relative paths. */
export function parseBrokerConfig(text: string, file: string): BrokerConfig {
  return resolveBrokerConfig(text, file, { env: {} }).config
}

/** The same for a name server. */
export function parseNamesrvConfig(text: string, file: string): NamesrvConfig {
  return resolveNamesrvConfig(text, file, { env: {} }).config
}

/** Combines the text of a member's file with the other sources. Throws as `loadBrokerConfig` does. */
export function resolveBrokerConfig(
  text: string,
  file: string,
  { env, nameServers, memoryLimitBytes }: ConfigSources,
): LoadedBroker {
  const isBrokerConf = isProperties(text)
  const translation: Translation = isBrokerConf
    ? translateBrokerConf(text, file, env)
    : { overrides: [], faults: () => [], warnings: [] }
  const input = isBrokerConf ? {} : parseKeys(brokerSchema, text, file)
  const path = ['nameServers']
  // As in RocketMQ, NAMESRV_ADDR is only a default.
  const fallback = valueAt(input, path) === undefined ? env['NAMESRV_ADDR'] : undefined
  const overrides = [
    ...(fallback === undefined
      ? []
      : [{ path, value: fallback, origin: 'environment variable NAMESRV_ADDR' }]),
    ...translation.overrides,
    ...environmentOverrides(configKeys(brokerSchema), env),
    ...(nameServers === undefined
      ? []
      : [{ path, value: nameServers, origin: 'option -n', isWritten: true }]),
  ]
  const { values: parsed, warnings, written } = validate(brokerSchema, input, overrides, file, env)
  const dLegerGroup = translation.fallbackGroup?.(parsed.group)
  const group = dLegerGroup !== undefined && usesDLegerGroup(dLegerGroup, parsed) ? dLegerGroup : parsed.group
  const { isSingleMaster = false } = translation
  const sized = withMemoryDefaults({ ...parsed, group }, written, memoryLimitBytes)
  // RocketMQ and version 1.0.0 start with any maxMessageSize.
  const bodyLimit = overrides.findLast((one) => one.path.join('.') === 'messages.bodyBytesMax')
  const isMaxMessageSize = bodyLimit !== undefined && bodyLimit === translation.maxMessageSize
  const values = withServableBodies(sized, file, isMaxMessageSize, warnings)
  const {
    data,
    listen,
    remoting: classic,
    mqtt: devices,
    amqp: jms,
    flushDiskType: _flush,
    brokerRole: _role,
    ...found
  } = values
  const own = found.members.find((one) => one.id === found.id)
  const client = listen.client ?? own?.client ?? ''
  const remoting = resolveRemoting(classic, {
    listen: client,
    advertise: own?.client ?? '',
    isShared: isBrokerConf,
  })
  const mqtt = resolveMqtt(devices, client)
  const amqp = resolveAmqp(jms, client)
  const config = {
    ...found,
    ...(remoting === undefined ? {} : { remoting }),
    ...(mqtt === undefined ? {} : { mqtt }),
    ...(amqp === undefined ? {} : { amqp }),
    listen: {
      client,
      peer: listen.peer ?? own?.peer ?? '',
      metrics: listen.metrics,
    },
    dataFolder: data,
    bootstrap: found.bootstrap,
    join: found.join,
    retention: { ...found.retention, bytes: found.retention.bytes },
    tls: found.tls,
    logFile: found.logFile,
    ...(isMaxMessageSize && !isSingleMaster && { inheritsBodyLimit: true }),
  }
  if (isSingleMaster) requireSingleDirectory(config, file)
  const faults = [
    ...translation.faults(config),
    ...streamPortFaults(config).map((fault) => `${file}: ${fault}`),
  ]
  if (faults.length > 0) throw new BrokerError('CONFIG_INVALID', faults.join('\n'))
  return {
    config,
    values: {
      ...found,
      listen,
      data,
      ...(classic && { remoting: classic }),
      ...(devices && { mqtt: devices }),
      ...(jms && { amqp: jms }),
    },
    warnings: [
      ...translation.warnings,
      ...IGNORED_KEYS.filter((key) => valueAt(parsed, [key]) !== undefined).map(
        (key) =>
          `${file}: key "${key}" has no effect: every write is synced on a majority, and any member can lead`,
      ),
      ...warnings,
      ...unknownVariableWarnings(env, text),
    ],
    isBrokerConf,
    isSingleMaster,
    setsPeerListen: isSingleMaster
      ? overrides.filter((one) => one.path.join('.') === 'listen.peer').length > 1
      : listen.peer !== undefined,
    fallbackGroup: group === dLegerGroup ? undefined : dLegerGroup,
  }
}

/** The same for a name server. */
export function resolveNamesrvConfig(
  text: string,
  file: string,
  { env }: ConfigSources,
): Loaded<NamesrvConfig> {
  const overrides = environmentOverrides(configKeys(namesrvSchema), env)
  const { values, warnings } = validate(
    namesrvSchema,
    parseKeys(namesrvSchema, text, file),
    overrides,
    file,
    env,
  )
  return {
    config: { ...values, logFile: values.logFile },
    values,
    warnings: [...warnings, ...unknownVariableWarnings(env, text)],
  }
}

/** The effective configuration as YAML that `loadBrokerConfig` reads again. */
export function brokerConfigText(config: BrokerConfig): string {
  const {
    dataFolder,
    awaitsAllFounders: _awaits,
    fallbackGroup: _fallback,
    inheritsBodyLimit: _inherits,
    hidesPeerPort: _hides,
    ...rest
  } = config
  return stringify({ ...rest, data: dataFolder }, { lineWidth: 0 })
}

/** The effective configuration as YAML that `loadNamesrvConfig` reads again. */
export function namesrvConfigText(config: NamesrvConfig): string {
  return stringify(config, { lineWidth: 0 })
}

/** Applies the defaults that depend on the memory limit. A key that is written keeps its value. */
function withMemoryDefaults(
  values: z.output<typeof brokerSchema>,
  written: unknown,
  detectedBytes: number | undefined,
): z.output<typeof brokerSchema> {
  const limitBytes = values.memory?.limitBytes ?? detectedBytes
  if (limitBytes === undefined) return values
  const isWritten = valueAt(written, ['clients', 'memoryBytes']) !== undefined
  const clients = isWritten ? values.clients : { memoryBytes: planMemory(limitBytes).clientBytes }
  return { ...values, memory: { limitBytes }, clients }
}

/** Refuses a body limit that the memory limit cannot serve. With `mayLower`, lowers it and adds a warning instead. */
function withServableBodies(
  values: z.output<typeof brokerSchema>,
  file: string,
  mayLower: boolean,
  warnings: string[],
): z.output<typeof brokerSchema> {
  const plan = planMemory(values.memory?.limitBytes)
  const fault = bodyLimitFault(values.messages.bodyBytesMax ?? 0, plan)
  if (fault === undefined) return values
  if (!mayLower) throw new BrokerError('CONFIG_INVALID', `${file}: ${fault}`)
  const bodyBytesMax = servableBodyBytes(plan)
  warnings.push(`${file}: ${fault}; until then, ${bodyBytesMax} applies`)
  return { ...values, messages: { ...values.messages, bodyBytesMax } }
}

/** A line such as `remoting:` without keys is null in YAML. The section gets its defaults, which enables a protocol. */
function withEmptySection(input: unknown, key: string): unknown {
  return valueAt(input, [key]) === null ? withValueAt(input, [key], {}) : input
}

function parseKeys(schema: z.ZodType, text: string, file: string): unknown {
  const sections = configKeys(schema)
    .flatMap(({ path }) => (path.length > 1 ? path.slice(0, 1) : []))
    .filter((name) => !SECURITY_SECTIONS.includes(name))
  let written: unknown
  try {
    written = parseYaml(text, { textKeys: ['cluster', 'group'], isStrict: true }) ?? {}
    return sections.reduce(withEmptySection, withNestedKeys(written))
  } catch (error) {
    if (written !== undefined) throw new BrokerError('CONFIG_INVALID', `${file}: ${messageOf(error)}`)
    const hint = /[{[].*[^"']\$\{/.test(text)
      ? ' (inside { } and [ ], quote a value that contains ${VAR})'
      : ''
    throw new BrokerError('CONFIG_INVALID', `${file} is not YAML: ${messageOf(error)}${hint}`)
  }
}

/** Applies the overrides in order, expands variables and paths, and checks the result. */
function validate<Schema extends z.ZodType>(
  schema: Schema,
  written: unknown,
  overrides: readonly Override[],
  file: string,
  env: Environment,
): { values: z.output<Schema>; warnings: string[]; written: unknown } {
  const originOf = (path: readonly PropertyKey[]): string =>
    overrides.findLast((one) => one.path.every((step, index) => step === path[index]))?.origin ?? file
  let input = overrides.reduce((result, { path, value }) => withValueAt(result, path, value), written)
  const faults: string[] = []
  const warnings = overriddenWarnings(written, overrides, file)
  for (const [name, reason] of OBSOLETE_KEYS) {
    if (valueAt(input, name.split('.')) === undefined) continue
    warnings.push(`${file}: key "${name}" has no effect: ${reason}`)
    input = withoutRemovedKeys(input, OBSOLETE_KEYS)
  }
  for (const { path, name, type } of configKeys(schema)) {
    const value = valueAt(input, path)
    if (value === undefined) continue
    const isPath = type === 'path' && typeof value === 'string'
    const expansion = isPath ? expandPath(value, dirname(resolve(file)), env) : expandValue(value, env)
    const subject = `${originOf(path)}: key "${name}"`
    const found = expansion.faults.map((fault) => `${subject} ${fault}`)
    // A misplaced log file loses no data, so it must not stop a server, for example after its log was rotated away.
    if (name === 'logFile')
      warnings.push(...found.map((fault) => `${fault}; the reference is kept as written`))
    else faults.push(...found)
    if (expansion.warning !== undefined) warnings.push(`${subject} ${expansion.warning}`)
    input = withValueAt(input, path, expansion.value)
  }
  if (faults.length > 0) throw new BrokerError('CONFIG_INVALID', faults.join('\n'))
  const result = schema.safeParse(input, { reportInput: true })
  if (result.success) return { values: result.data, warnings, written: input }
  const lines = result.error.issues.flatMap((issue) =>
    configErrorText(issue, input, schema).map((fault) => `${originOf(issue.path)}: ${fault}`),
  )
  throw new BrokerError('CONFIG_INVALID', [...new Set(lines)].join('\n'))
}

/** A sentence for each written value that a source of higher precedence replaces with another. Values are not shown. */
function overriddenWarnings(fileValues: unknown, overrides: readonly Override[], file: string): string[] {
  const textOf = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value))
  const written = overrides.filter(({ isWritten }) => isWritten === true)
  return written.flatMap(({ path, value, origin }, index) => {
    const name = path.join('.')
    const earlier = written.slice(0, index).findLast((one) => one.path.join('.') === name)
    const replaced = earlier ?? { value: valueAt(fileValues, path), origin: file }
    if (replaced.value === undefined || textOf(replaced.value) === textOf(value)) return []
    return `${replaced.origin}: key "${name}" is overridden by ${origin}`
  })
}
