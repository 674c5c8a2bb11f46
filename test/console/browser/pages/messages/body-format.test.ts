import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  hexDump,
  indentJson,
  sliceText,
  textOf,
} from '../../../../../src/console/browser/pages/messages/body-format.ts'

test('indenting keeps large integers, duplicate keys, key order and escapes', () => {
  expect(indentJson('{"2":9007199254740993,"1":1.10,"1":"\\u0041\\"},[\\\\"}')).toBe(
    '{\n  "2": 9007199254740993,\n  "1": 1.10,\n  "1": "\\u0041\\"},[\\\\"\n}',
  )
})

test('indenting agrees with JSON.stringify on values that it prints exactly', async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue({ maxDepth: 4 })), (value) => {
      expect(indentJson(JSON.stringify(value, null, '\t'))).toBe(JSON.stringify(value, null, 2))
    }),
  )
})

test('text that is no JSON object or array is not indented', () => {
  for (const text of ['', '17', '{"a":', '[1] x']) expect(indentJson(text)).toBeUndefined()
})

test('deep nesting gives output that is linear in the input', () => {
  const text = '['.repeat(2_000) + ']'.repeat(2_000)
  expect(indentJson(text)?.length).toBeLessThan(51 * text.length)
})

test('only UTF-8 without NUL is text, and it keeps its byte order mark', () => {
  expect(textOf(Buffer.from('\uFEFF订单'))).toBe('\uFEFF订单')
  expect(textOf(Buffer.from([0xff]))).toBeUndefined()
  expect(textOf(Buffer.from('a\0'))).toBeUndefined()
})

test('a hex dump shows the offsets of its range', () => {
  expect(hexDump(Buffer.from('0123456789abcdefA\n'), 16, 32)).toBe(`00000010  ${'41 0a'.padEnd(48)} A.`)
})

test('parts of a text do not split a surrogate pair', () => {
  expect([sliceText('a😀b', 0, 2), sliceText('a😀b', 2, 4)]).toEqual(['a😀', 'b'])
})
