/** Lists the keys of a configuration schema, and reads and writes values by their paths. */
import { z } from 'zod'
import { TextError } from './config-text.ts'

/** One key that holds a value, as opposed to a section of keys. */
export interface ConfigKey {
  readonly path: readonly string[]
  /** For example `retention.hours`. */
  readonly name: string
  /** The environment variable that overrides the key, for example `DLEDGER_RETENTION_HOURS`. */
  readonly variable: string
  readonly type: string
  readonly description: string
  /** The lowest and the highest value of a number. */
  readonly range?: readonly [number, number] | undefined
  /** Describes a default that is not a constant. */
  readonly defaultText?: string | undefined
  /** Whether SIGHUP applies a change. */
  readonly reloadable: boolean
  readonly schema: z.ZodType
}

/** The prefix of all environment variables. */
export const VARIABLE_PREFIX = 'DLEDGER_'

/** What `.meta()` and `.describe()` must say about every key. */
const metadataSchema = z.object({
  type: z.string(),
  description: z.string(),
  range: z.tuple([z.number(), z.number()]).optional(),
  defaultText: z.string().optional(),
  reloadable: z.boolean().default(false),
})

/** The keys in the order of the schema. */
export function configKeys(schema: z.ZodType): readonly ConfigKey[] {
  const keys = KEYS.get(schema) ?? keysBelow(schema, [])
  KEYS.set(schema, keys)
  return keys
}

/** Caches the keys of each schema, because listing them takes longer than parsing a file. */
const KEYS = new WeakMap<z.ZodType, readonly ConfigKey[]>()

function keysBelow(schema: z.ZodType, path: readonly string[]): ConfigKey[] {
  const layers = layersOf(schema)
  const [innermost] = layers
  if (innermost instanceof z.ZodObject) {
    return Object.entries<z.ZodType>(innermost.shape).flatMap(([key, one]) => keysBelow(one, [...path, key]))
  }
  const metadata = metadataSchema.parse(Object.assign({}, ...layers.map((layer) => layer.meta())))
  const variable = VARIABLE_PREFIX + path.join('_').replace(/[A-Z]/g, '_$&').toUpperCase()
  return [{ ...metadata, path, name: path.join('.'), variable, schema }]
}

/** The value at a path, or `undefined`. */
export function valueAt(input: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>(
    (value, step) => (typeof value === 'object' && value !== null ? Reflect.get(value, step) : undefined),
    input,
  )
}

/** A copy of `input` with `value` at the path. A malformed section stays as it is, so that validation reports it. */
export function withValueAt(input: unknown, [step, ...rest]: readonly string[], value: unknown): unknown {
  if (step === undefined) return value
  const section = input ?? {}
  if (typeof section !== 'object' || Array.isArray(section)) return input
  return { ...section, [step]: withValueAt(valueAt(section, [step]), rest, value) }
}

export function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Turns keys as the manual names them, such as `retention.hours`, into sections. Throws `TextError` if a key is set twice. */
export function withNestedKeys(input: unknown, path: readonly string[] = []): unknown {
  if (!isMapping(input)) return input
  return Object.entries(input).reduce<unknown>((result, [key, value]) => {
    // The keys of `raft.priorities` are addresses, which have a port.
    const steps = /^[a-z]\w*(?:\.\w+)+$/.test(key) ? key.split('.') : [key]
    const inner = withNestedKeys(value, [...path, key])
    return united(
      result,
      steps.reduceRight<unknown>((below, step) => ({ [step]: below }), inner),
      path,
    )
  }, {})
}

function united(first: unknown, second: unknown, path: readonly string[]): unknown {
  if (!isMapping(first) || !isMapping(second)) throw new TextError(`key "${path.join('.')}" is set twice`)
  const entries = Object.entries(second).map(([key, value]): [string, unknown] => [
    key,
    Object.hasOwn(first, key) ? united(first[key], value, [...path, key]) : value,
  ])
  return { ...first, ...Object.fromEntries(entries) }
}

/** Omits the keys of a mapping that are `null`, as programs write an unset value. */
export function withoutNulls(input: unknown): unknown {
  return isMapping(input)
    ? Object.fromEntries(Object.entries(input).filter(([, value]) => value !== null))
    : input
}

/** A schema and those that it wraps with `optional` or a default, the innermost first. */
function layersOf(schema: z.ZodType): z.ZodType[] {
  const inner: unknown = Reflect.get(schema.def, 'innerType')
  return inner instanceof z.ZodType ? [...layersOf(inner), schema] : [schema]
}
