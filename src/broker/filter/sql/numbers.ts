/**
 * Numbers of SQL filters: 64-bit integers and doubles, read from the text of a property as Java's
 * `Long.valueOf` and `Double.valueOf` read them (but ASCII digits only, and no hexadecimal doubles).
 * Unlike in RocketMQ, the literal `0.0` is accepted, and a property has 64 bits even when it is compared with a small integer.
 *
 * Pure.
 */

/** An integer of 64 bits: a `number` where that is exact, otherwise a `bigint`. The two compare exactly. */
export type Integer = number | bigint

const LONG_MAX = 2n ** 63n - 1n
const LONG_MIN = -(2n ** 63n)
/** Every integer with this many digits is exact in a `number`. */
const SAFE_DIGITS = 15
const LONG_DIGITS = 19

const INTEGER = /^[+-]?\d+$/
const DOUBLE = /^[+-]?(?:NaN|Infinity|(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?[fFdD]?)$/

/** Parses the whole text; `undefined` if it is not an integer or exceeds 64 bits. */
export function parseInteger(text: string): Integer | undefined {
  if (!INTEGER.test(text)) return undefined
  const digits = text.length - leadingOf(text)
  if (digits > LONG_DIGITS) return undefined
  if (digits <= SAFE_DIGITS) return Number(text) + 0
  const value = BigInt(text.startsWith('+') ? text.slice(1) : text)
  return value > LONG_MAX || value < LONG_MIN ? undefined : value
}

/** Parses a double, ignoring surrounding white space; `undefined` if the text is not one. */
export function parseDouble(text: string): number | undefined {
  const trimmed = trim(text)
  if (!DOUBLE.test(trimmed)) return undefined
  return Number(/[fFdD]$/.test(trimmed) ? trimmed.slice(0, -1) : trimmed)
}

/** As Java's `Double.compare`: NaN is the largest value and equal to itself, and -0.0 < 0.0. */
export function compareDoubles(a: number, b: number): number {
  if (a < b) return -1
  if (a > b) return 1
  if (a === b) return a === 0 ? Math.sign(1 / a - 1 / b) || 0 : 0
  if (Number.isNaN(a)) return Number.isNaN(b) ? 0 : 1
  return -1
}

/** Exact for any mix of `number` and `bigint`. */
export function compareIntegers(a: Integer, b: Integer): number {
  if (a < b) return -1
  return a > b ? 1 : 0
}

/** The number of characters before the first significant digit. */
function leadingOf(text: string): number {
  let at = text.startsWith('+') || text.startsWith('-') ? 1 : 0
  while (text[at] === '0') at += 1
  return at
}

/** As Java's `String.trim`: strips characters up to and including U+0020. */
function trim(text: string): string {
  let start = 0
  let end = text.length
  while (start < end && text.charCodeAt(start) <= 32) start += 1
  while (end > start && text.charCodeAt(end - 1) <= 32) end -= 1
  return text.slice(start, end)
}
