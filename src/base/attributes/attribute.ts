/**
 * How a setting of a topic or a consumer group is described, and the operations on a table of such descriptions. A table's
 * keys are the field names in `dledger.v1`. Rule: defaults never change, and bounds only with a format level, because `apply`
 * depends on them.
 */

export type Translation = Readonly<Record<'en' | 'zh', string>>

interface Description {
  /** The name in error messages, if it is not the key. */
  readonly name?: string
  /** Replaces the standard error message for an invalid value. */
  readonly refusal?: string
  /** Only topics of type LITE have it. */
  readonly isLiteOnly?: boolean
  /** Its number in commands and rows (`tagged-attributes.ts`). Rule: unique in its table, and never reused. */
  readonly tag?: number
  /** The format level that a value other than the default needs, if it is above that of tags. */
  readonly level?: number
  /** Without a flag, neither the CLI nor the console offers it. */
  readonly flag?: string
  /** The flag's help for each call that sets it, as a topic's forms in the console offer it. The CLI's `create` has both kinds. */
  readonly help: { readonly create?: string; readonly update?: string }
  /** What `describe` prints for a value other than the default. */
  readonly sentence?: (value: string) => string
  /** The console's text. */
  readonly label: Translation
  readonly hint?: Translation
}

interface Count {
  readonly kind: 'count'
  readonly default: number
  readonly min: number
  readonly max: number
  readonly suffix?: string
  /** What the console shows for 0, if 0 is not meant as a number. */
  readonly zeroLabel?: Translation
}

/** In milliseconds. */
interface Duration {
  readonly kind: 'duration'
  readonly default: 0
  readonly max: number
  readonly step?: number
  readonly examples: string
  /** What stands for 0 on the command line and in the console. */
  readonly zero: { readonly word: string; readonly label: Translation }
}

interface Choice {
  readonly kind: 'choice'
  readonly default: number
  readonly choices: Readonly<Record<string, number>>
  readonly choiceLabels?: Readonly<Record<string, Translation>>
}

export type Attribute = Description &
  (Count | Duration | Choice | { readonly kind: 'boolean'; readonly default: false })
export type Attributes = Readonly<Record<string, Attribute>>
export type Value = number | boolean

/** A value for each attribute of a table. */
export type Settings<T extends Attributes> = {
  readonly [Key in keyof T]: T[Key]['kind'] extends 'boolean' ? boolean : number
}
/** Some values. Absent and `null` ones are not set. */
export type Given<T extends Attributes> = { readonly [Key in keyof T]?: Value | null | undefined }

export function entriesOf<T extends Attributes>(table: T): [keyof T & string, Attribute][] {
  return Object.entries(table)
}

/** The values that `valueOf` returns, in the order of the table and without `undefined` ones. */
export function collect<T extends Attributes>(
  table: T,
  valueOf: (attribute: Attribute, key: keyof T & string) => Value | undefined,
): Partial<Settings<T>> {
  const entries = entriesOf(table).map(([key, attribute]) => [key, valueOf(attribute, key)] as const)
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as Partial<Settings<T>>
}

export function withDefaults<T extends Attributes>(table: T, given?: Given<T>): Settings<T> {
  return collect(table, (attribute, key) => given?.[key] ?? attribute.default) as Settings<T>
}

/** As `withDefaults`, for a protobuf message: 0 also means "not set", unless it is a valid value. */
export function settingsIn<T extends Attributes>(table: T, message: Given<T> | null): Settings<T> {
  const set = collect(table, (attribute, key) =>
    message?.[key] === 0 && !isValid(attribute, 0) ? undefined : (message?.[key] ?? undefined),
  )
  return withDefaults(table, set)
}

/** The values of `to` that differ from those of `from`. Either has the defaults for what it does not set. */
export function changes<T extends Attributes>(table: T, from: Given<T>, to: Given<T>): Partial<Settings<T>> {
  const [before, after] = [withDefaults(table, from), withDefaults(table, to)]
  return collect(table, (_, key) => (before[key] === after[key] ? undefined : after[key]))
}

/** The given values of the attributes that have a tag. */
export function taggedIn<T extends Attributes>(table: T, given: Given<T>): Partial<Settings<T>> {
  return collect(table, ({ tag }, key) => (tag === undefined ? undefined : (given[key] ?? undefined)))
}

/** The given values, other than defaults, that a broker group at `level` cannot store. */
export function aboveLevel<T extends Attributes>(
  table: T,
  level: number,
  given: Given<T>,
): Partial<Settings<T>> {
  const changed = changes(table, {}, given)
  return collect(table, (attribute, key) => ((attribute.level ?? 0) > level ? changed[key] : undefined))
}

/** The defaults of the attributes that need more than `level`. They replace the values of a copy for such a broker group. */
export function defaultsAboveLevel<T extends Attributes>(table: T, level: number): Partial<Settings<T>> {
  return collect(table, (attribute) => ((attribute.level ?? 0) > level ? attribute.default : undefined))
}

export function isSame<T extends Attributes>(table: T, one: Given<T>, other: Given<T>): boolean {
  return Object.keys(changes(table, one, other)).length === 0
}

/** Why the first invalid value is invalid; `undefined` if all are valid. */
export function faultOf<T extends Attributes>(table: T, given: Given<T>, isLite = false): string | undefined {
  for (const [key, attribute] of entriesOf(table)) {
    const value = given[key] ?? attribute.default
    if (value === attribute.default) continue
    const { name = key, refusal } = attribute
    if (attribute.isLiteOnly === true && !isLite) return `${name} is for topics of type LITE`
    if (isValid(attribute, Number(value))) continue
    if (attribute.kind !== 'count') return refusal ?? `there is no ${name} ${value}`
    return refusal ?? `${name} is ${attribute.min} to ${attribute.max}, not ${value}`
  }
  return undefined
}

/** `undefined` for a value of a newer version. */
export function choiceName({ choices }: Pick<Choice, 'choices'>, value: Value): string | undefined {
  return Object.keys(choices).find((name) => choices[name] === value)
}

function isValid(attribute: Attribute, value: number): boolean {
  if (attribute.kind === 'count') return value >= attribute.min && value <= attribute.max
  if (attribute.kind === 'duration') return value <= attribute.max && value % (attribute.step ?? 1) === 0
  return attribute.kind === 'boolean' || choiceName(attribute, value) !== undefined
}
