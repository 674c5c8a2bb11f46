/**
 * Assertions for our own mistakes. They are always on. In Raft, storage, `apply` and background jobs a violation ends the
 * process; while a request is handled it fails that request (defects.ts).
 * Bytes from a peer, a disk or a client are never asserted, they are parsed and may be refused.
 */

/** A rule of ours does not hold. If it ends the process, the exit code says so. */
export class InvariantError extends Error {
  readonly facts: Readonly<Record<string, unknown>>

  constructor(rule: string, facts: Readonly<Record<string, unknown>> = {}) {
    super(Object.keys(facts).length === 0 ? rule : `${rule} ${JSON.stringify(facts)}`)
    this.name = 'InvariantError'
    this.facts = facts
  }
}

/** Throws `InvariantError` with the rule that is broken. */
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

/** For a `catch` that tolerates any other failure: an `InvariantError` is thrown again. */
export function rethrowInvariant(error: unknown): void {
  if (error instanceof InvariantError) throw error
}

/** Closes a `switch` over a union: the compiler refuses it when a case is missing. */
export function unreachable(value: never): never {
  return broken('a case that the types exclude was reached', { value })
}
