/** Validates decoded JSON against a schema. */
import type { z } from 'zod'
import { BrokerError } from '../../base/errors.ts'

/** Throws BAD_REQUEST, which names `what` and the first invalid field but never a value. */
export function parseShape<Shape>(schema: z.ZodType<Shape>, value: unknown, what: string): Shape {
  const result = schema.safeParse(value)
  if (result.success) return result.data
  const [issue] = result.error.issues
  const field = issue === undefined || issue.path.length === 0 ? '' : `${issue.path.join('.')}: `
  throw new BrokerError('BAD_REQUEST', `${what} is invalid: ${field}${issue?.message}`)
}
