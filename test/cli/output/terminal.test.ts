/** What reaches a terminal, and what reaches a pipe. */
import { afterEach, expect, test, vi } from 'vitest'
import { bytesProgressText } from '../../../src/ops/format.ts'
import { startProgress } from '../../../src/cli/output/progress.ts'
import {
  bold,
  CLEAR_SCREEN,
  type OutputStream,
  writeBytes,
  writeText,
} from '../../../src/cli/output/terminal.ts'
import { tableText } from '../../../src/cli/output/text-table.ts'

const CONTROLS = 'a\u001b[2J\u001b]0;title\u0007\r\u0000\u007f\u009b\u202e\u2066z'
const ESCAPED = String.raw`a\u001b[2J\u001b]0;title\u0007\u000d\u0000\u007f\u009b\u202e\u2066z`

function written(isTTY: boolean, use: (stream: OutputStream) => void): Buffer {
  const chunks: Buffer[] = []
  use({ isTTY, write: (data) => chunks.push(Buffer.from(data)) })
  return Buffer.concat(chunks)
}

const shown = (isTTY: boolean, text: string): string => written(isTTY, (to) => writeText(to, text)).toString()

afterEach(() => {
  vi.unstubAllEnvs()
})

test('a terminal gets control characters escaped, and a pipe gets them unchanged', () => {
  expect(shown(true, CONTROLS)).toBe(ESCAPED)
  expect(shown(false, CONTROLS)).toBe(CONTROLS)
  expect(shown(true, 'é 消息 👩‍💻\tb\n')).toBe('é 消息 👩‍💻\tb\n')
})

test('JSON on a terminal keeps its value', () => {
  expect(JSON.parse(shown(true, JSON.stringify(CONTROLS)))).toBe(CONTROLS)
})

test('our own sequences reach a terminal, and the same sequences in user text do not', () => {
  vi.stubEnv('NO_COLOR', '')
  vi.stubEnv('FORCE_COLOR', '1')
  expect(shown(true, CLEAR_SCREEN + bold('\u001b[1mx'))).toBe(
    '\u001b[H\u001b[J\u001b[1m\\u001b[1mx\u001b[22m',
  )
  expect(shown(false, bold('x'))).toBe('\u001b[1mx\u001b[22m')
})

test('raw bytes are unaltered in a pipe and escaped on a terminal', () => {
  const bytes = Buffer.from([0xff, 0x1b])
  expect(written(false, (to) => writeBytes(to, bytes))).toEqual(bytes)
  expect(written(true, (to) => writeBytes(to, bytes)).toString()).toBe('\ufffd\\u001b')
})

test('a cell cannot add a row to a table on a terminal', () => {
  const columns = ['A', 'B'].map((head) => ({ head, worth: 1, cell: (row: string) => row }))
  expect(tableText(columns, ['x\n\u0007'], 80)).toBe('A          B\nx\\n\\u0007  x\\n\\u0007')
})

test.each([
  [false, 'at 2000\nat 4000\n'],
  [true, ['at 1000', 'at 2000', 'at 2500', 'at 4000', ''].join('\u001b[2K\u001b[G')],
])('progress is rate-limited, and erased on a terminal (terminal: %s)', (isTTY, expected) => {
  const output = written(isTTY, (stream) => {
    let nowMs = 0
    using progress = startProgress(stream, () => nowMs)
    for (nowMs of [100, 1_000, 2_000, 2_100, 2_500, 4_000]) progress.update(`at ${nowMs}`)
  })
  expect(output.toString()).toBe(expected)
})

test('progress in bytes has a percentage when the total is known', () => {
  expect([bytesProgressText(1_024), bytesProgressText(1_024, 4_096)]).toEqual([
    '1.0 KiB',
    '1.0 KiB of 4.0 KiB (25%)',
  ])
})

test('a pipe gets no progress line twice in a row', () => {
  let nowMs = 0
  const output = written(false, (to) => {
    const progress = startProgress(to, () => (nowMs += 5_000))
    for (const text of 'aaba') progress.update(text)
  })
  expect(output.toString()).toBe('a\nb\na\n')
})
