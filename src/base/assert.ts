/**
 * Assertions for programming errors. They are always on. A violation in Raft, storage, `apply` or a background job ends
 * the process; in a request handler it fails that request (defects.ts).
 * Bytes from a peer, a disk or a client are never asserted: they are parsed and may be refused.
 */

/** An internal invariant was violated. If it ends the process, the exit code identifies it. */
export class InvariantError extends Error {
  readonly facts: Readonly<Record<string, unknown>>

  constructor(rule: string, facts: Readonly<Record<string, unknown>> = {}) {
    super(Object.keys(facts).length === 0 ? rule : `${rule} ${JSON.stringify(facts)}`)
    this.name = 'InvariantError'
    this.facts = facts
  }
}

/** Throws `InvariantError` for the violated rule. */
export function broken(rule: string, facts?: Readonly<Record<string, unknown>>): never {
  throw new InvariantError(rule, facts)
}

/** States a rule positively, for example `assert(last > applied, 'applied moves forward')`. */
export function assert(
  holds: boolean,
  rule: string,
  facts?: Readonly<Record<string, unknown>>,
): asserts holds {
  if (!holds) broken(rule, facts)
}

/** Rethrows an `InvariantError`. For a `catch` that tolerates every other failure. */
export function rethrowInvariant(error: unknown): void {
  if (error instanceof InvariantError) throw error
}

/** Ends a `switch` over a union, so that a missing case is a compile error. */
export function unreachable(value: never): never {
  return broken('a case that the types exclude was reached', { value })
}
