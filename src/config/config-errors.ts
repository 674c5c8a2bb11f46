/** Turns what the schema found into sentences: which key, what was expected, what is there. */
import type { z } from 'zod'
import { nearest } from '../base/suggest.ts'
import { valueAt } from './config-keys.ts'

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
  const there = found === undefined ? 'is missing' : `is ${shown(found)}`
  return [`${where} ${there}, expected ${issue.message}`]
}

/** The value that the schema saw. A rule across keys sees the whole section, with its defaults. */
function convertedValue({ code, input, path }: z.core.$ZodIssue): unknown {
  if (code !== 'custom' || typeof input !== 'object') return input
  return valueAt(input, path) ?? valueAt(input, path.slice(-1))
}

function unknownKey(path: readonly PropertyKey[], key: string, known: readonly string[]): string {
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
