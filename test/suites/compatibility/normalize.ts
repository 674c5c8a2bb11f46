/** Turns an observed value into JSON that is equal in every run. A volatile value is replaced by its type. Pure. */
import { createHash } from 'node:crypto'
import type { Json } from './compare.ts'

/** Longer texts and bytes are replaced by their length and hash. */
const LENGTH_MAX = 200

/** The paths of sentences for people, and of values that depend on time, the host or the version. */
const VOLATILE_PATHS = [
  / > (error > message|reason|warnings)$/,
  / > (receipt|receiptHandle|secretKey|token|bornHost|storeHost|__BORNHOST)$/,
  / > (born|store)Timestamp > (seconds|nanos)$/,
  /^cli: .* > (ms|client|\w+PerSecond|storedBytes|logBytesRead|inUse)$/,
  /^cli: member list .* > (term|lastIndex)$/,
  // Nearly every value of these commands varies, so only the fields and their types are compared.
  /^cli: (status|snapshot) .* > json > (?!.* (groups|members)$)/,
  // A send that only one build accepts shifts all later offsets.
  /^http: .* > offset$/,
]

/** A member has no digest at first, so even the type of this value varies. */
const UNTYPED_PATH = /^cli: status .* > digest$/

const VOLATILE_TEXTS: readonly (readonly [RegExp, string])[] = [
  [/\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z/g, '<time>'],
  [/\b(1[7-9]|2\d)\d{11}\b/g, '<time in ms>'],
  [/\b[0-9A-F]{32,}\b/g, '<id>'],
  [/\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g, '<uuid>'],
  // Configuration files keep their ports, because their members are on other loopback addresses.
  [/\b127\.0\.0\.1:\d+/g, '<address>'],
]

/**
 * `path` starts with the name of the observation, and `directory` is the temporary directory of the run. `undefined`
 * becomes `null`, so that a value in its place is no addition.
 */
export function normalize(value: unknown, path: string, directory: string): Json {
  if (UNTYPED_PATH.test(path)) return '<any>'
  if (value === undefined || value === null) return null
  if (value instanceof Date) return isRecentMs(value.getTime()) ? '<Date>' : `<Date ${value.getTime()}>`
  if (value instanceof Uint8Array) return `<bytes ${shorten(Buffer.from(value).toString('hex'))}>`
  const below = (field: string | number, item: unknown): Json =>
    normalize(item, `${path} > ${field}`, directory)
  const isVolatile = VOLATILE_PATHS.some((pattern) => pattern.test(path))
  if (Array.isArray(value)) return isVolatile ? '<array>' : value.map((item, index) => below(index, item))
  if (typeof value === 'object')
    return Object.fromEntries(Object.entries(value).map(([field, item]) => [field, below(field, item)]))
  if (isVolatile) return `<${typeof value}>`
  if (typeof value === 'string') return normalizeText(value.replaceAll(directory, '<directory>'))
  if (typeof value === 'number') return isRecentMs(value) ? '<number: time in ms>' : value
  return typeof value === 'boolean' ? value : `<${typeof value}>`
}

/** The years 2023 to 2065. Programs use earlier times where the exact value matters. */
function isRecentMs(value: number): boolean {
  return value >= 1.7e12 && value < 3e12
}

function normalizeText(text: string): string {
  return shorten(VOLATILE_TEXTS.reduce((rest, [pattern, name]) => rest.replace(pattern, name), text))
}

function shorten(text: string): string {
  if (text.length <= LENGTH_MAX) return text
  return `${text.length} characters with the hash ${createHash('sha256').update(text).digest('hex').slice(0, 16)}`
}
