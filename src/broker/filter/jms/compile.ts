/**
 * Compiles a JMS selector (Jakarta Messaging 3.1, 3.8.1.1) into a function, by recursive descent. Pure.
 *
 *   or        and { OR and }
 *   and       not { AND not }
 *   not       NOT not | predicate
 *   predicate sum [ comparison sum | IS [NOT] NULL | [NOT] BETWEEN sum AND sum | [NOT] IN ( string { , string } )
 *                 | [NOT] LIKE string [ ESCAPE string ] ]
 *   sum       product { (+ | -) product }
 *   product   unary { (* | / | %) unary }
 *   unary     (+ | -) unary | ( or ) | literal | identifier
 */
import { SELECTOR_BYTES_MAX } from '../../../base/amqp/amqp-limits.ts'
import { SQL_DEPTH_MAX } from '../../../base/limits.ts'
import { checkText } from '../../../base/text/request-rules.ts'
import { likeMatcher } from './like.ts'
import { prefixesOf, selectorError, type Token, tokensOf } from './tokens.ts'
import {
  and,
  type Arithmetic,
  calculate,
  compare,
  compareConverted,
  not,
  or,
  truthOf,
  type Value,
} from './values.ts'
import { searchPasses } from '../find-pattern.ts'

/** The value of a header field or property; `null` if the message has none. */
type Fields = (name: string) => Value
type Evaluate = (fields: Fields) => Value

/** The type of an identifier is `any`, because it depends on the message. */
type Type = 'condition' | 'number' | 'string' | 'any'

interface Expression {
  readonly type: Type
  readonly at: number
  readonly evaluate: Evaluate
}

const LONG_END = 2n ** 63n

export interface SelectorProgram {
  /** Returns `true` for a match. */
  readonly evaluate: Evaluate
  /** An upper bound on the work of an evaluation, in passes over the longest text that it reads. */
  readonly passes: number
}

/** `undefined` for a blank selector. Throws BAD_REQUEST with the position. */
export function compileSelector(text: string): SelectorProgram | undefined {
  const tokens = tokensOf(checkText('a selector', text, SELECTOR_BYTES_MAX))
  return tokens.length === 0 ? undefined : new Parser(tokens, text).selector()
}

class Parser {
  readonly #tokens: readonly Token[]
  readonly #end: Token
  readonly #comparison: typeof compare
  #index = 0
  #depth = 0
  #passes = 0

  constructor(tokens: readonly Token[], text: string) {
    this.#tokens = tokens
    this.#end = { type: 'end', text: '', value: null, at: text.length }
    this.#comparison = prefixesOf(text).convertsStrings ? compareConverted : compare
  }

  selector(): SelectorProgram {
    const whole = this.#or()
    if (this.#next.type !== 'end') this.#unexpected()
    return { evaluate: typed('condition', whole), passes: this.#passes }
  }

  #or(): Expression {
    return this.#logical('OR', () => this.#logical('AND', () => this.#not()))
  }

  #logical(operator: 'AND' | 'OR', operand: () => Expression): Expression {
    const [combine, decisive] = operator === 'AND' ? [and, false] : [or, true]
    let result = operand()
    while (this.#take(operator)) {
      const [left, right] = [typed('condition', result), typed('condition', operand())]
      result = condition(result.at, (fields) => {
        const first = truthOf(left(fields))
        return first === decisive ? first : combine(first, truthOf(right(fields)))
      })
    }
    return result
  }

  #not(): Expression {
    const { at } = this.#next
    if (!this.#take('NOT')) return this.#predicate()
    const operand = typed(
      'condition',
      this.#nested(() => this.#not()),
    )
    return condition(at, (fields) => not(operand(fields)))
  }

