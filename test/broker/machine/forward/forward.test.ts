import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { QueueOffset } from '../../../../src/base/brand.ts'
import type { Reply } from '../../../../src/broker/machine/commands.ts'
import { Harness } from '../support/harness.ts'
import { sendOf, storedMessage } from '../support/messages.ts'

const DONE = { type: 'done' }
const CHANGED = { type: 'changedMeanwhile' }
const [NORMAL, FIFO, DELAY, TRANSACTION, LITE, PRIORITY, MIXED] = [1, 2, 3, 4, 5, 6, 127]

function topics(harness: Harness, ...types: readonly number[]): void {
  harness.apply(
    types.map((messageType, i) => ({ type: 'createTopic', name: `t${i + 1}`, messageType, queueCount: 1 })),
  )
}

/** As a leader would: what stands in the queue of topic 1 from its place on, at most `max`. */
function forward(harness: Harness, start: number, max = 100, to = 2): Reply {
  const queue = harness.machine.topicById(1)?.queues[0] ?? 0
  const end = Math.min(harness.machine.queue(queue)?.nextOffset ?? 0, start + max)
  const messages: Uint8Array[] = []
  for (let at = start; at < end; at++) {
    messages.push(harness.bytesAt(harness.pointer(queue, at as QueueOffset)))
  }
  const parts = [{ queue, start: start as QueueOffset, end: end as QueueOffset }]
  return harness.one({ type: 'forward', from: 1, to, parts, messages })
}

/** The bodies that a topic of one queue holds, in order. */
function bodies(harness: Harness, topicId: number): string[] {
  const queue = harness.machine.topicById(topicId)?.queues[0] ?? 0
  const end = harness.machine.queue(queue)?.nextOffset ?? 0
  return Array.from({ length: end }, (_, at) => {
    const stored = harness.bytesAt(harness.pointer(queue, at as QueueOffset))
    return Buffer.from(stored.subarray(48)).toString()
  })
}

function send(harness: Harness, first: number, count: number): void {
  harness.one(
    sendOf(
      1,
      Array.from({ length: count }, (_, i) => storedMessage(first + i)),
    ),
  )
}

describe('a topic that is forwarded', () => {
  test('sends what it holds and what comes later, each once, whoever repeats the command', () => {
    const harness = new Harness()
    topics(harness, NORMAL, NORMAL)
    send(harness, 0, 3)
    expect(harness.one({ type: 'startForward', from: 1, to: 2, start: 'earliest' })).toEqual(DONE)
    expect(forward(harness, 0, 2)).toEqual(DONE)
    expect(forward(harness, 0, 2)).toEqual(CHANGED)
    harness.restart()
    send(harness, 3, 1)
    expect(harness.one({ type: 'startForward', from: 1, to: 2, start: 'latest' })).toEqual(DONE)
    expect(forward(harness, 2)).toEqual(DONE)
    expect(bodies(harness, 2)).toEqual(['body 0', 'body 1', 'body 2', 'body 3'])
    expect([...harness.machine.forwards()]).toMatchObject([{ from: 1, to: 2, forwarded: 4, missed: 0 }])
    expect(harness.machine.takeEffects().arrived).toContain(2)
  })

  test('keeps its position across a restart, also if its row was written before it advanced', () => {
    const harness = new Harness()
    topics(harness, NORMAL, NORMAL)
    send(harness, 0, 3)
    harness.one({ type: 'startForward', from: 1, to: 2, start: 'earliest' })
    harness.drain()
    expect(forward(harness, 0, 2)).toEqual(DONE)
    harness.restart()
    expect(forward(harness, 0)).toEqual(CHANGED)
    expect(forward(harness, 2)).toEqual(DONE)
    expect(bodies(harness, 2)).toEqual(['body 0', 'body 1', 'body 2'])
  })

  test('starts with what comes from then on when that is asked', () => {
    const harness = new Harness()
    topics(harness, NORMAL, NORMAL)
    send(harness, 0, 3)
    harness.one({ type: 'startForward', from: 1, to: 2, start: 'latest' })
    expect(forward(harness, 0)).toEqual(CHANGED)
    send(harness, 3, 1)
    expect(forward(harness, 3)).toEqual(DONE)
    expect(bodies(harness, 2)).toEqual(['body 3'])
  })

  test('counts what retention took before', () => {
    const harness = new Harness()
    topics(harness, NORMAL, NORMAL)
    send(harness, 0, 5)
    harness.one({ type: 'startForward', from: 1, to: 2, start: 'earliest' })
    const parts = [{ queue: 1, start: 0 as QueueOffset, end: 5 as QueueOffset }]
    const messages = [harness.bytesAt(harness.pointer(1, 4 as QueueOffset))]
    expect(harness.one({ type: 'forward', from: 1, to: 2, parts, messages })).toEqual(DONE)
    expect([...harness.machine.forwards()]).toMatchObject([{ forwarded: 1, missed: 4 }])
  })

  test('changes nothing when a part does not fit', () => {
    const harness = new Harness()
    topics(harness, NORMAL, NORMAL)
    send(harness, 0, 1)
    harness.one({ type: 'startForward', from: 1, to: 2, start: 'earliest' })
    const before = harness.machine.topicById(2)
    const fits = { queue: 1, start: 0 as QueueOffset, end: 1 as QueueOffset }
    for (const wrong of [
      { ...fits, end: 2 as QueueOffset },
      { ...fits, end: 0 as QueueOffset },
      { ...fits, queue: 2 },
      { ...fits, queue: 9 },
    ]) {
      const messages = [storedMessage(1)]
      expect(harness.one({ type: 'forward', from: 1, to: 2, parts: [wrong], messages })).toEqual(CHANGED)
    }
    expect(harness.machine.topicById(2)).toEqual(before)
    expect(bodies(harness, 2)).toEqual([])
  })

  test('is no longer when it is stopped or one of both is deleted, and may begin anew', () => {
    const harness = new Harness()
    topics(harness, NORMAL, NORMAL, NORMAL)
    send(harness, 0, 1)
    const start = { type: 'startForward', from: 1, to: 2, start: 'earliest' } as const
    harness.apply([start, { ...start, to: 3 }])
    forward(harness, 0)
    harness.drain()
    harness.apply([{ type: 'stopForward', from: 1, to: 2 }, { type: 'stopForward', from: 1, to: 2 }, start])
    harness.restart()
    expect(forward(harness, 0)).toEqual(DONE)
    expect(bodies(harness, 2)).toEqual(['body 0', 'body 0'])
    harness.one({ type: 'deleteTopic', name: 't2' })
    expect([...harness.machine.forwards()]).toMatchObject([{ to: 3 }])
    harness.one({ type: 'deleteTopic', name: 't1' })
    harness.restart()
    expect([...harness.machine.forwards()]).toEqual([])
  })

  test('keeps the queue of a message group', () => {
    const harness = new Harness()
    const fifo = { type: 'createTopic', messageType: FIFO } as const
    harness.apply([
      { ...fifo, name: 't1', queueCount: 1 },
      { ...fifo, name: 't2', queueCount: 4 },
      { type: 'startForward', from: 1, to: 2, start: 'earliest' },
    ])
    const hash = (7n << 32n) | 6n
    harness.one(sendOf(1, [storedMessage(1, 'a', { messageType: FIFO, hash })]))
    expect(forward(harness, 0)).toEqual(DONE)
    const queue = harness.machine.topicById(2)?.queues[2] ?? 0
    expect(harness.machine.entryInMemory(queue, 0 as QueueOffset)).toMatchObject({
      orderHash: 7,
      sinceSeconds: 0,
    })
  })
})

