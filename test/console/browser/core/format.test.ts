/** Figures and users' text as the console shows them. */
import { afterEach, expect, test } from 'vitest'
import {
  formatBytes,
  formatCompact,
  formatDuration,
  formatNumber,
  formatRate,
  formatRelative,
  formatTime,
} from '../../../../src/console/browser/core/format.ts'
import { language, preferredLanguage } from '../../../../src/console/browser/core/preferences.ts'
import { visible } from '../../../../src/console/browser/core/text.ts'

afterEach(() => {
  language.value = 'en'
})

test('an absent value is unknown, never 0', () => {
  for (const format of [
    formatBytes,
    formatCompact,
    formatDuration,
    formatNumber,
    formatRate,
    formatRelative,
    formatTime,
  ]) {
    expect([format(undefined), format(null), format(Number.NaN)]).toEqual(['unknown', 'unknown', 'unknown'])
  }
})

test('a value that rounds up to the next unit takes that unit', () => {
  expect([0, 1023, 1536, 1024 ** 2 - 1].map((bytes) => formatBytes(bytes))).toEqual([
    '0 B',
    '1023 B',
    '1.5 KiB',
    '1.0 MiB',
  ])
  expect([0.25, 999.9, 59_999, 200_000, 3_599_999, 187_200_000].map((ms) => formatDuration(ms))).toEqual([
    '0.25 ms',
    '1 s',
    '1 min',
    '3 min 20 s',
    '1 h',
    '2 d 4 h',
  ])
})

test('the language is the first supported one of the browser, and applies to formats', () => {
  expect([['de', 'zh-TW', 'en'], ['en-GB', 'zh'], ['fr']].map(preferredLanguage)).toEqual(['zh', 'en', 'en'])
  expect([formatRelative(0, 300_000), formatRelative(2_000, 0)]).toEqual(['5 min ago', 'in 2 s'])
  language.value = 'zh'
  expect([formatRelative(0, 300_000), formatCompact(12_000)]).toEqual(['5 分前', '1.2万'])
})

test('control, bidirectional and zero-width characters become visible, and other text stays', () => {
  expect(visible('a\u202Eb\u200B\u0000\n\uD800')).toBe('a\\u202Eb\\u200B\\u0000\\n\\uD800')
  expect(visible('<b>订单</b> 😀\n\tx\r', true)).toBe('<b>订单</b> 😀\n\tx\\r')
})
