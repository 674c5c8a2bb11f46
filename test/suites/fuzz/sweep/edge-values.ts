/** The values that the sweep puts into every field. No text is an address, so no member connects anywhere. */

export const EDGE_INTEGERS: readonly bigint[] = [
  0n,
  -1n,
  2n ** 16n,
  2n ** 31n - 1n,
  2n ** 32n - 1n,
  2n ** 53n - 1n,
  2n ** 63n - 1n,
  -(2n ** 63n),
]

export const EDGE_FLOATS: readonly number[] = [-1, 1e-320, 1e300, Number.NaN, Number.POSITIVE_INFINITY]

/** Lengths on both sides of the limits, a byte order mark, and text on which a careless pattern backtracks. */
export const EDGE_TEXTS: readonly string[] = [
  '',
  '\ufeff\0\n\u202e€',
  '__proto__',
  `%DLQ%${'x'.repeat(250)}`,
  `${'%'.repeat(4_000)}\n`,
  'x'.repeat(70_000),
]

/** For the text encodings that can carry it. */
export const LONE_SURROGATE = 'x\ud800'

/** A short form of a value, for the report of a failure. */
export function shown(value: unknown): string {
  const text = typeof value === 'string' ? JSON.stringify(value) : String(value)
  return text.length <= 32 ? text : `${text.slice(0, 12)}... (${text.length})`
}
