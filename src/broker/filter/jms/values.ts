/** The values of JMS selectors and their operators: three-valued logic, and Java's numeric promotion. Pure. */

/** A Java `float`, which rounds the other operand and the result to 32 bits. */
export interface Float {
  readonly float: number
}

/** `null` is NULL or unknown, a `bigint` is a `long`, and a `number` is a `double`. A `symbol` equals nothing. */
export type Value = null | boolean | string | bigint | number | Float | symbol
export type Truth = boolean | null

export type Comparison = '=' | '<>' | '<' | '<=' | '>' | '>='
export type Arithmetic = '+' | '-' | '*' | '/' | '%'

type Numeric = bigint | number | Float

/** A value that is not a boolean is unknown. */
export function truthOf(value: Value): Truth {
  return typeof value === 'boolean' ? value : null
}

export function not(value: Value): Truth {
  return typeof value === 'boolean' ? !value : null
}

export function and(left: Truth, right: Truth): Truth {
  return left === false || right === false ? false : left && right
}

export function or(left: Truth, right: Truth): Truth {
  return not(and(not(left), not(right)))
}

/** Unknown if an operand is NULL, and false for unlike types. Strings and booleans have no order. */
export function compare(operator: Comparison, left: Value, right: Value): Truth {
  if (left === null || right === null) return null
  if (isNumeric(left) && isNumeric(right)) {
    const [a, b] = promoted(left, right)
    return COMPARISONS[operator](a, b)
  }
  if (typeof left !== typeof right || typeof left === 'symbol') return false
  return operator === '=' ? left === right : operator === '<>' && left !== right
}

/** As `compare`, but a string that spells a value of the other operand's type counts as that value. */
export function compareConverted(operator: Comparison, left: Value, right: Value): Truth {
  return compare(operator, converted(left, right), converted(right, left))
}

function converted(value: Value, other: Value): Value {
  if (typeof value !== 'string') return value
  if (typeof other === 'boolean') return /^true$/i.test(value)
  if (!isNumeric(other)) return value
  if (/^[+-]?\d{1,19}$/.test(value)) return BigInt(value)
  return /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i.test(value) ? Number(value) : value
}

const COMPARISONS: Record<Comparison, (left: bigint | number, right: bigint | number) => boolean> = {
  '=': (left, right) => left === right,
  '<>': (left, right) => left !== right,
  '<': (left, right) => left < right,
  '<=': (left, right) => left <= right,
  '>': (left, right) => left > right,
  '>=': (left, right) => left >= right,
}

/** NULL unless both operands are numbers, and for an exact division by zero. Exact results wrap at 64 bits. */
export function calculate(operator: Arithmetic, left: Value, right: Value): Value {
  if (!isNumeric(left) || !isNumeric(right)) return null
  const [a, b] = promoted(left, right)
  if (typeof a === 'bigint' && typeof b === 'bigint') {
    const isDivision = operator === '/' || operator === '%'
    return isDivision && b === 0n ? null : BigInt.asIntN(64, EXACT[operator](a, b))
  }
  const result = APPROXIMATE[operator](Number(a), Number(b))
  return typeof left === 'number' || typeof right === 'number' ? result : { float: Math.fround(result) }
}

const EXACT: Record<Arithmetic, (left: bigint, right: bigint) => bigint> = {
  '+': (left, right) => left + right,
  '-': (left, right) => left - right,
  '*': (left, right) => left * right,
  '/': (left, right) => left / right,
  '%': (left, right) => left % right,
}

const APPROXIMATE: Record<Arithmetic, (left: number, right: number) => number> = {
  '+': (left, right) => left + right,
  '-': (left, right) => left - right,
  '*': (left, right) => left * right,
  '/': (left, right) => left / right,
  '%': (left, right) => left % right,
}

function isNumeric(value: Value): value is Numeric {
  return (
    typeof value === 'bigint' || typeof value === 'number' || (typeof value === 'object' && value !== null)
  )
}

/** Binary numeric promotion (Java Language Specification, 5.6). */
function promoted(left: Numeric, right: Numeric): [bigint, bigint] | [number, number] {
  if (typeof left === 'bigint' && typeof right === 'bigint') return [left, right]
  const [a, b] = [doubleOf(left), doubleOf(right)]
  return typeof left === 'number' || typeof right === 'number' ? [a, b] : [Math.fround(a), Math.fround(b)]
}

function doubleOf(value: Numeric): number {
  return typeof value === 'object' ? value.float : Number(value)
}
