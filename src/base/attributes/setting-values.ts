/** Checks, parses and prints the values of settings, for the leader, the CLI and the console. Pure. */
import { BrokerError } from '../errors.ts'
import { parseCount, parseDurationMs, parseFlag, parseSizeBytes } from '../text/human-input.ts'
import { checkName, type NameRule, TOPIC_NAME } from '../text/request-rules.ts'
import { nearest } from '../text/suggest.ts'
import { HOUR_MS } from '../units.ts'
import {
  SETTING_SCOPES,
  type SettingChange,
  type SettingDefinition,
  type SettingId,
  SETTINGS,
  type SettingScope,
} from './settings.ts'

const SHOWN_LENGTH_MAX = 64

const NAMESPACE: NameRule = {
  noun: 'namespace',
  code: 'BAD_REQUEST',
  lengthMax: TOPIC_NAME.lengthMax,
  pattern: /^[|a-zA-Z0-9_-]+$/,
  characters: 'letters, digits, _, - or |',
}

type Units = readonly (readonly [factor: number, unit: string])[]

const SIZE_UNITS: Units = [
  [2 ** 40, 'TiB'],
  [1e12, 'TB'],
  [2 ** 30, 'GiB'],
  [1e9, 'GB'],
  [2 ** 20, 'MiB'],
  [1e6, 'MB'],
  [2 ** 10, 'KiB'],
]
const DURATION_UNITS: Units = [
  [HOUR_MS, 'h'],
  [60_000, 'm'],
  [1000, 's'],
]

interface Notation {
  readonly parse: (text: string) => number | undefined
  /** Rule: `parse` returns the same number for it. */
  readonly print: (value: number) => string
  readonly noun: string
}

const NOTATIONS: Readonly<Record<SettingDefinition['kind'], Notation>> = {
  flag: {
    parse: (text) => (parseFlag(text) === undefined ? undefined : Number(parseFlag(text))),
    print: (value) => String(value !== 0),
    noun: 'true or false',
  },
  count: { parse: parseCount, print: String, noun: 'a whole number' },
  size: { parse: parseSizeBytes, print: (bytes) => exactText(bytes, SIZE_UNITS, 'B'), noun: 'a size' },
  milliseconds: {
    parse: (text) => parseDurationMs(text, 1),
    print: exactDurationText,
    noun: 'a duration',
  },
  hours: {
    parse: (text) => (parseDurationMs(text, HOUR_MS) ?? Number.NaN) / HOUR_MS,
    print: (hours) => `${hours}h`,
    noun: 'a duration of whole hours',
  },
}

/** Throws BAD_REQUEST for an unknown scope. */
export function checkScope(scope: string): SettingScope {
  const known = SETTING_SCOPES.find((one) => one === scope)
  if (known !== undefined) return known
  throw new BrokerError(
    'BAD_REQUEST',
    `the scope is one of ${SETTING_SCOPES.join(', ')}, not ${shown(scope)}`,
  )
}

/** Throws BAD_REQUEST for a key that the scope does not have. */
export function definitionOf({ scope, key }: Pick<SettingId, 'scope' | 'key'>): SettingDefinition {
  const definition = SETTINGS.get(key)
  if (definition?.scopes.includes(scope) === true) return definition
  const keys = keysOf(scope)
  const meant = key.length <= SHOWN_LENGTH_MAX ? nearest(key, keys) : undefined
  const hint = meant === undefined ? `the keys are ${keys.join(', ')}` : `did you mean ${meant}?`
  const owner = scope === 'group' ? 'that can be set online' : `of a ${scope}`
  throw new BrokerError('BAD_REQUEST', `${shown(key)} is not a key ${owner}; ${hint}`)
}

/** The keys that a scope has, in the order of the table. */
export function keysOf(scope: SettingScope): string[] {
  return [...SETTINGS].filter(([, { scopes }]) => scopes.includes(scope)).map(([key]) => key)
}

/** Checks the scope, the key and the bounds of the value. Throws BAD_REQUEST. */
export function checkChange(
  change: Omit<SettingId, 'scope'> & { scope: string; value?: number | undefined },
): SettingChange {
  const { name, key, value } = change
  const scope = checkScope(change.scope)
  const definition = definitionOf({ scope, key })
  if (scope === 'namespace') checkName(NAMESPACE, name)
  if (value !== undefined && !isWithin(definition, value)) throw outOfBounds(key, definition, String(value))
  return { scope, name, key, value }
}

/** Parses a value as the configuration file does, such as `3d` or `10GiB`. Throws BAD_REQUEST. */
export function parseSetting(id: Pick<SettingId, 'scope' | 'key'>, text: string): number {
  const definition = definitionOf(id)
  const value = NOTATIONS[definition.kind].parse(text.trim())
  if (value !== undefined && isWithin(definition, value)) return value
  throw outOfBounds(id.key, definition, shown(text))
}

/** The exact value with its unit. The key of a newer version has no unit. */
export function settingText(key: string, value: number): string {
  return NOTATIONS[SETTINGS.get(key)?.kind ?? 'count'].print(value)
}

/** A duration without rounding, as flags and settings accept it. */
export function exactDurationText(ms: number): string {
  return exactText(ms, DURATION_UNITS, 'ms')
}

/** For example `retention.hours`, or `quota.connections of user ann`. It also identifies the setting. */
export function settingName({ scope, name, key }: Readonly<Record<keyof SettingId, string>>): string {
  return scope === 'group' ? key : `${key} of ${scope} ${name}`
}

/** The changes as `dledger.v1.Settings` takes them. */
export function updatesOf(changes: readonly SettingChange[]): (SettingId & { readonly value?: number })[] {
  return changes.map(({ value, ...id }) => ({ ...id, ...(value !== undefined && { value }) }))
}

/** Whether the preview of a change shows a loss, which an operator must confirm. */
export function deletesData(
  preview: Readonly<Record<'deletedBytes' | 'deletedMessages' | 'rolledBackTransactions', number>>,
): boolean {
  return preview.deletedBytes > 0 || preview.deletedMessages > 0 || preview.rolledBackTransactions > 0
}

function isWithin({ min, max }: SettingDefinition, value: number): boolean {
  return Number.isInteger(value) && value >= min && value <= max
}

function outOfBounds(key: string, { kind, min, max }: SettingDefinition, given: string): BrokerError {
  const { noun, print } = NOTATIONS[kind]
  const range =
    max === Number.MAX_SAFE_INTEGER ? ` of at least ${print(min)}` : ` from ${print(min)} to ${print(max)}`
  return new BrokerError('BAD_REQUEST', `${key} is ${noun}${kind === 'flag' ? '' : range}, not ${given}`)
}

/** In the largest unit that divides the value. */
function exactText(value: number, units: Units, smallest: string): string {
  const [factor, unit] = units.find(([one]) => value > 0 && value % one === 0) ?? [1, smallest]
  return `${value / factor}${unit}`
}

function shown(text: string): string {
  return JSON.stringify(text.length <= SHOWN_LENGTH_MAX ? text : `${text.slice(0, SHOWN_LENGTH_MAX)}...`)
}
