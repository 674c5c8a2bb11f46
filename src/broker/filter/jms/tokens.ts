/**
 * Splits a JMS selector into tokens. Numbers and identifiers have the syntax of Java. Pure.
 *
 * Selectors do not share the dialect of SQL92 filters, because JMS has typed properties, arithmetic and `LIKE`.
 */
import { BrokerError } from '../../../base/errors.ts'
import type { Value } from './values.ts'

export interface Token {
  /** A `symbol` is an operator or a keyword. */
  readonly type: 'symbol' | 'identifier' | 'literal' | 'end'
  /** Without quotes for an identifier, and in upper case for a keyword. */
  readonly text: string
  /** Of a literal. A decimal integer can be 2^63, which is legal only after a minus sign. */
  readonly value: Value
  readonly at: number
}

const TOKEN = new RegExp(
  [
    /(?<space>[ \t\f\r\n]+)/u,
    /(?<string>'(?:[^']|'')*')/u,
    // An extension of Qpid JMS, for property names that are not Java identifiers.
    /(?<quoted>"(?:[^"]|"")+")/u,
    /(?<word>[\p{L}\p{Nl}\p{Sc}\p{Pc}][\p{L}\p{Nl}\p{Sc}\p{Pc}\p{Nd}\p{Mn}\p{Mc}]*)/u,
    /(?<approximate>(?:(?:\d+\.\d*|\.\d+)(?:e[+-]?\d+)?|\d+e[+-]?\d+)[fd]?|\d+[fd])/u,
    /(?<exact>0x[\da-f]+|\d+)l?/u,
    /<>|<=|>=|[-+*/%=<>(),]/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'iuy',
)
/** The prefixes with which a selector for Artemis can begin. */
const PREFIXES =
  /^(?:(convert_string_expressions:)|no_convert_string_expressions:)?(?:(hyphenated_props:)|no_hyphenated_props:)?/
const HYPHENATED_TOKEN = new RegExp(TOKEN.source.replace('\\p{Mc}]', '\\p{Mc}-]'), TOKEN.flags)
const KEYWORD = /^(?:NOT|AND|OR|BETWEEN|LIKE|ESCAPE|IN|IS|NULL)$/i
const BOOLEAN = /^(?:TRUE|FALSE)$/i

/** Throws BAD_REQUEST. */
export function tokensOf(selector: string): Token[] {
  const tokens: Token[] = []
  const prefixes = prefixesOf(selector)
  const pattern = prefixes.allowsHyphens ? HYPHENATED_TOKEN : TOKEN
  for (let at = prefixes.length; at < selector.length; at = pattern.lastIndex) {
    pattern.lastIndex = at
    const match = pattern.exec(selector)
    if (match === null) {
      const isQuote = selector[at] === "'" || selector[at] === '"'
      throw selectorError(at, isQuote ? 'the quote is not closed' : 'this character is not allowed')
    }
    if (match.groups?.['space'] === undefined) tokens.push(tokenOf(match[0], match.groups ?? {}, at))
  }
  return tokens
}

/** The options of Artemis at the start of a selector. */
export function prefixesOf(selector: string): {
  length: number
  convertsStrings: boolean
  allowsHyphens: boolean
} {
  const [text = '', convert, hyphens] = PREFIXES.exec(selector) ?? []
  return { length: text.length, convertsStrings: convert !== undefined, allowsHyphens: hyphens !== undefined }
}

export function selectorError(at: number, reason: string): BrokerError {
  return new BrokerError('BAD_REQUEST', `invalid selector at character ${at + 1}: ${reason}`)
}

function tokenOf(text: string, groups: Record<string, string | undefined>, at: number): Token {
  const { string, quoted, word, approximate, exact } = groups
  const literal = (value: Value): Token => ({ type: 'literal', text, value, at })
  if (string !== undefined) return literal(text.slice(1, -1).replaceAll("''", "'"))
  if (exact !== undefined) return literal(exactOf(exact, at))
  if (approximate !== undefined) return literal(approximateOf(text, at))
  if (BOOLEAN.test(text)) return literal(text.toUpperCase() === 'TRUE')
  if (quoted !== undefined)
    return { type: 'identifier', text: text.slice(1, -1).replaceAll('""', '"'), value: null, at }
  if (word !== undefined && !KEYWORD.test(text)) return { type: 'identifier', text, value: null, at }
  return { type: 'symbol', text: text.toUpperCase(), value: null, at }
}

/** Hexadecimal and octal literals give all 64 bits, so they can be negative. */
function exactOf(digits: string, at: number): bigint {
  if (!digits.startsWith('0') || digits === '0') return BigInt(digits)
  if (/^0\d*[89]/.test(digits)) throw selectorError(at, 'an octal number has only the digits 0 to 7')
  const bits = BigInt(/^0x/i.test(digits) ? digits : `0o${digits}`)
  if (bits >= 2n ** 64n) throw selectorError(at, 'the number is out of range')
  return BigInt.asIntN(64, bits)
}

function approximateOf(text: string, at: number): Value {
  const isFloat = /f$/i.test(text)
  const value = isFloat ? Math.fround(Number.parseFloat(text)) : Number.parseFloat(text)
  if (!Number.isFinite(value)) throw selectorError(at, 'the number is out of range')
  return isFloat ? { float: value } : value
}
