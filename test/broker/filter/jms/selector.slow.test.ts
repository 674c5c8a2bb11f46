import * as fc from 'fast-check'
import rhea from 'rhea'
import { expect, test } from 'vitest'
import { BrokerError } from '../../../../src/base/errors.ts'
import { likeMatcher } from '../../../../src/broker/filter/jms/like.ts'
import { parseSelector } from '../../../../src/broker/filter/jms/selector.ts'
import { storedFor } from '../../../support/stored.ts'
import { hex, NOW_MS, storedAmqp } from '../../message/amqp-messages.ts'

const { types } = rhea

const MESSAGE = storedAmqp({
  durable: true,
  priority: 200,
  message_id: 'ID:1',
  correlation_id: 'c',
  subject: 'car',
  group_id: 'g',
  group_sequence: 2,
  creation_time: new Date(NOW_MS),
  application_properties: {
    seven: types.wrap_short(7),
    text: '7',
    empty: '',
    none: null,
    yes: true,
    big: types.wrap_long(hex('7fffffffffffffff')),
    float: types.wrap_float(0.1),
    double: types.wrap_double(2.5),
    nan: types.wrap_double(Number.NaN),
    raw: hex('07'),
    quote: "it's 100%_😀\n",
    'a-"b': 1,
    $größe_1: 1,
    ın: 1,
  },
})

/** `null` for unknown, which neither the selector nor its negation matches. */
function truthOf(selector: string, stored = MESSAGE): boolean | null {
  if (parseSelector(selector).matches(stored)) return true
  return parseSelector(`NOT (${selector})`).matches(stored) ? false : null
}

test.each([
  "JMSType = 'car' AND JMSDeliveryMode = 'PERSISTENT' AND JMSPriority = 9 AND JMSExpiration = 0",
  `JMSMessageID = 'ID:1' and JMSCorrelationID = 'c' And JMSTimestamp = ${NOW_MS}`,
  "JMSXGroupID = 'g' AND JMSXGroupSeq = 2 AND JMSXUserID IS NULL",
  'seven = 7 AND seven = 7.0 AND seven = 7L AND seven = 0x7 AND seven = .7e1 AND seven = 7f AND seven = 7.',
  '010 = 8 AND 0xFFFFFFFFFFFFFFFF = -1 AND 0x1e = 30 AND 1E2 = 100 AND 2d = 2',
  'big = 9223372036854775807 AND big <> 9223372036854775806 AND big + 1 = -9223372036854775808',
  'float = 0.1f AND float <> 0.1 AND 16777217 = 16777216f AND 16777217 <> 16777216.0',
  '1 + 2 * 3 = seven AND (1 + 2) * 3 = 9 AND 8 - 2 - 1 = 5 AND - -seven = +7 AND seven % 4 = 3',
  'seven / 2 = 3 AND -seven / 2 = -3 AND seven / 2.0 = 3.5 AND double / 0 > big',
  'seven BETWEEN 7 AND 3 + 4 AND double NOT BETWEEN 3 AND 4 AND seven <= 7 AND seven >= 7',
  "text IN ('6', '7') AND text NOT IN ('8') AND text <> '8'",
  "empty = '' AND empty IS NOT NULL AND none IS NULL AND SEVEN IS NULL AND raw IS NOT NULL",
  "quote LIKE 'it''s%' AND quote LIKE '%!%!___' ESCAPE '!' AND quote NOT LIKE 'it' AND empty LIKE '%'",
  'yes AND yes = TRUE AND yes <> false AND (seven = 7) = yes',
  'NOT seven = 8',
  'TRUE OR FALSE AND FALSE',
  'missing OR yes',
  '"a-""b" = 1 AND $größe_1 = 1 AND ın = 1 AND "NOT" IS NULL',
  'nan <> nan',
  '\tyes\r\n',
])('%j is true', (selector) => {
  expect(truthOf(selector)).toBe(true)
})

test.each([
  'text = 7',
  'text <> 7',
  'text > 1',
  "seven = '7'",
  "seven IN ('7')",
  "seven LIKE '7'",
  "seven NOT LIKE 'a'",
  "seven NOT IN ('a')",
  'text >= text',
  'text NOT BETWEEN 1 AND 2',
  'yes = 1',
  'raw = raw',
  'nan = nan',
  'seven < 7 OR seven > 7',
  'missing AND FALSE',
  'seven BETWEEN missing AND 6',
  'NOT yes AND FALSE',
])('%j is false', (selector) => {
  expect(truthOf(selector)).toBe(false)
})

test.each([
  'missing',
  'seven',
  'missing = missing',
  'none <> 1',
  'missing + 1 = 2',
  'text + 1 = 8',
  'seven / 0 = 1',
  'missing AND yes',
  'FALSE OR missing',
  'missing NOT BETWEEN 1 AND 2',
  "missing NOT IN ('a')",
  "missing NOT LIKE 'a'",
])('%j is unknown', (selector) => {
  expect(truthOf(selector)).toBeNull()
})

