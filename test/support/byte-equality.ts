/** Lets `toEqual` accept equal byte arrays in one native comparison. Vitest still compares unequal ones element by element. */
import { expect } from 'vitest'

// A setup file runs again for each test file of a worker, and vitest keeps the testers.
const ADDED = Symbol.for('dledger.byteEquality')
if (!(ADDED in globalThis)) expect.addEqualityTesters([areSameBytes])
Object.assign(globalThis, { [ADDED]: true })

function areSameBytes(one: unknown, other: unknown): true | undefined {
  if (!(one instanceof Uint8Array && other instanceof Uint8Array)) return undefined
  return (one.constructor === other.constructor && Buffer.compare(one, other) === 0) || undefined
}
