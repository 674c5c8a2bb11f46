/** Decodes the path, the query and the JSON body of a request. Everything here throws `HttpError`. */
import { isUtf8 } from 'node:buffer'
import type { z } from 'zod'
import { messageOf } from '../../base/errors.ts'
import { REQUEST_FIELDS_MAX } from '../../base/limits.ts'
import { badRequest, HttpError } from './errors.ts'

const NUMERIC_PARAMETERS = new Set(['delay', 'priority', 'max', 'wait', 'invisible'])
const DECIMAL = /^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/i
const MAY_BE_ALTERED = /__proto__|\\u/
const LONE_SURROGATE = /\p{Surrogate}/u
const ISSUE_LENGTH_MAX = 300
const [QUOTE, BACKSLASH, COMMA, BRACKET, BRACE] = Buffer.from('"\\,[{')

export function percentDecoded(text: string): string {
  try {
    // Node reads the bytes of a target as Latin-1, and curl sends UTF-8 in a query without encoding it.
    return decodeURIComponent(
      text.replaceAll(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`),
    )
  } catch {
    throw badRequest(`${JSON.stringify(text)} is not percent-encoded UTF-8; write % as %25`)
  }
}

export function parseQuery<Value>(schema: z.ZodType<Value>, query: string): Value {
  const values = new Map<string, unknown>()
  const keys: string[] = []
  for (const pair of query.split('&')) {
    if (pair === '') continue
    const [name = '', ...parts] = pair.replaceAll('+', ' ').split('=').map(percentDecoded)
    const text = parts.join('=')
    if (name === 'key') keys.push(text)
    else if (values.has(name)) throw badRequest(`query: ${name} is given twice`)
    else values.set(name, NUMERIC_PARAMETERS.has(name) && DECIMAL.test(text) ? Number(text) : text)
  }
  if (keys.length > 0) values.set('key', keys)
  return parse(schema, Object.fromEntries(values), 'query')
}

/** Ignores the content type, because curl labels every body as a form. */
export function parseJson<Value>(schema: z.ZodType<Value>, body: Buffer): Value {
  if (!isUtf8(body)) throw badRequest('the body is not UTF-8; use bodyBase64 for a binary message')
  if (body.length > REQUEST_FIELDS_MAX && valueCount(body) > REQUEST_FIELDS_MAX) {
    throw new HttpError(413, 'PAYLOAD_TOO_LARGE', `a request has at most ${REQUEST_FIELDS_MAX} JSON values`)
  }
  let value: unknown
  try {
    const text = body.toString()
    value = JSON.parse(text, MAY_BE_ALTERED.test(text) ? refuseAltered : undefined)
  } catch (error) {
    if (error instanceof HttpError) throw error
    throw badRequest(`the body is not JSON: ${messageOf(error)}`)
  }
  return parse(schema, value, 'body')
}

export function parse<Value>(schema: z.ZodType<Value>, value: unknown, subject: string): Value {
  const result = schema.safeParse(value)
  if (result.success) return result.data
  const { path = [], message = '' } = result.error.issues[0] ?? {}
  throw badRequest(`${[subject, ...path].join('.')}: ${message}`.slice(0, ISSUE_LENGTH_MAX))
}

/** Validation would silently drop the name `__proto__`, and UTF-8 cannot encode half of a surrogate pair. */
function refuseAltered(name: string, value: unknown): unknown {
  if (name === '__proto__') throw badRequest('the name __proto__ is not allowed')
  if (LONE_SURROGATE.test(name) || (typeof value === 'string' && LONE_SURROGATE.test(value))) {
    throw badRequest('a string has an unpaired surrogate; use bodyBase64 for a binary message')
  }
  return value
}

/** Counts without allocating, because parsing millions of tiny values would block the member for seconds. */
function valueCount(json: Buffer): number {
  let count = 0
  let isInString = false
  for (let at = 0; at < json.length && count <= REQUEST_FIELDS_MAX; at++) {
    const byte = json[at]
    if (byte === QUOTE) isInString = !isInString
    else if (byte === BACKSLASH) at++
    else if (!isInString && (byte === COMMA || byte === BRACKET || byte === BRACE)) count++
  }
  return count
}
