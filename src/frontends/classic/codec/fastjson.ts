/**
 * Reads and writes bodies as Java's fastjson does. They are JSON, except that a key can be a bare number or an object,
 * and that integers have 64 bits. Pure.
 */
import { BrokerError } from '../../../base/errors.ts'
import { FIELD_NAME_LENGTH_MAX, FILTER_BYTES_MAX } from '../../../base/limits.ts'
import { checkText } from '../../../base/text/request-rules.ts'

/** The deepest nesting that is read. */
export const JSON_DEPTH_MAX = 32
/** The most values that one body may have, which bounds the time and memory of reading it. */
export const JSON_VALUES_MAX = 500_000

/** The largest JSON body of a request. */
export const BODY_BYTES_MAX = 1024 * 1024

/** As `writeFastjson`, in UTF-8. */
export function encodeFastjson(value: unknown): Buffer {
  return Buffer.from(writeFastjson(value))
}

/**
 * Writes without white space. A `Map` is written with each key as a value, so number keys are bare and object keys are
 * objects. A `Set` is an array, a `bigint` is a number, and `undefined` properties are left out.
 */
export function writeFastjson(value: unknown): string {
  if (typeof value === 'bigint') return value.toString()
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'null'
  if (Array.isArray(value) || value instanceof Set) return `[${Array.from(value, writeFastjson).join(',')}]`
  const entries: [unknown, unknown][] = value instanceof Map ? [...value] : Object.entries(value)
  const pairs = entries
    .filter(([, item]) => item !== undefined)
    .map(([key, item]) => `${writeFastjson(key)}:${writeFastjson(item)}`)
  return `{${pairs.join(',')}}`
}

/**
 * Reads a body. An object with an object as a key becomes a `Map`; any other has no prototype, and its number keys
 * become text. An integer outside the safe range becomes a `bigint`. Throws `BrokerError` BAD_REQUEST.
 */
export function decodeFastjson(bytes: Uint8Array): unknown {
  return new Parser(bytes, (text) => text).document()
}

/** As `decodeFastjson`, for the body of a request, whose text can reach a command. */
export function decodeRequestBody(bytes: Uint8Array): unknown {
  if (bytes.byteLength > BODY_BYTES_MAX) {
    throw new BrokerError('BAD_REQUEST', `the body exceeds the limit of ${BODY_BYTES_MAX} bytes`)
  }
  return new Parser(bytes, (text) => checkText('a string of the body', text, FILTER_BYTES_MAX)).document()
}

const NUMBER = /-?\d{1,32}(\.\d{1,32})?([eE][+-]?\d{1,3})?/y
const WORDS = [
  ['true', true],
  ['false', false],
  ['null', null],
] as const
const QUOTE = 0x22
const BACKSLASH = 0x5c
const SPACE = 0x20

class Parser {
  readonly #text: string
  readonly #check: (text: string) => string
  #at = 0
  #values = 0

  constructor(bytes: Uint8Array, check: (text: string) => string) {
    this.#text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString()
    this.#check = check
  }

  document(): unknown {
    const value = this.#value(0)
    if (this.#peek() !== undefined) this.#refuse('text follows the value')
    return value
  }

  #value(depth: number): unknown {
    if (depth > JSON_DEPTH_MAX) this.#refuse(`it is nested more than ${JSON_DEPTH_MAX} deep`)
    if (++this.#values > JSON_VALUES_MAX) this.#refuse(`it has more than ${JSON_VALUES_MAX} values`)
    if (this.#take('{')) return this.#object(depth + 1)
    if (this.#take('[')) return this.#array(depth + 1)
    if (this.#peek() === '"') return this.#check(this.#string())
    for (const [word, value] of WORDS) {
      if (!this.#text.startsWith(word, this.#at)) continue
      this.#at += word.length
      return value
    }
    return this.#number()
  }

  #object(depth: number): unknown {
    const entries: [unknown, unknown][] = []
    if (!this.#take('}')) {
      do {
        const key = this.#value(depth)
        if (typeof key === 'string' && key.length > FIELD_NAME_LENGTH_MAX)
          this.#refuse(`it has a name of more than ${FIELD_NAME_LENGTH_MAX} characters`)
        this.#expect(':')
        entries.push([key, this.#value(depth)])
      } while (this.#take(','))
      this.#expect('}')
    }
    if (entries.some(([key]) => typeof key === 'object')) return new Map(entries)
    const object = Object.create(null) as Record<string, unknown>
    for (const [key, value] of entries) object[String(key)] = value
    return object
  }

  #array(depth: number): unknown[] {
    const items: unknown[] = []
    if (this.#take(']')) return items
    do items.push(this.#value(depth))
    while (this.#take(','))
    this.#expect(']')
    return items
  }

  #string(): string {
    const text = this.#text
    let end = this.#at + 1
    while (end < text.length && text.charCodeAt(end) !== QUOTE)
      end += text.charCodeAt(end) === BACKSLASH ? 2 : 1
    try {
      const value = JSON.parse(text.slice(this.#at, end + 1)) as string
      this.#at = end + 1
      return value
    } catch {
      return this.#refuse('a string is malformed')
    }
  }

  #number(): number | bigint {
    NUMBER.lastIndex = this.#at
    const [text, fraction, exponent] = NUMBER.exec(this.#text) ?? this.#refuse('a value is expected')
    this.#at += text.length
    const value = Number(text)
    return fraction === undefined && exponent === undefined && !Number.isSafeInteger(value)
      ? BigInt(text)
      : value
  }

  #peek(): string | undefined {
    while (this.#text.charCodeAt(this.#at) <= SPACE) this.#at++
    return this.#text[this.#at]
  }

  #take(character: string): boolean {
    if (this.#peek() !== character) return false
    this.#at++
    return true
  }

  #expect(character: string): void {
    if (!this.#take(character)) this.#refuse(`"${character}" is expected`)
  }

  #refuse(problem: string): never {
    throw new BrokerError('BAD_REQUEST', `the body is not valid JSON at character ${this.#at}: ${problem}`)
  }
}
