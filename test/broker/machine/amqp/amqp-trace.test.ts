/** The trace steps of an AMQP grant. */
import { expect, test } from 'vitest'
import { traceAmqpBatch } from '../../../../src/broker/machine/amqp/amqp-trace.ts'
import type { TraceStep } from '../../../../src/broker/machine/tracer.ts'

const PART = { queue: 1, again: [1], expired: [2], start: 4, end: 7, offsets: [4], passed: [5] }
const BATCH = { operations: [{ type: 'grant', connection: 1, link: 2, parts: [PART] }] }

test.each([
  ['a redelivered message as granted', 1, 1, [{ type: 'granted', isNew: false }]],
  ['an expired claim as dropped', 1, 2, [{ type: 'dropped', isNew: false }]],
  ['nothing before its range', 1, 3, []],
  ['a new message as granted', 1, 4, [{ type: 'granted', isNew: true }]],
  ['nothing for a message that it leaves for other links', 1, 5, []],
  ['the rest of its range as dropped', 1, 6, [{ type: 'dropped', isNew: true }]],
  ['nothing after its range', 1, 7, []],
  ['nothing in another queue', 2, 4, []],
])('a grant traces %s', (_claim, queue, offset, expected) => {
  const steps: TraceStep[] = []
  traceAmqpBatch(BATCH, { queue, offset, isRepeat: () => false, add: (step) => void steps.push(step) })
  expect(steps).toMatchObject(expected)
})
