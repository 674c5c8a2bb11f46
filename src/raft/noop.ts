/**
 * The no-op entry that a new leader appends first. A leader can commit entries of earlier terms only through an entry
 * of its own term (thesis 3.6.2, 6.4).
 */
import type { Payload } from './types.ts'

/** The size of an empty entry: just the record header. */
export const NOOP_RECORD_BYTES = 64

/** A payload that the core creates itself. It is recognized by identity in this node's `Write`. */
export const NOOP: Payload = Object.freeze({ size: NOOP_RECORD_BYTES })

/** Whether this node's core created the payload as the first entry of its term. */
export function isNoop(payload: Payload): boolean {
  return payload === NOOP
}
