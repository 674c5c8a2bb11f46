import { expect, test } from 'vitest'
import { marked, originalOf } from '../../../src/ops/migrate/marks.ts'
import type { DelayedMessage } from '../../../src/ops/migrate/old-delays.ts'
import type { Peer, Range } from '../../../src/ops/migrate/peer.ts'
import { migrateTopic } from '../../../src/ops/migrate/topic-migration.ts'
import { type MessageRecord, readRecord } from '../../../src/frontends/classic/message/record-reader.ts'
import { recordOf } from './records.ts'

const ORIGIN = 'old/a/orders/0'

/** A broker with one queue, and no delayed messages or positions. */
function peerOf(records: readonly MessageRecord[], range: Range): Peer {
  return {
    range: async () => ({ ...range }),
    read: (_: unknown, { start, end }: Range) => records.slice(start, end),
    call: async () => ({ fields: {}, body: Buffer.alloc(0) }),
    position: async () => undefined,
  } as unknown as Peer
}

test('copies that retention deletes before the end of the run are missing', async () => {
  const queue = { topic: 'orders', queueId: 0 }
  const originals = [0, 1, 2].map((offset) => recordOf(offset, { UNIQ_KEY: `m${offset}` }))
  const copies = originals.map((one, at) => readRecord(marked(originalOf(one, 'orders'), ORIGIN, at)))
  const [unconsumed, retained] = [
    { start: 0, end: 3 },
    { start: 0, end: 3 },
  ]
  const old = { origin: ORIGIN, queue, unconsumed, positions: new Map([['g', 1]]), firstTopic: undefined }
  const from = [{ ...old, peer: peerOf(originals, unconsumed) }]
  const proof = await migrateTopic(
    { topic: 'orders', groups: ['g'], from, delayed: [], to: [{ peer: peerOf(copies, retained), queue }] },
    { dryRun: true, force: false, onRead: () => undefined, onStored: () => undefined },
  )
  expect(await proof()).toMatchObject({ verified: 3, missing: 0 })
  retained.start = 2
  expect(await proof()).toMatchObject({ verified: 1, missing: 2, groups: [{ waiting: 1, missing: 1 }] })
})

test.each([true, false])('a delayed message without a copy is missing (dry run: %s)', async (dryRun) => {
  const queue = { topic: 'orders', queueId: 0 }
  // The old broker has deleted the message since it was listed.
  const broker = { peer: { read: () => [] } }
  const delayed = [
    { ...queue, broker, offset: 0, dueMs: 1, digest: 'd', target: queue } as unknown as DelayedMessage,
  ]
  const job = { topic: 'orders', groups: [], from: [], delayed, to: [] }
  const proof = await migrateTopic(job, { dryRun, force: false, onRead() {}, onStored() {} })
  expect(await proof()).toMatchObject({ delayed: 1, verified: 0, missing: 1, problems: [] })
})

test.each([
  ['a copy with another delay', [{ dueMs: 9_000 }], 2],
  ['the copy of a send without a delay', [0], 2],
  ['its own copy', [0, { dueMs: 9_000 }, { dueMs: 20_000 }], 0],
])(
  'a message that was sent with several delays is counted by its delay beside %s',
  async (_, marks, missing) => {
    const queue = { topic: 'orders', queueId: 0 }
    const original = originalOf(recordOf(0, { UNIQ_KEY: 'reminder' }), 'orders')
    const copies = marks.map((at) => readRecord(marked(original, ORIGIN, at)))
    const unconsumed = { start: 0, end: 1 }
    const peer = peerOf([original.record], unconsumed)
    const from = [{ origin: ORIGIN, peer, queue, unconsumed, positions: new Map(), firstTopic: undefined }]
    const delayed = [9_000, 20_000].map((dueMs) => ({ dueMs, digest: original.digest }) as DelayedMessage)
    const to = [{ peer: peerOf(copies, { start: 0, end: copies.length }), queue }]
    const proof = await migrateTopic(
      { topic: 'orders', groups: [], from, delayed, to },
      { dryRun: true, force: false, onRead() {}, onStored() {} },
    )
    expect(await proof()).toMatchObject({ missing })
  },
)

test.each([
  ['before', { dueMs: 900 }],
  ['after', 0],
])('a message that becomes due during the run counts once if it was copied %s that', async (_, mark) => {
  const queue = { topic: 'orders', queueId: 0 }
  const original = originalOf(recordOf(0, { UNIQ_KEY: 'reminder' }), 'orders')
  const copies = [mark, { dueMs: 9_000 }].map((at) => readRecord(marked(original, ORIGIN, at)))
  const unconsumed = { start: 0, end: 1 }
  const peer = peerOf([original.record], unconsumed)
  const from = [{ origin: ORIGIN, peer, queue, unconsumed, positions: new Map(), firstTopic: undefined }]
  const delayed = [900, 9_000].map((dueMs) => ({ dueMs, digest: original.digest }) as DelayedMessage)
  const to = [{ peer: peerOf(copies, { start: 0, end: 2 }), queue }]
  const proof = await migrateTopic(
    { topic: 'orders', groups: [], from, delayed, to },
    { dryRun: true, force: false, onRead() {}, onStored() {} },
  )
  expect(await proof()).toMatchObject({ unconsumed: 1, delayed: 1, verified: 2, missing: 0 })
})

test.each([
  [0, 6],
  [2, 3],
  [3, 2],
  [undefined, 8],
])('a group whose old offset is lost continues at its new position %s', async (position, unconsumed) => {
  const queue = { topic: 'orders', queueId: 0 }
  const originals = Array.from({ length: 8 }, (_, offset) => recordOf(offset, { UNIQ_KEY: `m${offset}` }))
  const copies = [2, 3, 5].map((at, newOffset) =>
    readRecord(marked(originalOf(recordOf(newOffset, { UNIQ_KEY: `m${at}` }), 'orders'), ORIGIN, at)),
  )
  const all = { start: 0, end: 8 }
  const old = { origin: ORIGIN, queue, unconsumed: all, positions: new Map([['g', 0]]), lostGroups: ['g'] }
  const from = [{ ...old, peer: peerOf(originals, all), firstTopic: undefined }]
  const peer = Object.assign(peerOf(copies, { start: 0, end: 3 }), { position: async () => position })
  const proof = await migrateTopic(
    { topic: 'orders', groups: ['g'], from, delayed: [], to: [{ peer, queue }] },
    { dryRun: true, force: false, onRead() {}, onStored() {} },
  )
  expect(await proof()).toMatchObject({ unconsumed, groups: [{ unconsumed }] })
})
