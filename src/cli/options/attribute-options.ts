/** The attributes of topics and consumer groups on the command line: their flags, and what `describe` prints. */
import { type Command, Option } from 'commander'
import {
  type Attribute,
  type Attributes,
  choiceName,
  collect,
  entriesOf,
  type Given,
  type Settings,
  settingsIn,
  type Value,
} from '../../base/attributes/attribute.ts'
import { durationText } from '../../ops/format.ts'
import { durationMs } from './duration-option.ts'
import { whole } from './whole-option.ts'

/** Adds the flags of the attributes that a `create` or `update` command sets. `create` has all flags of `update`. */
export function withAttributes(command: Command, verb: 'create' | 'update', table: Attributes): Command {
  for (const attribute of Object.values(table)) {
    const { flag, kind, help } = attribute
    const text = help[verb] ?? help.update
    if (flag === undefined || text === undefined) continue
    command.addOption(optionOf(new Option(flag, text), attribute, verb === 'create' && 'create' in help))
    if (kind === 'boolean' && 'update' in help)
      command.addOption(new Option(flag.replace('--', '--no-'), `undo ${flag}`).hideHelp(verb === 'create'))
  }
  return command
}

/** The attributes that a command's parsed options set. */
export function attributesIn<T extends Attributes>(table: T, options: object): Partial<Settings<T>> {
  const values = new Map<string, Value | string>(Object.entries(options))
  return collect(table, (attribute) => {
    if (attribute.flag === undefined) return undefined
    const value = values.get(new Option(attribute.flag).attributeName())
    if (typeof value !== 'string') return value
    return attribute.kind === 'choice' ? attribute.choices[value] : undefined
  })
}

/** The flags that set these values, as they are typed. */
export function attributeFlags<T extends Attributes>(table: T, given: Given<T>): string {
  return entriesOf(table)
    .flatMap(([key, attribute]) => {
      const [flag] = attribute.flag?.split(' ') ?? []
      const value = given[key] ?? undefined
      if (flag === undefined || value === undefined) return []
      if (attribute.kind === 'boolean') return value === true ? flag : flag.replace('--', '--no-')
      return `${flag} ${attribute.kind === 'duration' ? exactDuration(Number(value), attribute.zero.word) : valueText(attribute, value)}`
    })
    .join(' ')
}

/** `durationText` rounds, so a command cannot repeat it. */
function exactDuration(ms: number, zero: string): string {
  const units = [
    ['d', 86_400_000],
    ['h', 3_600_000],
    ['m', 60_000],
    ['s', 1_000],
  ] as const
  const [unit, unitMs] = units.find(([, one]) => ms % one === 0) ?? ['ms', 1]
  return ms === 0 ? zero : `${ms / unitMs}${unit}`
}

/** The sentences about the attributes that are not at their defaults. */
export function attributeSentences<T extends Attributes>(
  table: T,
  summary: Partial<Settings<T>> | null,
): string[] {
  const settings = settingsIn(table, summary)
  return entriesOf(table).flatMap(([key, attribute]) =>
    settings[key] === attribute.default
      ? []
      : (attribute.sentence?.(valueText(attribute, settings[key])) ?? []),
  )
}

function valueText(attribute: Attribute, value: Value): string {
  if (attribute.kind === 'duration') return durationText(Number(value))
  return (attribute.kind === 'choice' ? choiceName(attribute, value) : undefined) ?? String(value)
}

function optionOf(option: Option, attribute: Attribute, hasDefault: boolean): Option {
  if (attribute.kind === 'count') return option.argParser(whole(attribute.min, attribute.max))
  if (attribute.kind === 'duration') {
    const { word } = attribute.zero
    const advice = `give ${attribute.examples}, or ${word}.`
    return option.argParser((text) => (text.toLowerCase() === word ? 0 : durationMs(text, advice)))
  }
  if (attribute.kind === 'boolean') return hasDefault ? option.default(attribute.default) : option
  option.choices(Object.keys(attribute.choices))
  return hasDefault ? option.default(choiceName(attribute, attribute.default)) : option
}
