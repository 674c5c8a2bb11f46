import { expect, test } from 'vitest'
import {
  checkConservation,
  type ConservationFindings,
  type ConservationHistory,
  type ConservationRules,
  type OwedMessage,
  type Subscription,
} from '../../../../jepsen-like/checkers/conservation.ts'

const RULES: ConservationRules = { retentionMs: 1_000, clockErrorMs: 0, judgedMin: 0 }
const MESSAGE: OwedMessage = { key: 'm', topic: 't', sentMs: 100, owedMs: 110 }
const GROUP: Subscription = { group: 'g', topic: 't', drains: [{ startMs: 5_000, endMs: 6_000 }] }

/** Judges one message that one group never received, with the given changes. */
function check(
  history: Partial<ConservationHistory>,
  rules: Partial<ConservationRules> = {},
): ConservationFindings {
  const base = { messages: [MESSAGE], subscriptions: [GROUP], deliveries: [], removals: [] }
  return checkConservation({ ...base, ...history }, { ...RULES, ...rules })
}

function removedAt(atMs: number, logBytes = 0): Pick<ConservationHistory, 'removals'> {
  return { removals: [{ key: 'm', atMs, logBytes }] }
}

test('a message is counted once for a group, however often it is delivered', () => {
  const delivery = { key: 'm', group: 'g' }
  expect(check({ deliveries: [delivery, delivery] })).toMatchObject({ verdict: true, delivered: 1 })
})

test('a message that was read from the dead-letter queue is accounted for', () => {
  const findings = check({ deliveries: [{ key: 'm', group: 'g', deadLetter: true }] })
  expect(findings).toMatchObject({ verdict: true, delivered: 0, deadLettered: 1 })
})

test('delivery to one group does not excuse another', () => {
  const subscriptions = [GROUP, { ...GROUP, group: 'h' }]
  expect(check({ subscriptions, deliveries: [{ key: 'm', group: 'g' }] })).toMatchObject({
    verdict: false,
    lost: [{ key: 'm', group: 'h', description: 'm of t never reached h: it is still in the log' }],
  })
})

test('a group is owed only its own topic, from its start on', () => {
  expect(check({ subscriptions: [{ ...GROUP, topic: 'other' }] }).verdict).toBe(true)
  expect(check({ subscriptions: [{ ...GROUP, fromMs: 101 }] }).verdict).toBe(true)
  expect(check({ subscriptions: [{ ...GROUP, fromMs: 100 }] }).verdict).toBe(false)
})

test('a message has expired if it left the log no earlier than the retention time allows', () => {
  expect(check(removedAt(1_100))).toMatchObject({ verdict: true, expired: 1 })
  expect(check(removedAt(1_099)).lost[0]?.description).toContain('gone at an age of 999 ms')
  expect(check(removedAt(1_099), { clockErrorMs: 1 }).verdict).toBe(true)
})

test('the age of a delayed message counts from its due time', () => {
  const messages = [{ ...MESSAGE, availableMs: 2_000, owedMs: 2_000 }]
  expect(check({ messages, ...removedAt(2_999) }).verdict).toBe(false)
  expect(check({ messages, ...removedAt(3_000) }).verdict).toBe(true)
})

test('a young message has expired if the log was over its size limit', () => {
  expect(check(removedAt(200, 4_097), { retentionBytes: 4_096 })).toMatchObject({ verdict: true, expired: 1 })
  expect(check(removedAt(200, 4_096), { retentionBytes: 4_096 }).verdict).toBe(false)
})

test('a message that a drain missed while it was young is lost, even if it expires later', () => {
  const subscriptions = [{ ...GROUP, drains: [...GROUP.drains, { startMs: 200, endMs: 500 }] }]
  const findings = check({ subscriptions, ...removedAt(4_000, 9_000) }, { retentionBytes: 4_096 })
  expect(findings.lost[0]?.description).toContain('while the log still held it')
})

test('a message in a segment that is over the size limit but not yet deleted has expired', () => {
  const history = (logEnd: number): Partial<ConservationHistory> => ({
    messages: [{ ...MESSAGE, segmentStart: 1_000 }],
    subscriptions: [{ ...GROUP, drains: [{ startMs: 200, endMs: 500, logEnd }] }],
    ...removedAt(600, 9_000),
  })
  expect(check(history(5_097), { retentionBytes: 4_096 }).verdict).toBe(true)
  expect(check(history(5_096), { retentionBytes: 4_096 }).verdict).toBe(false)
})

test('the size limit does not excuse a message that was already in flight or parked', () => {
  const polled = (startMs: number): Partial<ConservationHistory> => ({
    subscriptions: [{ ...GROUP, emptyPolls: [{ startMs, endMs: startMs + 50 }] }],
    ...removedAt(600, 9_000),
  })
  expect(check(polled(200), { retentionBytes: 4_096 }).verdict).toBe(false)
  expect(check(polled(100), { retentionBytes: 4_096 }).verdict).toBe(true)
  expect(check(polled(700), { retentionBytes: 4_096 }).verdict).toBe(true)
})

test('a message that no drain followed makes the verdict unknown', () => {
  const findings = check({ messages: [{ ...MESSAGE, owedMs: 5_001 }] })
  expect(findings).toMatchObject({ verdict: 'unknown', undrained: 1, lost: [] })
})

test('a run in which everything expired proves nothing', () => {
  expect(check(removedAt(2_000), { judgedMin: 1 }).verdict).toBe('unknown')
})
