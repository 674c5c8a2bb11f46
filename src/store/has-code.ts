/** Distinguishes operating system errors by their code. */

/** Whether an error has this code, `ENOENT` for example. */
export function hasCode(error: unknown, code: string): boolean {
  // In Jest's sandbox, where the client can run, the errors of Node are not instances of `Error`.
  return typeof error === 'object' && error !== null && 'code' in error && error.code === code
}

/** A rejection handler that turns a missing file into `undefined`. */
export function ignoreMissing(error: unknown): undefined {
  if (hasCode(error, 'ENOENT')) return undefined
  throw error
}