  #predicate(): Expression {
    const subject = this.#sum()
    const operator = this.#take('=', '<>', '<', '<=', '>', '>=')
    if (operator !== undefined) {
      const type = operator === '=' || operator === '<>' ? 'any' : 'number'
      const [left, right] = [typed(type, subject), typed(type, this.#sum())]
      const holds = this.#comparison
      return condition(subject.at, (fields) => holds(operator, left(fields), right(fields)))
    }
    if (this.#take('IS')) {
      const isNull = this.#take('NOT') === undefined
      this.#expect('NULL')
      return condition(subject.at, (fields) => (subject.evaluate(fields) === null) === isNull)
    }
    const isNegated = this.#take('NOT') !== undefined
    if (this.#take('BETWEEN'))
      return condition(subject.at, this.#between(typed('number', subject), isNegated))
    const test = this.#take('IN') ? this.#in() : this.#take('LIKE') && this.#like()
    if (test === undefined) return isNegated ? this.#unexpected() : subject
    const text = typed('string', subject)
    return condition(subject.at, (fields) => {
      const value = text(fields)
      return value === null ? null : typeof value === 'string' && test(value) !== isNegated
    })
  }

  #between(subject: Evaluate, isNegated: boolean): Evaluate {
    const low = typed('number', this.#sum())
    this.#expect('AND')
    const high = typed('number', this.#sum())
    const holds = this.#comparison
    return (fields) => {
      const value = subject(fields)
      return isNegated
        ? or(holds('<', value, low(fields)), holds('>', value, high(fields)))
        : and(holds('>=', value, low(fields)), holds('<=', value, high(fields)))
    }
  }

  #in(): (text: string) => boolean {
    this.#expect('(')
    const texts = new Set([this.#string()])
    while (this.#take(',')) texts.add(this.#string())
    this.#expect(')')
    return (text) => texts.has(text)
  }

  #like(): (text: string) => boolean {
    const { at } = this.#next
    const pattern = this.#string()
    const escape = this.#take('ESCAPE') && this.#string()
    if (escape !== undefined && !/^.$/su.test(escape)) throw selectorError(at, 'ESCAPE takes one character')
    const matcher = likeMatcher(pattern, escape)
    if (matcher === undefined) throw selectorError(at, 'the pattern ends with its escape character')
    this.#passes += searchPasses(pattern.length)
    return matcher
  }

  #sum(): Expression {
    return this.#arithmetic(['+', '-'], () => this.#arithmetic(['*', '/', '%'], () => this.#unary()))
  }

  #arithmetic(operators: readonly Arithmetic[], operand: () => Expression): Expression {
    let result = operand()
    for (;;) {
      const operator = this.#take(...operators)
      if (operator === undefined) return result
      const [left, right] = [typed('number', result), typed('number', operand())]
      const evaluate: Evaluate = (fields) => calculate(operator, left(fields), right(fields))
      result = { type: 'number', at: result.at, evaluate }
    }
  }

  #unary(isAfterMinus = false): Expression {
    const { type, text, value, at } = this.#next
    this.#passes++
    const sign = this.#take('+', '-')
    if (sign !== undefined) {
      const operand = typed(
        'number',
        this.#nested(() => this.#unary(sign === '-')),
      )
      const factor = sign === '-' ? -1n : 1n
      return { type: 'number', at, evaluate: (fields) => calculate('*', factor, operand(fields)) }
    }
    if (this.#take('(')) {
      const inner = this.#nested(() => this.#or())
      this.#expect(')')
      return inner
    }
    if (type !== 'identifier' && type !== 'literal') this.#unexpected()
    this.#index++
    if (type === 'identifier') return { type: 'any', at, evaluate: (fields) => fields(text) }
    if (typeof value === 'bigint' && value >= LONG_END + BigInt(isAfterMinus))
      throw selectorError(at, 'the number is out of range')
    if (typeof value === 'boolean') return condition(at, () => value)
    return { type: typeof value === 'string' ? 'string' : 'number', at, evaluate: () => value }
  }

  #nested(parse: () => Expression): Expression {
    if (++this.#depth > SQL_DEPTH_MAX)
      throw selectorError(this.#next.at, `a selector nests at most ${SQL_DEPTH_MAX} levels`)
    const inner = parse()
    this.#depth--
    return inner
  }

  get #next(): Token {
    return this.#tokens[this.#index] ?? this.#end
  }

  /** Consumes the next token if it is one of the symbols. */
  #take<const Text extends string>(...symbols: readonly Text[]): Text | undefined {
    const { type, text } = this.#next
    const found = type === 'symbol' ? symbols.find((symbol) => symbol === text) : undefined
    if (found !== undefined) this.#index++
    return found
  }

  #expect(symbol: string): void {
    if (this.#take(symbol) === undefined) this.#unexpected()
  }

  #string(): string {
    const { value } = this.#next
    if (typeof value !== 'string') this.#unexpected()
    this.#index++
    return value
  }

  #unexpected(): never {
    const { type, text, at } = this.#next
    throw selectorError(
      at,
      type === 'end' ? 'it ends too early' : `${text.slice(0, 40)} is not expected here`,
    )
  }
}

function condition(at: number, evaluate: Evaluate): Expression {
  return { type: 'condition', at, evaluate }
}

/** Refuses an operand that has another type for every message. */
function typed(expected: Type, { type, at, evaluate }: Expression): Evaluate {
  if (type === expected || type === 'any' || expected === 'any') return evaluate
  throw selectorError(at, `expected a ${expected}, not a ${type}`)
}
