/** Shows and edits the attributes of topics and consumer groups. */
import type { JSX } from 'preact'
import {
  type Attribute,
  type Attributes,
  choiceName,
  collect,
  entriesOf,
  type Settings,
  settingsIn,
  type Translation,
  type Value,
} from '../../../../base/attributes/attribute.ts'
import {
  Checkbox,
  common,
  formatDuration,
  formatNumber,
  language,
  SelectField,
  TextField,
} from '../../kit/index.ts'
import { durationIn, durationText, wholeIn } from './input.ts'
import { useForm } from './parts.tsx'

export function labelOf({ label }: { readonly label: Translation }): string {
  return label[language.value]
}

export function valueText(attribute: Attribute, value: Value): string {
  if (attribute.kind === 'boolean') return value ? common.yes : common.no
  if (attribute.kind === 'count' && value === 0 && attribute.zeroLabel !== undefined)
    return attribute.zeroLabel[language.value]
  if (attribute.kind === 'count') return formatNumber(Number(value)) + (attribute.suffix ?? '')
  if (attribute.kind === 'duration') return value ? formatDuration(Number(value)) : labelOf(attribute.zero)
  const name = choiceName(attribute, value) ?? String(value)
  return attribute.choiceLabels?.[name]?.[language.value] ?? name
}

/** The label and the value of each attribute, for `Facts`. */
export function attributeFacts<T extends Attributes>(
  table: T,
  summary: Partial<Settings<T>>,
  isLite = false,
): (readonly [string, string])[] {
  const settings = settingsIn(table, summary)
  return entriesOf(table)
    .filter(([, attribute]) => attribute.flag !== undefined && (isLite || !attribute.isLiteOnly))
    .map(([key, attribute]) => [labelOf(attribute), valueText(attribute, settings[key])])
}

export interface AttributeForm<T extends Attributes, Key = keyof T & string> {
  /** The attributes that the user has changed. */
  readonly edited: readonly Key[]
  /** Parses the fields. Throws an `ApiError` that names an invalid one. */
  readonly values: (keys?: readonly Key[]) => Partial<Settings<T>>
  readonly field: (key: Key, overrides?: { min?: number; hint?: string; disabled?: boolean }) => JSX.Element
}

/** The state of a form that starts with the values of `summary`, or with the defaults. */
export function useAttributes<T extends Attributes>(
  table: T,
  summary?: Partial<Settings<T>>,
): AttributeForm<T> {
  const settings = settingsIn(table, summary ?? null)
  const texts = entriesOf(table).map(([key, { kind }]): [string, string] => [
    key,
    kind === 'duration' ? durationText(Number(settings[key])) : String(settings[key]),
  ])
  const [before] = useForm(Object.fromEntries(texts))
  const [form, bind] = useForm(before)
  return {
    edited: Object.keys(table).filter((key) => form[key] !== before[key]),
    values: (keys = Object.keys(table)) =>
      collect(table, (attribute, key) => (keys.includes(key) ? parse(attribute, form[key]) : undefined)),
    field: (key, overrides) => {
      const attribute = table[key] as Attribute
      const hint = attribute.hint?.[language.value]
      const props = { key, label: labelOf(attribute), hint, ...bind<string>(key), ...overrides }
      if (attribute.kind === 'duration') return <TextField {...props} />
      if (attribute.kind === 'count')
        return <TextField type="number" required min={attribute.min} max={attribute.max} {...props} />
      if (attribute.kind === 'boolean')
        return (
          <Checkbox {...props} value={props.value === 'true'} onChange={(on) => props.onChange(`${on}`)} />
        )
      const option = (value: number) => ({ value: `${value}`, label: valueText(attribute, value) })
      return <SelectField {...props} options={Object.values(attribute.choices).map(option)} />
    },
  }
}

function parse(attribute: Attribute, text = ''): Value {
  if (attribute.kind === 'boolean') return text === 'true'
  return (attribute.kind === 'duration' ? durationIn : wholeIn)(labelOf(attribute), text)
}
