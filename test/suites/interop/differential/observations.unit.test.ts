import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { INTENDED, judge } from './intended.ts'
import { compare, type Recording } from './observations.ts'

/** A message that is sent in one period and read in the next. */
function recording(startMs: number, id: string, read: Record<string, string> = {}): Recording {
  const story = 'plain'
  const fields = { msgId: id.repeat(32), storeTimestamp: String(startMs + 1), flag: '7', ...read }
  return {
    broker: '127.0.0.1:10911',
    lines: [
      { story, period: 'send', startMs },
      { story, stage: 'result', fields: { msgId: id.repeat(32) } },
      { story, period: 'read', startMs: startMs + 100 },
      { story, stage: 'pulled', fields },
    ],
  }
}

const APACHE = recording(1_700_000_000_000, 'A')

test('other ids and times are no difference if they have the same relations', () => {
  expect(compare(APACHE, recording(1_800_000_000_000, 'B'))).toEqual({ differences: [], fields: 4 })
})

test.each([
  ['msgId', 'C'.repeat(32)],
  ['storeTimestamp', '1800000000100'],
  ['flag', '0'],
  ['properties.EXTRA', 'x'],
])('another %s is an unintended difference', (field, value) => {
  const { differences } = compare(APACHE, recording(1_800_000_000_000, 'B', { [field]: value }))
  expect(judge(differences).unintended).toMatchObject([{ stage: 'plain: pulled', field }])
})

test('the manual lists the intended differences', () => {
  const manual = readFileSync(new URL('../../../../docs/using/classic-clients.md', import.meta.url), 'utf8')
  const rows = manual.split('## Differences')[1]?.matchAll(/^\| ([^|]+) \|/gm) ?? []
  expect(Array.from(rows, ([, subject]) => subject)).toEqual(['Subject', ...Object.keys(INTENDED)])
})
