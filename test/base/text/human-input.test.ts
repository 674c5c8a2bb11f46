import { expect, test } from 'vitest'
import { parseDurationMs, parseList, parseSizeBytes } from '../../../src/base/text/human-input.ts'

test.each([
  ['500ms', 500],
  ['0s', 0],
  ['1.1s', 1100],
  ['72h', 259_200_000],
  ['72H', 259_200_000],
  [' 7 days ', 604_800_000],
  ['1h30m', 5_400_000],
  ['1h 30min', 5_400_000],
  ['1_000ms', 1000],
])('the duration %j is %d ms', (text, ms) => {
  expect(parseDurationMs(text)).toBe(ms)
})

test.each(['', '10', 'h', '-1s', '1M', '1y', '1h30', '1,5s', '1e3s', '1s!', '9999999999999999d'])(
  '%j is not a duration',
  (text) => {
    expect(parseDurationMs(text)).toBeUndefined()
  },
)

test('the caller can give the unit of a bare number', () => {
  expect(parseDurationMs('10', 1000)).toBe(10_000)
  expect(parseDurationMs('10ms', 1000)).toBe(10)
  expect(parseDurationMs('1h30', 1000)).toBeUndefined()
})

test.each([
  ['4096', 4096],
  ['268_435_456', 2 ** 28],
  ['10GB', 1e10],
  ['10g', 1e10],
  ['10GiB', 10 * 2 ** 30],
  ['1.5 Mi', 1.5 * 2 ** 20],
])('the size %j is %d bytes', (text, bytes) => {
  expect(parseSizeBytes(text)).toBe(bytes)
})

test.each(['', 'GB', '-1', '1GB1MB', '1 2', '10Gbit', '1,5GB', '99999999TB'])('%j is not a size', (text) => {
  expect(parseSizeBytes(text)).toBeUndefined()
})

test('a list is split at semicolons, commas and white space', () => {
  expect(parseList(' a:1;b:2, [::1]:3\nd:4;')).toEqual(['a:1', 'b:2', '[::1]:3', 'd:4'])
  expect(parseList(' ; ')).toEqual([])
})
