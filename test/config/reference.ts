/** Renders the tables of docs/reference/configuration.md from the schemas. `npm run generate` writes them. */
import { BROKER_CONF_DIRECT_KEYS } from '../../src/config/broker-conf.ts'
import { BROKER_CONF_MEMBER_KEYS } from '../../src/config/broker-conf-members.ts'
import { type ConfigKey, configKeys } from '../../src/config/config-keys.ts'
import { brokerSchema, namesrvSchema } from '../../src/config/config-schema.ts'
import { table, withGenerated } from '../support/source/generated-tables.ts'
import { SETTINGS } from '../../src/base/attributes/settings.ts'

export const REFERENCE_PATH = 'docs/reference/configuration.md'

/** The units of each type, the largest first. */
const UNITS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  size: { TiB: 2 ** 40, GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 },
  'duration (ms)': { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000, ms: 1 },
  'duration (hours)': { h: 1 },
}

/** The page with current tables between its `generated` markers. Throws when a marker is missing. */
export function withCurrentTables(page: string): string {
  const memberKeys = configKeys(brokerSchema)
  return withGenerated(page, {
    member: keyTable(memberKeys),
    'name server': namesrvKeys(memberKeys),
    'broker.conf': brokerConfTable(),
  })
}

function keyTable(keys: readonly ConfigKey[]): string {
  return table(
    ['Key', 'Type', 'Default', 'Meaning'],
    keys.map((key) => [nameText(key), typeText(key), defaultText(key), key.description]),
  )
}

/** Keys that mean the same for a member are only named. */
function namesrvKeys(memberKeys: readonly ConfigKey[]): string {
  const isShared = ({ name, description }: ConfigKey): boolean =>
    memberKeys.some((key) => key.name === name && key.description === description)
  const keys = configKeys(namesrvSchema)
  const shared = keys.filter(isShared).map(nameText).join(', ')
  return `${keyTable(keys.filter((key) => !isShared(key)))}\n\nThese keys mean the same as for a member: ${shared}.`
}

function nameText({ name, reloadable }: ConfigKey): string {
  return `\`${name}\`${reloadable ? ' ●' : ''}${SETTINGS.has(name) ? ' ◆' : ''}`
}

function brokerConfTable(): string {
  const direct = BROKER_CONF_DIRECT_KEYS.map(({ property, key, fallback }): [string, string] => [
    property,
    `Sets \`${key}\`.${fallback === undefined ? '' : ` Default: \`${fallback}\`.`}`,
  ])
  return table(
    ['Property', 'Effect'],
    [...BROKER_CONF_MEMBER_KEYS, ...direct].map(([property, effect]) => [`\`${property}\``, effect]),
  )
}

function typeText({ type, range }: ConfigKey): string {
  if (range === undefined) return type
  const [min, max] = range
  if (max < Number.MAX_SAFE_INTEGER) return `${type}, ${quantity(min, type)} to ${quantity(max, type)}`
  return min === 0 ? type : `${type}, at least ${quantity(min, type)}`
}

function defaultText(key: ConfigKey): string {
  if (key.defaultText !== undefined) return key.defaultText
  const { success, data } = key.schema.safeParse(undefined)
  if (!success) return 'required'
  if (typeof data === 'number') return `\`${quantity(data, key.type)}\``
  return typeof data === 'string' || typeof data === 'boolean' ? `\`${data}\`` : 'none'
}

function quantity(value: number, type: string): string {
  const unit = Object.entries(UNITS[type] ?? {}).find(([, factor]) => value > 0 && value % factor === 0)
  return unit === undefined ? String(value) : `${value / unit[1]}${unit[0]}`
}
