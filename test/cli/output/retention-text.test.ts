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

test('holders of overdue messages are listed with a remedy, and a client id stays on its line and in one word', () => {
  const sizes = { messages: 2, bytes: 2048, isAbsent: true }
  const holders = [
    { kind: 'subscription', name: 'g', topic: 't', ...sizes, idleMs: 7_200_000 },
    { kind: 'subscription', name: 'JMS_SUB_1', topic: 't', jmsSubscriptionId: 7, ...sizes, isAbsent: false },
    { kind: 'subscription', name: 'g', topic: '%RETRY%g', ...sizes },
    { kind: 'mqttSession', name: 'a\n$(b)', ...sizes },
    { kind: 'deadLetters', ...sizes },
  ]
  const lines = retentionLines({ ...QUIET, overdue: { bytes: 4096, holderCount: 6, holders } }, 3)
  expect(lines).toEqual(
    [
      /^Retention rolled back 3 parked transactions/,
      /^Overdue: 4.*KiB .* for 6 holders\. .* The largest 5:$/,
      /^ {2}consumer group g in topic t: 2 messages, 2.*KiB, absent, no progress for 2h/,
      /subscription delete g t$/,
      /, progressing$/,
      /amqp subscription delete 7$/,
      /, absent$/,
      /topic purge %RETRY%g$/,
      /^ {2}MQTT session a\\n\$\(b\): /,
      /mqtt session delete 'a\\n\$\(b\)'$/,
      /dead letters of consumer group \(hidden\): /,
      /dlq redrive NAME$/,
    ].map((pattern) => expect.stringMatching(pattern)),
  )
})
