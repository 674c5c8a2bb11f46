/**
 * Parsers of durations, sizes, flags and lists as people write them in configuration files and on command lines. A parser
 * returns `undefined` for malformed text; the caller knows the key or option and reports the error. Pure.
 */
import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS } from '../units.ts'

/** Longer text is neither a duration nor a size. */
const QUANTITY_LENGTH_MAX = 64

const DURATION_UNITS = unitTable([
  [1, 'ms millisecond milliseconds'],
  [SECOND_MS, 's sec secs second seconds'],
  [MINUTE_MS, 'm min mins minute minutes'],
  [HOUR_MS, 'h hr hrs hour hours'],
  [DAY_MS, 'd day days'],
  [7 * DAY_MS, 'w week weeks'],
])

const SIZE_UNITS = unitTable([
  [1, 'b byte bytes'],
  [1e3, 'k kb'],
  [1e6, 'm mb'],
  [1e9, 'g gb'],
  [1e12, 't tb'],
  [2 ** 10, 'ki kib'],
  [2 ** 20, 'mi mib'],
  [2 ** 30, 'gi gib'],
  [2 ** 40, 'ti tib'],
])

const FLAGS = new Map([
  ...['true', 'yes', 'on', '1'].map((word) => [word, true] as const),
  ...['false', 'no', 'off', '0'].map((word) => [word, false] as const),
])

/** A decimal number, in which `_` may group digits, and the letters that follow it. */
const TERM = /(\d+(?:_\d+)*(?:\.\d+)?) *([a-z]*) */giy

/**
 * Parses `500ms`, `1.5s`, `72h`, `7 days` or `1h30m` into milliseconds, rounded to the nearest. A number without a
 * unit is refused unless `bareUnitMs` gives its unit. A lone `M` is refused, because it may mean months.
 */
export function parseDurationMs(text: string, bareUnitMs?: number): number | undefined {
  const terms = termsOf(text)
  if (terms.length === 0) return undefined
  let ms = 0
  for (const { amount, unit } of terms) {
    const unitMs = unit === '' && terms.length === 1 ? bareUnitMs : DURATION_UNITS.get(unit.toLowerCase())
    if (unitMs === undefined || unit === 'M') return undefined
    ms += amount * unitMs
  }
  return rounded(ms)
}

/**
 * Parses `4096`, `10GB` or `1.5 GiB` into bytes, rounded to the nearest. As in Kubernetes, `G` and `GB` are powers of
 * 1000, and `Gi` and `GiB` are powers of 1024. Case is ignored.
 */
export function parseSizeBytes(text: string): number | undefined {
  const [term, extra] = termsOf(text)
  if (term === undefined || extra !== undefined) return undefined
  const unitBytes = term.unit === '' ? 1 : SIZE_UNITS.get(term.unit.toLowerCase())
  return unitBytes === undefined ? undefined : rounded(term.amount * unitBytes)
}

/** Parses a whole number, in which `_` may group digits. */
export function parseCount(text: string): number | undefined {
  return /^\d+(?:_\d+)*$/.test(text) ? Number(text.replaceAll('_', '')) : undefined
}

/** Parses true or false, also written as yes, no, on, off, 1 or 0. Case is ignored. */
export function parseFlag(text: string): boolean | undefined {
  return FLAGS.get(text.toLowerCase())
}

/** Splits a list at `;`, `,` and white space. Empty items are dropped, so a trailing separator is accepted. */
export function parseList(text: string): string[] {
  return text.split(/[;,\s]+/).filter((item) => item !== '')
}

/** The numbers and units that make up the whole text, or none when anything else is in it. */
function termsOf(text: string): { readonly amount: number; readonly unit: string }[] {
  const trimmed = text.trim()
  if (trimmed.length > QUANTITY_LENGTH_MAX) return []
  const matches = [...trimmed.matchAll(TERM)]
  if (matches.map(([whole]) => whole).join('') !== trimmed) return []
  return matches.map(([, digits = '', unit = '']) => ({ amount: Number(digits.replaceAll('_', '')), unit }))
}

function rounded(value: number): number | undefined {
  const whole = Math.round(value)
  return Number.isSafeInteger(whole) ? whole : undefined
}

function unitTable(rows: readonly (readonly [number, string])[]): ReadonlyMap<string, number> {
  return new Map(rows.flatMap(([factor, names]) => names.split(' ').map((name) => [name, factor] as const)))
}
