/** Validates decoded JSON against a schema. */
import type { z } from 'zod'
import { BrokerError } from '../../base/errors.ts'
import { nearest } from '../../base/text/suggest.ts'

/** These limits bound the cost of comparing the keys of a request. Both exceed what any schema has. */
const KEYS_CHECKED_MAX = 24
const KEY_LENGTH_MAX = 40

/** Throws BAD_REQUEST, which names `what` and the first invalid field but never a value. */
export function parseShape<Shape>(schema: z.ZodType<Shape>, value: unknown, what: string): Shape {
  const result = schema.safeParse(value)
  if (result.success) return result.data
  const [issue] = result.error.issues
  const field = issue === undefined || issue.path.length === 0 ? '' : `${issue.path.join('.')}: `
  throw new BrokerError('BAD_REQUEST', `${what} is invalid: ${field}${issue?.message}`)
}

/**
 * As `parseShape`, for settings that people edit, where a misspelt key would silently select a default. `otherKeys` says
 * what happens to unknown keys that resemble no missing one. No error quotes an unknown key, which may be a secret.
 */
export function parseSettings<Shape>(
  schema: z.ZodType<Shape> & { readonly shape: object },
  value: unknown,
  what: string,
  otherKeys: 'ignore' | 'refuse',
): Shape {
  const known = Object.keys(schema.shape)
  const given = typeof value === 'object' && value !== null ? Object.keys(value) : []
  const missing = known.filter((key) => !given.includes(key))
  for (const [index, key] of given.slice(0, KEYS_CHECKED_MAX).entries()) {
    if (known.includes(key)) continue
    const meant = key.length > KEY_LENGTH_MAX ? undefined : nearest(key, missing)
    if (meant === undefined && otherKeys === 'ignore') continue
    const hint = meant === undefined ? `known keys: ${known.join(', ')}` : `did you mean "${meant}"?`
    throw new BrokerError('BAD_REQUEST', `${what} has an unknown key at position ${index + 1}; ${hint}`)
  }
  return parseShape(schema, value, what)
}
