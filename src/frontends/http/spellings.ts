/**
 * Converts the fields of a query or a JSON body, as people and serializers write them, to the forms of `schemas.ts`.
 * Numbers arrive as text. Lists and maps fail at their first fault, because a schema would collect thousands.
 */
import { BATCH_MESSAGES_MAX } from '../../base/limits.ts'
import { parseCount, parseDurationMs, parseList } from '../../base/text/human-input.ts'
import { SECOND_MS } from '../../base/units.ts'
import { badRequest } from './errors.ts'

/** Returns `undefined` for a field that is not set, and passes on a value that it cannot convert. */
type Convert = (value: unknown, path: string) => unknown

/** Longer text is no field name, number or time. */
const WORD_LENGTH_MAX = 100
const DECIMAL = /^[+-]?(?:\d+(?:\.\d+)?|\.\d+)(?:e[+-]?\d+)?$/i
/** A query turns the `+` of an offset into a space. Java appends the name of the zone in brackets. */
const TIME =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:\d\d(?:[.,]\d+)?)? ?(?:Z|UTC|GMT|([-+ ])(\d\d)(?::?(\d\d))?)(?:\[[\w/+-]+\])?$/i

const text: Convert = (value) => (value === '' ? undefined : value)
const count = fromWord((word) => (DECIMAL.test(word) ? Number(word) : parseCount(word)))
const seconds = fromWord((word) => {
  if (DECIMAL.test(word)) return Number(word)
  const ms = parseDurationMs(word, SECOND_MS)
  return ms === undefined ? undefined : ms / SECOND_MS
})
const time = fromWord(isoTimeOf)
const keys: Convert = (value, path) => textsOf(value, path).filter((key) => key !== '')

/** The known fields and their converters, keyed by `folded(name)`. */
const FIELDS = new Map(
  Object.entries<Convert>({
    messages: messagesOf,
    body: text,
    bodyBase64: text,
    tag: text,
    sql: text,
    messageGroup: text,
    idempotencyKey: text,
    key: keys,
    keys,
    header: (value, path) => textsOf(value, path).flatMap((names) => parseList(names.toLowerCase())),
    properties: propertiesOf,
    deliverAt: (value, path) => time(text(value, path), path),
    delay: seconds,
    wait: seconds,
    invisible: seconds,
    priority: count,
    max: count,
    receipts: (value, path) => {
      const receipts = textsOf(value, path)
      if (receipts.includes('')) throw badRequest(`${path}: a receipt cannot be empty`)
      return receipts
    },
  }).map(([name, convert]) => [folded(name), { name, convert }]),
)

/** `path` names the object in errors. Throws `HttpError`. */
export function canonicalFields(given: Iterable<[string, unknown]>, path: string): Record<string, unknown> {
  const fields: Record<string, unknown> = {}
  for (const [spelling, value] of given) {
    const field = FIELDS.get(spelling) ?? FIELDS.get(folded(spelling.slice(0, WORD_LENGTH_MAX)))
    if (field === undefined)
      throw badRequest(`${path}: ${JSON.stringify(spelling.slice(0, WORD_LENGTH_MAX))} is not a known field`)
    const { name, convert } = field
    if (name in fields) throw badRequest(`${path}: ${name} is given twice`)
    fields[name] = convert(value ?? undefined, `${path}.${name}`)
  }
  return fields
}

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Normalizes a field name, because Go and .NET write `MessageGroup`, and Python and Ruby `message_group`. */
function folded(name: string): string {
  return name.toLowerCase().replaceAll(/[_-]/g, '')
}

function fromWord(parse: (word: string) => unknown): Convert {
  return (value) =>
    typeof value === 'string' && value.length <= WORD_LENGTH_MAX ? (parse(value.trim()) ?? value) : value
}

/** Go writes an empty list as `null`, and PowerShell writes a list of one item as that item. */
function listOf(value: unknown): readonly unknown[] {
  if (value === undefined) return []
  return Array.isArray(value) ? value : [value]
}

function textsOf(value: unknown, path: string): string[] {
  return listOf(value).map((item, at) => {
    if (typeof item !== 'string') throw badRequest(`${path}.${at}: expected a string`)
    return item
  })
}

function messagesOf(value: unknown, path: string): unknown[] {
  const messages = listOf(value)
  if (messages.length > BATCH_MESSAGES_MAX)
    throw badRequest(`${path}: a batch has at most ${BATCH_MESSAGES_MAX} messages`)
  return messages.map((message, at) => {
    if (!isRecord(message)) throw badRequest(`${path}.${at}: expected an object`)
    return canonicalFields(Object.entries(message), `${path}.${at}`)
  })
}

function propertiesOf(value: unknown, path: string): unknown {
  // PHP writes an empty map as a list.
  if (!isRecord(value)) return listOf(value).length === 0 ? undefined : value
  const properties: Record<string, string> = {}
  for (const [name, item] of Object.entries(value)) {
    if (typeof item === 'string' || typeof item === 'boolean') properties[name] = String(item)
    else if (item !== null)
      throw badRequest(`${path}.${name.slice(0, WORD_LENGTH_MAX)}: expected a string, a number or a boolean`)
  }
  return properties
}

/** A time without a zone is ambiguous, and so is a number of another length: 20261101 may be a date. */
function isoTimeOf(word: string): string | undefined {
  if (/^\d{10}(?:\.\d+)?$/.test(word)) return new Date(Math.round(Number(word) * SECOND_MS)).toISOString()
  if (/^\d{13}$/.test(word)) return new Date(Number(word)).toISOString()
  const [, date, minute, second = ':00', sign, zoneHours = '00', zoneMinutes = '00'] = TIME.exec(word) ?? []
  return (
    date &&
    `${date}T${minute}${second.replace(',', '.')}${sign === '-' ? '-' : '+'}${zoneHours}:${zoneMinutes}`
  )
}
