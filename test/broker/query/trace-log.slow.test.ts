/** `traceLog` over the entries that a machine has applied. */
import { expect, test } from 'vitest'
import type { LogPosition, Millis, QueueOffset } from '../../../src/base/brand.ts'
import type { Claim } from '../../../src/broker/machine/commands.ts'
import { plainPolicy } from '../../../src/broker/machine/catalog/group-policy.ts'
import { NEWEST_LEVEL } from '../../../src/broker/machine/levels.ts'
import { type LogTrace, traceLog } from '../../../src/broker/query/trace.ts'
import { Harness } from '../machine/support/harness.ts'
import { clientHash, requestKey, sendOf, storedMessage } from '../machine/support/messages.ts'

/** Group 1 reads topic 1, whose queue has two messages. */
function scene(): Harness {
  const harness = new Harness()
  harness.apply([
    { type: 'activate', level: NEWEST_LEVEL },
    { type: 'createTopic', name: 't', messageType: 1, queueCount: 1 },
    { type: 'createGroup', name: 'g', start: { from: 'default' }, ...plainPolicy(3) },
    { type: 'contact', group: 'g', topicId: 1, timeOffsets: [] },
    sendOf(1, [storedMessage(0), storedMessage(1)]),
  ])
  return harness
}

/** Traces the second message. */
function traceOf({ log, machine }: Harness): Promise<LogTrace> {
  async function* bodies(): AsyncGenerator<Uint8Array> {
    for (const { data } of log) yield data
  }
  const location = { queue: 1, offset: 1 as QueueOffset }
  return traceLog(bodies, 0 as LogPosition, [location], () => true, new AbortController().signal, {
    view: machine,
  })
}

test.each([
  { cursor: 0, types: ['delivered'] },
  { cursor: 1, types: [] },
])(
  'a claim that expects the cursor at $cursor instead of 0 leaves the events $types',
  async ({ cursor, types }) => {
    const harness = scene()
    const part = { queue: 1, start: cursor, end: 2, offsets: [1], again: [] }
    harness.one({
      type: 'claim',
      request: requestKey(7),
      client: clientHash(1),
      groupId: 1,
      invisibleMs: 30_000,
      autoRenew: false,
      parts: [part],
    } as unknown as Claim)
    expect((await traceOf(harness)).events.map(({ type }) => type)).toEqual(types)
  },
)

test.each([
  [10_000, 10_000],
  [-10_000, 0],
])('a retry with a delay of %i ms is due %i ms after its entry', async (delayMs, dueInMs) => {
  const harness = scene()
  harness.one({
    type: 'requeue',
    groupId: 1,
    source: { kind: 'request', request: requestKey(7) },
    target: 'retry',
    topicId: 0,
    dueMs: (harness.nowMs + delayMs) as Millis,
    stored: storedMessage(1),
  })
  expect((await traceOf(harness)).retries).toEqual([{ groupId: 1, dueMs: harness.nowMs + dueInMs }])
})