describe('a forward is refused', () => {
  const refusal = (harness: Harness, from: number, to: number): unknown => {
    const reply = harness.one({ type: 'startForward', from, to, start: 'earliest' })
    return reply.type === 'refused' ? reply.code : reply.type
  }

  test('between types that would lose order or priority', () => {
    const types = [NORMAL, FIFO, DELAY, TRANSACTION, LITE, PRIORITY, MIXED]
    const harness = new Harness()
    topics(harness, ...types)
    const others = types.map((_, from) => {
      const targets = types.flatMap((type, to) => (from === to ? [] : [[type, to] as const]))
      return targets
        .filter(([, to]) => {
          const reply = refusal(harness, from + 1, to + 1)
          harness.one({ type: 'stopForward', from: from + 1, to: to + 1 })
          return reply === 'done'
        })
        .map(([type]) => type)
    })
    expect(others).toEqual([[MIXED], [MIXED], [NORMAL, MIXED], [NORMAL, MIXED], [], [], []])
  })

  test('when messages would go round, and for a topic that is not there', () => {
    const harness = new Harness()
    topics(harness, NORMAL, NORMAL, NORMAL)
    expect(refusal(harness, 1, 1)).toBe('ILLEGAL_OPERATION')
    expect(refusal(harness, 1, 2)).toBe('done')
    expect(refusal(harness, 2, 3)).toBe('done')
    expect(refusal(harness, 3, 1)).toBe('ILLEGAL_OPERATION')
    expect(refusal(harness, 1, 3)).toBe('done')
    expect(refusal(harness, 1, 9)).toBe('TOPIC_NOT_FOUND')
  })

  test('to a topic of dead letters, which may be forwarded itself', () => {
    const harness = new Harness()
    harness.apply([
      { type: 'createTopic', name: '%DLQ%shop', messageType: NORMAL, queueCount: 1 },
      { type: 'createTopic', name: 'study', messageType: NORMAL, queueCount: 1 },
    ])
    expect(refusal(harness, 2, 1)).toBe('ILLEGAL_OPERATION')
    expect(refusal(harness, 1, 2)).toBe('done')
  })
})

test('whatever is tried in whatever order, the other topic holds each message once and in order', async () => {
  const step = fc.record({
    what: fc.constantFrom('send', 'forward', 'forward', 'restart'),
    start: fc.nat(12),
    max: fc.integer({ min: 1, max: 4 }),
  })
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const harness = new Harness({ dedupeIdsMax: 128, requestsMax: 128, endedTransactionsMax: 128 })
      topics(harness, NORMAL, NORMAL)
      harness.one({ type: 'startForward', from: 1, to: 2, start: 'earliest' })
      let sent = 0
      for (const { what, start, max } of steps) {
        if (what === 'restart') harness.restart()
        else if (what === 'forward') forward(harness, start, max)
        else {
          send(harness, sent, max)
          sent += max
        }
        const [known] = harness.machine.forwards()
        const done = known?.place(1) ?? 0
        expect(known?.forwarded).toBe(done)
        expect(bodies(harness, 2)).toEqual(bodies(harness, 1).slice(0, done))
      }
      harness.drain()
      expect(harness.tableDigest()).toBe(harness.digest)
    }),
    { numRuns: 100 },
  )
})
