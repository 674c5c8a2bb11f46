/** JSON bodies of the console's API: bounded reading, validation, and bytes as base64. */
import type { IncomingMessage } from 'node:http'
import type { z } from 'zod'
import { bufferOf } from '../../base/bytes.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { decodeJsonText, jsonExcess } from '../../base/text/json-text.ts'
import type { CallDefinition, MessageShape } from '../../rpc/protos.ts'
import { ApiError } from './api-error.ts'

const FIELD_LENGTH_MAX = 200

/** The parsed body; an empty one is `{}`. Errors never quote it, because it can contain a secret. */
export async function readJson(
  request: IncomingMessage,
  bytesMax: number,
  signal: AbortSignal,
): Promise<unknown> {
  const bytes = await new Promise<Buffer>((resolve, reject) => {
    const chunks: Buffer[] = []
    let length = 0
    const incomplete = (): void => reject(new ApiError(408, 'TIMEOUT', 'the request body did not arrive'))
    if (signal.aborted) return incomplete()
    signal.addEventListener('abort', incomplete, { once: true })
    request.on('error', incomplete).on('end', () => resolve(Buffer.concat(chunks)))
    request.on('data', (chunk: Buffer) => {
      length += chunk.byteLength
      if (length <= bytesMax) chunks.push(chunk)
      else reject(new ApiError(413, 'LIMIT_REACHED', `the request body exceeds ${bytesMax} bytes`))
    })
  })
  const text = decodeJsonText(bytes) ?? ''
  const excess = jsonExcess(text)
  if (excess !== undefined) throw badRequest(`the request body ${excess}`)
  try {
    return bytes.byteLength === 0 ? {} : JSON.parse(text)
  } catch {
    throw badRequest('the request body is not JSON in UTF-8')
  }
}

/** Throws BAD_REQUEST with the first fault. */
export function parseWith<T>(schema: z.ZodType<T>, body: unknown): T {
  const result = schema.safeParse(body)
  if (result.success) return result.data
  const [issue] = result.error.issues
  const field = issue?.path.join('.') || 'request'
  throw badRequest(`${field}: ${issue?.message}`.slice(0, 2 * FIELD_LENGTH_MAX))
}

/**
 * Encodes a request. The codec drops unknown fields and coerces wrong types, which would turn a misspelled `dryRun`
 * into a real change. So the bytes are decoded again, and every given value must have survived. Throws BAD_REQUEST.
 */
export function encodeExactly({ request: codec, requestShape }: CallDefinition, body: unknown): Buffer {
  if (typeof body !== 'object' || body === null || Array.isArray(body)) {
    throw badRequest('the request body is not a JSON object')
  }
  refuseField(firstMisshapen(requestShape(), body, []))
  let bytes: Buffer
  try {
    bytes = codec.encode(body)
  } catch (error) {
    throw badRequest(`the request does not match its message type: ${messageOf(error)}`)
  }
  refuseField(firstDifference(body, codec.decode(bytes), []))
  return bytes
}

function refuseField(path: readonly string[] | undefined): void {
  if (path === undefined) return
  const field = path.join('.').slice(0, FIELD_LENGTH_MAX)
  throw badRequest(`the field "${field}" is unknown, or its value has the wrong type or range`)
}

/** Finds an object in place of a scalar. The codec would take `{ "length": n }` for bytes, and allocate them. */
function firstMisshapen(
  shape: MessageShape,
  given: object,
  path: readonly string[],
): readonly string[] | undefined {
  for (const { name, isRepeated, isMap, message } of shape.fields) {
    const value: unknown = Reflect.get(given, name)
    if (typeof value !== 'object' || value === null) continue
    const inner = isMap ? message?.().fields[1]?.message?.() : message?.()
    const items: [string, unknown][] = isRepeated ? Object.entries(value) : [['', value]]
    for (const [key, item] of items) {
      if (typeof item !== 'object' || item === null) continue
      const at = isRepeated ? [...path, name, key] : [...path, name]
      const found = inner === undefined ? at : firstMisshapen(inner, item, at)
      if (found !== undefined) return found
    }
  }
  return undefined
}

/** JSON text with every `Uint8Array` as base64. */
export function toJson(value: unknown): string {
  // A replacer would run after `Buffer.toJSON`, which builds an array with one number for each byte.
  return JSON.stringify(withBase64(value) ?? null)
}

function withBase64(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (value instanceof Uint8Array) return base64Of(value)
  if (Array.isArray(value)) return value.map(withBase64)
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, withBase64(item)]))
}

function base64Of(bytes: Uint8Array): string {
  return bufferOf(bytes).toString('base64')
}

function firstDifference(
  given: unknown,
  decoded: unknown,
  path: readonly string[],
): readonly string[] | undefined {
  if (given === null) return undefined
  if (decoded instanceof Uint8Array) return given === base64Of(decoded) ? undefined : path
  if (typeof given !== 'object') return given === decoded ? undefined : path
  if (typeof decoded !== 'object' || decoded === null || Array.isArray(given) !== Array.isArray(decoded))
    return path
  for (const [key, value] of Object.entries(given)) {
    const kept: unknown = Object.hasOwn(decoded, key) ? Reflect.get(decoded, key) : undefined
    const difference = firstDifference(value, kept, [...path, key])
    if (difference !== undefined) return difference
  }
  return undefined
}

function badRequest(message: string): BrokerError {
  return new BrokerError('BAD_REQUEST', message)
}