test.each([
  ['a =', '4: it ends too early'],
  ['a == 1', '4: = is not expected'],
  ['a != 1', '3: this character is not allowed'],
  ["a = 'b", '5: the quote is not closed'],
  ['1a IS NULL', '2: a is not expected'],
  ['NULL = a', '1: NULL is not expected'],
  ['a = 1 = 2', '7: = is not expected'],
  ['(a', '3: it ends too early'],
  ['a NOT', '6: it ends too early'],
  ['a IN ()', '7: ) is not expected'],
  ['a IN (1)', '7: 1 is not expected'],
  ['2 + 3', '1: expected a condition, not a number'],
  ["a OR 'b'", '6: expected a condition, not a string'],
  ["a > 'b'", '5: expected a number, not a string'],
  ['TRUE > 0', '1: expected a number, not a condition'],
  ["1 LIKE 'a'", '1: expected a string, not a number'],
  ["a LIKE 'b' ESCAPE ''", '8: ESCAPE takes one character'],
  ["a LIKE 'b!' ESCAPE '!'", '8: the pattern ends with its escape character'],
  ['a = 9223372036854775808', '5: the number is out of range'],
  ['a = 0x10000000000000000', '5: the number is out of range'],
  ['a = 1e39f', '5: the number is out of range'],
  ['a = 09', '5: an octal number'],
])('%j is refused at character %s', (selector, reason) => {
  expect(() => parseSelector(selector)).toThrow(`invalid selector at character ${reason}`)
})

test('the size and the depth are limited, and the longest chain is evaluated', () => {
  const nested = (depth: number): string => `${'('.repeat(depth)}yes${')'.repeat(depth)}`
  expect(parseSelector(nested(64)).matches(MESSAGE)).toBe(true)
  for (const deep of [nested(65), `${'NOT '.repeat(65)}a`, `${'-'.repeat(65)}a = 1`])
    expect(() => parseSelector(deep)).toThrow('at most 64 levels')
  expect(parseSelector(`${'1+'.repeat(2_045)}1=2046`).matches(MESSAGE)).toBe(true)
  expect(() => parseSelector('é'.repeat(2_049))).toThrow('at most 4096 bytes')
})

test('a blank selector matches everything, and bytes that are not a message have no fields', () => {
  expect(parseSelector(' ').matches(MESSAGE)).toBe(true)
  expect(truthOf('JMSPriority = 4', new Uint8Array(3))).toBeNull()
})

test('the properties of other protocols are strings', () => {
  const stored = storedFor({ tag: 'paid' }, { n: '7' })
  const selector = "n = '7' AND JMSType = 'paid' AND JMSMessageID = 'ID:01' AND JMSPriority = 4"
  expect([truthOf(selector, stored), truthOf('n = 7', stored)]).toEqual([true, false])
})

test.each([
  ['plain', 'ID:AMQP_NO_PREFIX:plain'],
  ['ID:AMQP_ULONG:1', 'ID:AMQP_STRING:ID:AMQP_ULONG:1'],
  [5, 'ID:AMQP_ULONG:5'],
  [types.wrap_binary(hex('0a')), 'ID:AMQP_BINARY:0A'],
  [hex('0123456789abcdef0123456789abcdef'), 'ID:AMQP_UUID:01234567-89ab-cdef-0123-456789abcdef'],
])('message id %# is compared in the form of the JMS mapping', (id, shown) => {
  const selector = `JMSMessageID = '${shown}' AND JMSDeliveryMode = 'NON_PERSISTENT'`
  expect(truthOf(selector, storedAmqp({ message_id: id as string }))).toBe(true)
})

test('LIKE agrees with a regular expression', async () => {
  const of = (...units: string[]): fc.Arbitrary<string> =>
    fc.string({ unit: fc.constantFrom(...units), maxLength: 6 })
  await fc.assert(
    fc.property(of('a', '😀', '%', '_'), of('a', '😀', '\n'), (pattern, text) => {
      const model = new RegExp(`^${pattern.replaceAll('_', '.').replaceAll('%', '.*')}$`, 'su')
      expect(likeMatcher(pattern)?.(text)).toBe(model.test(text))
    }),
    { numRuns: 2_000 },
  )
})

test('LIKE ends on a pattern that takes a backtracking matcher exponential time', () => {
  expect(likeMatcher(`${'%a'.repeat(2_000)}%b`)?.('a'.repeat(16_000))).toBe(false)
})

test('any sequence of tokens is refused with a position, or is evaluated', async () => {
  const words = "seven text yes raw missing 1 0 1.5f 'a' ' ( ) , = < + - / NOT AND OR IS NULL IN LIKE BETWEEN"
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(...words.split(' ')), { maxLength: 6 }), (tokens) => {
      try {
        parseSelector(tokens.join(' ')).matches(MESSAGE)
      } catch (error) {
        expect(error instanceof BrokerError && error.message).toMatch(/^invalid selector at character \d+: /)
      }
    }),
    { numRuns: 2_000 },
  )
})

test('a hyphen belongs to a name only after the prefix hyphenated_props', () => {
  const stored = storedAmqp({ application_properties: { 'a-b': 9, a: 3, b: 1 } })
  for (const text of ['hyphenated_props:a-b = 9 AND a - b = 2', 'a-b = 2'])
    expect(parseSelector(text).matches(stored), text).toBe(true)
  expect(() => parseSelector('hyphenated_props:a ?')).toThrow('at character 20')
})

test.each([
  ['text = 7 AND 6.5 < text AND text BETWEEN 7 AND 8', true],
  ["double = '2.5' AND yes = 'TRUE' AND big <> '9223372036854775806'", true],
  ['hyphenated_props:text > 6 AND text-1 IS NULL', true],
  ["empty = 0 OR quote <> 1 OR text = '07'", false],
])('after the prefix convert_string_expressions, %s is %s', (text, matches) => {
  expect(parseSelector(`convert_string_expressions:${text}`).matches(MESSAGE)).toBe(matches)
  expect(parseSelector(`no_convert_string_expressions:${text}`).matches(MESSAGE)).toBe(false)
})
