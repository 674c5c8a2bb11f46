/** Form controls with their label, hint and error. Values are text: the form parses them when it is submitted. */
import { Search } from 'lucide-preact'
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useId, useRef, useState } from 'preact/hooks'
import { param, setParams } from '../core/router.ts'
import { visible } from '../core/text.ts'
import { common } from './strings.ts'

const SEARCH_DELAY_MS = 150
const SEARCH_LENGTH_MAX = 256

interface FieldProps<Value> {
  readonly label: string
  readonly value: Value
  readonly onChange: (value: Value) => void
  readonly hint?: ComponentChildren
  readonly error?: string | undefined
  readonly disabled?: boolean | undefined
  readonly required?: boolean | undefined
}

export interface Option<Value extends string> {
  readonly value: Value
  readonly label: string
}

/** One line of text, or several if `rows` is set. */
export function TextField(
  props: FieldProps<string> & {
    readonly type?: 'text' | 'password' | 'number' | 'datetime-local'
    readonly rows?: number
    readonly placeholder?: string | undefined
    readonly mono?: boolean
    readonly min?: number
    readonly max?: number
    readonly step?: number | 'any'
    readonly maxLength?: number
    readonly autoComplete?: string
    readonly autoFocus?: boolean
    /** Values that the browser offers while the user types. */
    readonly suggestions?: readonly string[] | undefined
  },
): JSX.Element {
  const id = useId()
  const shared = {
    ...controlAttributes(id, props),
    class: props.mono ? 'input mono' : 'input',
    value: props.value,
    placeholder: props.placeholder,
    maxLength: props.maxLength,
    autocomplete: props.autoComplete ?? 'off',
    autofocus: props.autoFocus,
    spellcheck: false,
    onInput: (event: { currentTarget: { value: string } }) => props.onChange(event.currentTarget.value),
  }
  // Preact's types tie each input type to its own attributes, which a variable type cannot satisfy.
  const input = { type: (props.type ?? 'text') as 'text', min: props.min, max: props.max, step: props.step }
  return (
    <Field id={id} {...props}>
      {props.rows === undefined ? (
        <input {...shared} {...input} list={props.suggestions && `${id}-list`} />
      ) : (
        <textarea {...shared} rows={props.rows} />
      )}
      {props.suggestions && (
        <datalist id={`${id}-list`}>
          {props.suggestions.map((value) => (
            <option key={value} value={value} />
          ))}
        </datalist>
      )}
    </Field>
  )
}

/** One of a list of options. */
export function SelectField<Value extends string>(
  props: FieldProps<Value> & { readonly options: readonly Option<Value>[]; readonly hidesLabel?: boolean },
): JSX.Element {
  const id = useId()
  return (
    <Field id={id} {...props}>
      <select
        {...controlAttributes(id, props)}
        class="input"
        value={props.value}
        onChange={(event) => props.onChange(event.currentTarget.value as Value)}
      >
        {props.options.map(({ value, label }) => (
          <option key={value} value={value}>
            {visible(label)}
          </option>
        ))}
      </select>
    </Field>
  )
}

/** Yes or no. */
export function Checkbox(props: FieldProps<boolean>): JSX.Element {
  const id = useId()
  return (
    <div class="checkbox">
      <input
        {...controlAttributes(id, props)}
        type="checkbox"
        checked={props.value}
        onChange={(event) => props.onChange(event.currentTarget.checked)}
      />
      <label for={id}>{props.label}</label>
      <Note id={id} {...props} />
    </div>
  )
}

/** One of a few options, all of them visible. */
export function Segmented<Value extends string>(
  props: Pick<FieldProps<Value>, 'label' | 'value' | 'onChange'> & {
    readonly options: readonly Option<Value>[]
  },
): JSX.Element {
  return (
    <div class="segmented" role="group" aria-label={props.label}>
      {props.options.map(({ value, label }) => (
        <button
          key={value}
          type="button"
          aria-pressed={value === props.value}
          onClick={() => props.onChange(value)}
        >
          {label}
        </button>
      ))}
    </div>
  )
}

/** Edits the URL parameter `q` of the table with the same prefix, and returns it to its first page. The key `/` focuses it. */
export function SearchBox(props: { readonly label?: string; readonly prefix?: string }): JSX.Element {
  const { label = common.search, prefix = '' } = props
  const inUrl = param(`${prefix}q`)
  const [typed, setTyped] = useState<string | undefined>(undefined)
  const timer = useRef<ReturnType<typeof setTimeout> | undefined>(undefined)
  useEffect(() => () => clearTimeout(timer.current), [])
  const change = (text: string): void => {
    const typedAt = location.hash.split('?')[0]
    setTyped(text)
    clearTimeout(timer.current)
    timer.current = setTimeout(() => {
      if (location.hash.split('?')[0] === typedAt)
        setParams({ [`${prefix}q`]: text, [`${prefix}page`]: undefined, [`${prefix}cursor`]: undefined })
      setTyped(undefined)
    }, SEARCH_DELAY_MS)
  }
  return (
    <div class="search-box">
      <Search size={15} aria-hidden="true" />
      <input
        class="input"
        type="search"
        aria-label={label}
        placeholder={label}
        maxLength={SEARCH_LENGTH_MAX}
        spellcheck={false}
        value={typed ?? inUrl}
        onInput={(event) => change(event.currentTarget.value)}
      />
      <kbd aria-hidden="true">/</kbd>
    </div>
  )
}

type Described = Pick<FieldProps<unknown>, 'label' | 'hint' | 'error' | 'disabled' | 'required'>

function Field(
  props: Described & {
    readonly id: string
    readonly hidesLabel?: boolean
    readonly children: ComponentChildren
  },
): JSX.Element {
  return (
    <div class="field">
      <label for={props.id} class={props.hidesLabel ? 'sr-only' : undefined}>
        {props.label}
      </label>
      {props.children}
      <Note {...props} />
    </div>
  )
}

function Note({ id, hint, error }: Described & { readonly id: string }): JSX.Element | null {
  if (error === undefined && hint === undefined) return null
  return (
    <p id={`${id}-note`} class={error === undefined ? 'field-note' : 'field-note text-bad'}>
      {error === undefined ? hint : visible(error)}
    </p>
  )
}

function controlAttributes(id: string, { hint, error, disabled, required }: Described) {
  const note = (error ?? hint) === undefined ? undefined : `${id}-note`
  return { id, disabled, required, 'aria-invalid': error !== undefined, 'aria-describedby': note }
}
