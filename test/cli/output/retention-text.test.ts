import { expect, test } from 'vitest'
import { lossLines, retentionLines } from '../../../src/cli/output/retention-text.ts'

const NONE = { undelivered: 0, unacknowledged: 0, deadLetters: 0, lastAtMs: 0 }
const QUIET = { losses: NONE, groups: [], mqttLost: 0, mqttLostAtMs: 0 }

test('nothing is said without a loss, or without a report', () => {
  expect(retentionLines(QUIET)).toEqual([])
  expect([retentionLines(null), lossLines(null)]).toEqual([[], []])
})

test('losses are named by kind, with their groups', () => {
  const losses = { ...NONE, undelivered: 7, deadLetters: 1, lastAtMs: Date.UTC(2026, 0, 2) }
  expect(retentionLines({ ...QUIET, losses, groups: ['a', 'b'] })).toEqual([
    'Retention removed 7 undelivered messages and 1 unread dead letter, most recently at 2026-01-02T00:00:00.000Z.',
    'Most recently affected: a and b. See: dledger-cli group describe NAME',
  ])
})

test('losses of MQTT have a line of their own, with the command that finds their sessions', () => {
  expect(retentionLines({ ...QUIET, mqttLost: 3, mqttLostAtMs: Date.UTC(2026, 0, 2) })).toEqual([
    'Retention removed 3 undelivered MQTT messages, most recently at 2026-01-02T00:00:00.000Z. See: dledger-cli mqtt session list --lost',
  ])
})
