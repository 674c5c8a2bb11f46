/** Turns what the schema found into sentences: which key, what was expected, what is there. */
import type { z } from 'zod'
import { nearest } from '../base/text/suggest.ts'
import { valueAt } from './config-keys.ts'
import { SECRET_TEXT } from './value-types.ts'

/** Names that other products use for our keys. */
const SYNONYMS = new Map([
  ['ssl', 'tls'],
  ['namesrvAddr', 'nameServers'],
  ['dataDir', 'data'],
  ['peers', 'members'],
])

/** One or more sentences for one fault. `input` is what the file holds, `schema` names the known keys. */
export function configErrorText(issue: z.core.$ZodIssue, input: unknown, schema: z.ZodType): string[] {
  if (issue.code === 'unrecognized_keys') {
    return issue.keys.map((key) => unknownKey(issue.path, key, knownKeys(schema, issue.path)))
  }
  // An item of a list that was written as text exists only in the converted value.
  const isItem = typeof issue.path.at(-1) === 'number'
  const found = isItem ? issue.input : (valueAt(input, issue.path) ?? convertedValue(issue))
  const where = issue.path.length === 0 ? 'the file' : `key "${keyText(issue.path)}"`
  const there =
    found === undefined ? 'is missing' : `is ${mayBeSecret(issue.path, found) ? kindOf(found) : shown(found)}`
  return [`${where} ${there}, expected ${issue.message}`]
}

/** The value that the schema saw. A rule across keys sees the whole section, with its defaults. */
function convertedValue({ code, input, path }: z.core.$ZodIssue): unknown {
  if (code !== 'custom' || typeof input !== 'object') return input
  return valueAt(input, path) ?? valueAt(input, path.slice(-1))
}

/** A secret ends up where the path of its file belongs, or is the whole file if the wrong one is given. */
function mayBeSecret(path: readonly PropertyKey[], value: unknown): boolean {
  if (path.length === 0 && typeof value === 'string') return true
  if ((path[0] === 'auth' || path[0] === 'tls') && path[1] !== 'mode') return true
  return SECRET_TEXT.test(JSON.stringify(value))
}

function kindOf(value: unknown): string {
  if (value === null || value === '' || typeof value === 'boolean') return shown(value)
  const kind = Array.isArray(value) ? 'a list' : typeof value === 'object' ? 'a mapping' : `a ${typeof value}`
  return `${kind} (not shown, because it may be a secret)`
}

function unknownKey(path: readonly PropertyKey[], written: string, known: readonly string[]): string {
  // Without a space after the colon, YAML reads the value as a part of the key.
  const key = written.replace(/([:=]).+/s, '$1...')
  if (/^(?:accessKey|secretKey|password)/.test(key))
    return `key "${keyText([...path, key])}" is unknown; credentials belong in the file that "auth.firstUserFile" names`
  const meant = known.find((one) => one === SYNONYMS.get(key)) ?? nearest(key, known)
  const hint =
    meant === undefined ? `known here: ${known.join(', ')}` : `did you mean "${keyText([...path, meant])}"?`
  return `key "${keyText([...path, key])}" is unknown, ${hint}`
}

function keyText(path: readonly PropertyKey[]): string {
  return path.reduce<string>(
    (text, step) => (typeof step === 'number' ? `${text}[${step}]` : `${text}${text && '.'}${String(step)}`),
    '',
  )
}

function shown(value: unknown): string {
  const text = JSON.stringify(value)
  return text.length <= 60 ? text : `${text.slice(0, 57)}...`
}

/** Walks the schema down the path and lists the keys of the object there. */
function knownKeys(schema: z.ZodType, path: readonly PropertyKey[]): string[] {
  let here = unwrapped(schema)
  for (const step of path) {
    const next = typeof step === 'number' ? here.element : here.shape?.[String(step)]
    if (next === undefined) return []
    here = unwrapped(next)
  }
  return Object.keys(here.shape ?? {})
}

interface Def {
  readonly shape?: Readonly<Record<string, z.ZodType>>
  readonly element?: z.ZodType
  readonly innerType?: z.ZodType
  readonly out?: z.ZodType
}

function unwrapped(schema: z.ZodType): Def {
  const def = schema.def as Def
  const inner = def.innerType ?? def.out
  return inner === undefined ? def : unwrapped(inner)
}
