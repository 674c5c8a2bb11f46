/** A purge and a compaction give the space of one topic back, and every other message survives them. */
import { describe, expect, test } from 'vitest'
import { queueOffset } from '../../../../src/base/brand.ts'
import { Prng } from '../../../../src/base/prng.ts'
import type { ReceivedMessage, SendRequest } from '../../../../src/broker/leader-port.ts'
import {
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_TRANSACTION,
} from '../../../../src/broker/machine/catalog/topics.ts'
import { encodeCommand, parseTransactionId } from '../../../../src/broker/machine/index.ts'
import {
  encodeAppend,
  encodeAppendBody,
  encodeLedgerCommand,
} from '../../../../src/broker/machine/ledger/index.ts'
import { MessageIndex } from '../../../../src/broker/query/message-index.ts'
import { Queries } from '../../../../src/broker/query/queries.ts'
import { SettingsOperations } from '../../../../src/broker/settings/settings-operations.ts'
import { EntryReader } from '../../../../src/broker/ledger/entry-reader.ts'
import { restoreBackupOf } from '../../../support/simulated/derived-data.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'
import {
  bodyText,
  delayed,
  groupRequest,
  half,
  message,
  requestKey,
  SimBroker,
  type SimBrokerOptions,
  typed,
} from '../../../support/simulated/sim-broker.ts'
import { SimKv } from '../../../support/simulated/sim-kv.ts'
import { storedFor } from '../../../support/stored.ts'
import { LiteWorld } from '../../support/lite-world.ts'
import { movedMessages } from '../../support/retention-world.ts'

const SEGMENT_BYTES = 1 << 17
const SEGMENT_MESSAGES = 800
const RESERVE_BYTES = 1 << 22
const MINUTE_MS = 60_000
const HOUR_MS = 3_600_000
const OPTIONS = {
  tickMs: 250,
  segmentBytes: SEGMENT_BYTES,
  diskReserveBytes: RESERVE_BYTES,
  retention: { hours: 3, bytes: undefined, awayBytes: 0 },
}
const TEN_SEGMENTS = { retention: { ...OPTIONS.retention, bytes: 10 * SEGMENT_BYTES }, countsOnlyLog: true }
const REQUEST = { ignoreLagging: false }

let serial = 0

/** Sends numbered messages with the current store time, and returns their bodies. */
async function fill(sim: SimBroker, topic: string, count: number): Promise<string[]> {
  const bodies = Array.from({ length: count }, () => String(++serial).padEnd(100, '.'))
  for (let at = 0; at < count; at += 200) {
    const storedAtMs = sim.broker.storeTime()
    await send(sim, ...bodies.slice(at, at + 200).map((body) => message(topic, body, '', storedAtMs)))
  }
  return bodies
}

/** Sends messages until the log ends after this many segments, and returns their number. */
async function fillTo(sim: SimBroker, topic: string, segments: number): Promise<number> {
  let count = 0
  while (sim.broker.log.retained.span.end < segments * SEGMENT_BYTES)
    count += (await fill(sim, topic, 100)).length
  return count
}

async function send(sim: SimBroker, ...requests: readonly SendRequest[]): Promise<void> {
  await sim.finish(Promise.all(requests.map((request) => sim.broker.operations.send(request))))
}

async function ack(sim: SimBroker, messages: readonly ReceivedMessage[]): Promise<readonly boolean[]> {
  const receipts = messages.map(({ receipt }) => receipt)
  return sim.finish(sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }))
}

async function drain(sim: SimBroker, topic: string, group = 'g'): Promise<string[]> {
  const bodies: string[] = []
  for (;;) {
    const got = await sim.finish(sim.receive({ topic, group, messagesMax: 500 }))
    if (got.length === 0) return bodies
    bodies.push(...got.map(bodyText))
    await ack(sim, got)
  }
}

async function start(options: SimBrokerOptions = {}): Promise<SimBroker> {
  const sim = await SimBroker.start({ ...OPTIONS, ...options })
  for (const [name, type] of [
    ['t', MESSAGE_TYPE_NORMAL],
    ['noisy', MESSAGE_TYPE_NORMAL],
    ['fifo', MESSAGE_TYPE_FIFO],
    ['later', MESSAGE_TYPE_DELAY],
    ['half', MESSAGE_TYPE_TRANSACTION],
  ] as const) {
    await sim.finish(sim.admin.createTopic(name, type, 1))
  }
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  await sim.finish(sim.admin.createGroup({ ...groupRequest('ordered', 'earliest', 0, 9), fifo: true }))
  return sim
}

/** Leaves the first of three ordered messages in flight, and the others parked behind it. */
async function park(sim: SimBroker): Promise<void> {
  const lane = { messageType: MESSAGE_TYPE_FIFO, hash: 7n << 32n }
  await send(sim, ...['f0', 'f1', 'f2'].map((body) => typed('fifo', body, lane)))
  const request = { topic: 'fifo', group: 'ordered', invisibleMs: 10 * MINUTE_MS }
  await sim.finish(sim.receive({ ...request, messagesMax: 1 }))
  await sim.finish(sim.receive(request))
  expect(sim.broker.machine.counts.parked).toBe(2)
}

async function deadLetter(sim: SimBroker, topic: string): Promise<string[]> {
  const got = await sim.finish(sim.receive({ topic, messagesMax: 1 }))
  for (const { receipt } of got) {
    const request = { requestKey: requestKey(), clientId: 'client', group: 'g', topic, messageId: '' }
    await sim.finish(sim.broker.deadLetters.forward({ ...request, receipt }))
  }
  return got.map(bodyText)
}

/** Stores live data of every kind between four segments of a purged topic. Returns the check that all of it is there. */
async function populate(sim: SimBroker): Promise<(after: SimBroker) => Promise<void>> {
  const { operations, log, retention } = sim.broker
  const bodies = await fill(sim, 't', 500)
  const dead = await deadLetter(sim, 't')
  const held = await sim.finish(sim.receive({ messagesMax: 2, invisibleMs: HOUR_MS }))
  await park(sim)
  // The messages of the lane stay only because their group holds them.
  const [lane] = sim.broker.machine.topic('fifo').queues
  await sim.finish(log.propose(encodeCommand({ type: 'trim', queues: [{ queue: lane, minOffset: 3 }] })))
  const now = sim.broker.now()
  await send(sim, delayed('later', 'due', now + 1_000), delayed('later', 'pending', now + 10 * MINUTE_MS))
  const [open] = await sim.finish(operations.send(half('half', 'open', HOUR_MS)))
  const limits = { entriesMax: 100, bytesMax: 1 << 15, ageMsMax: 0, dropOldest: false }
  await sim.finish(log.propose(encodeLedgerCommand({ type: 'createLedger', name: 'l', retention: limits })))
  const entry = encodeAppendBody({ expectedLast: null, key: null }, [0, 5], [Buffer.from('entry')], 5)
  await sim.finish(log.propose(encodeAppend(1, entry)))
  for (let segment = 0; segment < 4; segment++) {
    await fill(sim, 'noisy', SEGMENT_MESSAGES)
    bodies.push(...(await fill(sim, 't', 20)))
  }
  await sim.run(12_000, 1_000)
  expect([...sim.broker.machine.stranded()]).toHaveLength(3)
  await sim.finish(retention.purge.run('noisy'))

  return async (after) => {
    const { machine, reader } = after.broker
    // A cache could still serve bytes from below the floor, so delivery alone does not show that they were moved.
    for (const { queue, minOffset, nextOffset } of machine.queues()) {
      for (let offset: number = minOffset; offset < nextOffset; offset++) {
        expect(await reader.readablePointer(queue, queueOffset(offset))).toBeDefined()
      }
    }
    expect(await ack(after, held)).toEqual([true, true])
    expect(await drain(after, 't')).toEqual(bodies.slice(3))
    expect(await drain(after, '%DLQ%g')).toEqual(dead)
    const id = parseTransactionId(open?.transactionId ?? '') ?? expect.fail('a half message has an id')
    await after.finish(after.broker.operations.endTransaction({ topic: 'half', id, resolution: 'commit' }))
    expect(await drain(after, 'half')).toEqual(['open'])
    await after.run(11 * MINUTE_MS, 10_000)
    expect(await drain(after, 'later')).toEqual(['due', 'pending'])
    expect(await drain(after, 'fifo', 'ordered')).toEqual(['f0', 'f1', 'f2'])
    const entries = await after.finish(new EntryReader(after.ledgers, after.broker.log).entries(1, 1, 1, 100))
    expect(entries.map(({ body }) => Buffer.from(body).toString())).toEqual(['entry'])
    expect([machine.losses().size, after.broker.unreadable.count, machine.faults()]).toEqual([0, 0, []])
  }
}

/** Runs a whole compaction as the CLI does, and returns the bytes that its plan promised. */
async function compact(sim: SimBroker): Promise<number> {
  const { compaction } = sim.broker.retention
  const { target, freedBytes } = await sim.finish(compaction.plan(REQUEST))
  while ((await sim.finish(compaction.step({ ...REQUEST, target }))) < target);
  return freedBytes
}

/** Runs a whole compaction, and returns the size of its commands in segments, without the unused ends of segments. */
async function compactAndMeasure(sim: SimBroker): Promise<number> {
  const { log } = sim.broker
  const { propose } = log
  let bytes = 0
  const counting: typeof propose = (command) => {
    bytes += command.size
    return propose(command)
  }
  Object.assign(log, { propose: counting })
  await compact(sim)
  return bytes / SEGMENT_BYTES
}

function crash(sim: SimBroker, options: SimBrokerOptions = {}): Promise<SimBroker> {
  sim.crash(new Prng(1))
  return SimBroker.start({ ...OPTIONS, ...options, after: sim })
}

function logBytes(sim: SimBroker): number {
  const { span } = sim.broker.log.retained
  return span.end - span.start
}

function messageCount(sim: SimBroker, topic: string): number {
  return sim.admin.describeTopic(topic).summary.messageCount
}

describe('a compaction', () => {
  test('frees what it promised on a disk whose reserve is exhausted, and loses nothing', async () => {
    const sim = await start()
    const check = await populate(sim)
    const { usedBytes } = sim.disk
    sim.disk.capacityBytes = usedBytes + RESERVE_BYTES / 16 + 1.5 * SEGMENT_BYTES
    await sim.run(3_000, 1_000)
    expect(sim.broker.groupSpace.isReserveExhausted).toBe(true)
    await sim.finish(sim.broker.retention.purge.run('noisy'))
    const before = logBytes(sim)
    const promised = await compact(sim)
    expect(promised).toBeGreaterThan(2 * SEGMENT_BYTES)
    expect(before - logBytes(sim)).toBeGreaterThan(0.9 * promised)
    expect(sim.disk.usedBytes).toBeLessThan(usedBytes)
    sim.disk.capacityBytes += RESERVE_BYTES
    await sim.run(30_000, 1_000)
    await check(sim)
  })

  test.each([
    ['a crash', crash],
    ['a backup and a restore', (sim: SimBroker) => restoreBackupOf(sim, OPTIONS)],
  ])('that is complete survives %s, and a second one', async (_, reopen) => {
    const sim = await start()
    const check = await populate(sim)
    await compact(sim)
    const after = await reopen(sim)
    await fill(after, 'noisy', 2 * SEGMENT_MESSAGES)
    await after.finish(after.admin.deleteTopic('noisy'))
    expect(await compact(after)).toBeGreaterThan(SEGMENT_BYTES)
    await check(after)
  })

  test.each([
    ['a crash', crash],
    ['a backup and a restore', (sim: SimBroker) => restoreBackupOf(sim, OPTIONS)],
  ])('that is cut off by %s is completed by the next leader, which trims nothing', async (_, reopen) => {
    const sim = await start()
    const check = await populate(sim)
    const { log, machine, retention } = sim.broker
    const { propose } = log
    // The leader gets no further than its first copies.
    const cutOff: typeof propose = (command) =>
      machine.isCompacting && machine.movedCount > 0 ? Promise.reject(new Error('cut off')) : propose(command)
    Object.assign(log, { propose: cutOff })
    await expect(sim.finish(retention.compaction.step({ ...REQUEST, target: 1 }))).rejects.toThrow('cut off')
    const after = await reopen(sim)
    expect(after.broker.machine.isCompacting).toBe(true)
    await after.run(30_000, 1_000)
    expect(after.broker.log.retained.span.start).toBe(SEGMENT_BYTES)
    await check(after)
  })

  test('is refused before it writes anything if the copies do not fit the disk', async () => {
    const sim = await start()
    await populate(sim)
    const { usedBytes } = sim.disk
    sim.disk.capacityBytes = usedBytes + RESERVE_BYTES / 16 + 1_000
    const { compaction } = sim.broker.retention
    expect(await sim.finish(compaction.plan(REQUEST))).toMatchObject({ target: 0, limit: 'diskSpace' })
    const step = sim.finish(compaction.step({ ...REQUEST, target: 1 }), 100)
    await expect(step).rejects.toMatchObject({ code: 'DISK_FULL' })
    expect(sim.broker.machine.floors).toEqual({ position: 0, rising: 0 })
    expect(movedMessages(sim.broker.machine)).toBe(0)
  })

  test('leaves a moved message to be found by id and key, in an index that is built afterwards', async () => {
    const sim = await start()
    const stored = storedFor({ messageId: 'id', keys: ['key'] }, {}, 'body')
    new DataView(stored.buffer, stored.byteOffset).setBigUint64(40, BigInt(sim.broker.storeTime()))
    await send(sim, { ...message('t', ''), messages: [stored], bytes: stored.byteLength })
    await fillTo(sim, 'noisy', 2.5)
    await sim.finish(sim.broker.retention.purge.run('noisy'))
    await compact(sim)
    const after = await crash(sim)
    const { machine: view, reader } = after.broker
    expect(movedMessages(view)).toBe(1)
    const index = await MessageIndex.open({
      scheduler: sim.broker.scheduler,
      view,
      reader,
      applied: () => view.appliedIndex,
      clock: after.clock,
      logger: new QuietLogger(),
      kv: new SimKv(),
      recreate: () => Promise.resolve(new SimKv()),
    })
    const stop = new AbortController()
    const running = index.run(stop.signal)
    const queries = new Queries({ view, reader, index, matcher: sim.broker.matcher })
    const query = { topic: 't', key: 'key', beginMs: 0, endMs: Number.POSITIVE_INFINITY, messagesMax: 9 }
    const found = [{ topic: 't', offset: 0 }]
    expect(await after.finish(queries.byId('id', null, stop.signal))).toMatchObject(found)
    expect(await after.finish(queries.byKey(query, stop.signal))).toMatchObject(found)
    const { stored: read = [] } = (await after.finish(queries.at('t', 0, 0))) ?? {}
    expect([...read]).toEqual([...stored])
    stop.abort()
    await after.finish(running)
  })

  test('never takes the newest segment', async () => {
    const sim = await start()
    const step = sim.finish(sim.broker.retention.compaction.step({ ...REQUEST, target: 1 }))
    await expect(step).rejects.toMatchObject({ code: 'CONDITION_FAILED' })
  })

  test('leaves each message its own retention time', async () => {
    const sim = await start()
    await fill(sim, 't', 10)
    await sim.run(HOUR_MS, MINUTE_MS)
    const younger = await fill(sim, 't', 10)
    await fill(sim, 'noisy', 2 * SEGMENT_MESSAGES)
    await sim.run(HOUR_MS, MINUTE_MS)
    await sim.finish(sim.admin.deleteTopic('noisy'))
    await compact(sim)
    expect(movedMessages(sim.broker.machine)).toBe(20)
    await sim.run(HOUR_MS - 5 * MINUTE_MS, MINUTE_MS)
    expect(messageCount(sim, 't')).toBe(20)
    await sim.run(10 * MINUTE_MS, MINUTE_MS)
    expect(await drain(sim, 't')).toEqual(younger)
    await sim.run(HOUR_MS, MINUTE_MS)
    expect([messageCount(sim, 't'), movedMessages(sim.broker.machine)]).toEqual([0, 0])
  })

  test('does not make the size limit take the moved messages early', async () => {
    const sim = await start({ retention: { ...OPTIONS.retention, bytes: 6 * SEGMENT_BYTES } })
    await fill(sim, 'noisy', SEGMENT_MESSAGES)
    await fill(sim, 't', 1.5 * SEGMENT_MESSAGES)
    await fill(sim, 'noisy', 2 * SEGMENT_MESSAGES)
    await sim.finish(sim.broker.retention.purge.run('noisy'))
    await compact(sim)
    expect(movedMessages(sim.broker.machine)).toBe(1.5 * SEGMENT_MESSAGES)
    while (logBytes(sim) <= 6 * SEGMENT_BYTES) await fill(sim, 'noisy', 200)
    await sim.run(30_000, 1_000)
    expect(messageCount(sim, 't')).toBe(1.5 * SEGMENT_MESSAGES)
    await fill(sim, 'noisy', 2 * SEGMENT_MESSAGES)
    await sim.run(30_000, 1_000)
    expect([messageCount(sim, 't'), sim.broker.machine.faults()]).toEqual([0, []])
  })

  test('does not make the size limit take messages that it did not move early', async () => {
    const sim = await start(TEN_SEGMENTS)
    await fillTo(sim, 't', 3)
    await fillTo(sim, 'noisy', 6)
    await sim.finish(sim.admin.createTopic('unread', MESSAGE_TYPE_NORMAL, 1))
    await sim.finish(sim.broker.retention.purge.run('noisy'))
    const unread = await fillTo(sim, 'unread', 9)
    const copiedSegments = await compactAndMeasure(sim)
    // Without the compaction, the log would end at 14.5 segments, and so keep segments 5 and later.
    await fillTo(sim, 'noisy', 14.5 + copiedSegments)
    await sim.run(30_000, 1_000)
    expect(messageCount(sim, 'unread')).toBe(unread)
    await fillTo(sim, 'noisy', 16.5 + copiedSegments)
    const after = await crash(sim, TEN_SEGMENTS)
    await after.run(30_000, 1_000)
    expect(after.broker.machine.floors.position).toBe(7 * SEGMENT_BYTES)
    // The limit is exact again once the copies are deleted.
    await fillTo(after, 'noisy', 25.5)
    await after.run(30_000, 1_000)
    expect(after.broker.machine.floors.position).toBe(16 * SEGMENT_BYTES)
  })

  test('does not make the purge of a moved topic expire the other moved messages', async () => {
    const sim = await start(TEN_SEGMENTS)
    await sim.finish(sim.admin.createTopic('large', MESSAGE_TYPE_NORMAL, 1))
    await fillTo(sim, 'large', 4)
    await fillTo(sim, 'noisy', 5)
    const unread = await fill(sim, 't', 10)
    await fillTo(sim, 'noisy', 6)
    await sim.finish(sim.broker.retention.purge.run('noisy'))
    await fillTo(sim, 'large', 9)
    const copiedSegments = await compactAndMeasure(sim)
    await fillTo(sim, 'noisy', 13.5 + copiedSegments)
    await sim.finish(sim.broker.retention.purge.run('large'))
    await sim.run(30_000, 1_000)
    expect(await drain(sim, 't')).toEqual(unread)
  })

  test('does not let its dead copies use up the allowance for what retention moved beyond the budget', async () => {
    const sim = await start()
    const { machine, log, retention } = sim.broker
    const delayTo = async (segments: number, dueMs: number): Promise<void> => {
      while (log.retained.span.end < segments * SEGMENT_BYTES) {
        const bodies = Array.from({ length: 100 }, () => String(++serial).padEnd(100, '.'))
        await send(sim, ...bodies.map((body) => delayed('later', body, dueMs)))
      }
    }
    await sim.finish(sim.admin.createTopic('large', MESSAGE_TYPE_NORMAL, 1))
    const dueMs = sim.broker.now() + MINUTE_MS
    await delayTo(3.8, dueMs)
    await fillTo(sim, 'large', 11.8)
    await fillTo(sim, 'noisy', 12.1)
    const unread = await fill(sim, 't', 10)
    // Pending messages shrink the budget.
    await delayTo(16.4, dueMs + HOUR_MS)
    await sim.run(MINUTE_MS + 10_000, 100)
    const bytes = 12 * SEGMENT_BYTES
    const limit = [{ scope: 'group', name: '', key: 'retention.bytes', value: bytes }] as const
    await sim.finish(new SettingsOperations(sim.broker).change(requestKey(), limit, true))
    await sim.run(30_000, 100)
    // The first delayed messages became due after the floor, so retention has moved them all.
    const excess = machine.movedBytes - (bytes / 2 - machine.timers.bytes)
    expect(excess).toBeGreaterThan(SEGMENT_BYTES / 2)
    const target = 12 * SEGMENT_BYTES
    while ((await sim.finish(retention.compaction.step({ ...REQUEST, target }))) < target);
    await sim.finish(retention.purge.run('large'))
    const full = target + machine.copiedBytesFrom(target) + bytes + excess
    await fillTo(sim, 'noisy', full / SEGMENT_BYTES - 0.25)
    await sim.run(30_000, 1_000)
    expect(await drain(sim, 't')).toEqual(unread)
  })
})

describe('a purge', () => {
  test('deletes queued, in-flight and redriven messages, keeps dead letters, and counts no loss', async () => {
    const sim = await start()
    const { retention, deadLetters, machine } = sim.broker
    const others = await fill(sim, 't', 3)
    await fill(sim, 'noisy', 10)
    await deadLetter(sim, 'noisy')
    const until = await sim.finish(deadLetters.planRedrive('g', 100))
    const dead = await deadLetter(sim, 'noisy')
    await sim.finish(sim.receive({ topic: 'noisy', messagesMax: 2 }))
    await sim.finish(deadLetters.redrive({ group: 'g', to: 'noisy', until }))
    const counts = {
      messages: 11,
      heldMessages: 0,
      unconsumedMessages: 9,
      delayedMessages: 0,
      openTransactions: 0,
    }
    expect(await sim.finish(retention.purge.preview('noisy'))).toEqual(counts)
    expect(await sim.finish(retention.purge.run('noisy'))).toEqual(counts)
    expect([machine.inFlightInAll, retention.purge.purgedMessages]).toEqual([0, 11])
    const next = await fill(sim, 'noisy', 1)
    expect(await drain(sim, 'noisy')).toEqual(next)
    expect([await drain(sim, 't'), await drain(sim, '%DLQ%g')]).toEqual([others, dead])
    expect([machine.losses().size, machine.missedInAll, machine.faults()]).toEqual([0, 0, []])
  })

  test('deletes parked messages, and their lane goes on', async () => {
    const sim = await start()
    await park(sim)
    await sim.finish(sim.broker.retention.purge.run('fifo'))
    await send(sim, typed('fifo', 'next', { messageType: MESSAGE_TYPE_FIFO, hash: 7n << 32n }))
    expect(await drain(sim, 'fifo', 'ordered')).toEqual(['next'])
    expect(sim.broker.machine.faults()).toEqual([])
  })

  test('deletes the delayed messages of its topic only, and keeps open transactions', async () => {
    const sim = await start()
    const { purge } = sim.broker.retention
    await sim.finish(sim.admin.createTopic('other', MESSAGE_TYPE_DELAY, 1))
    const dueMs = sim.broker.now() + MINUTE_MS
    await send(sim, delayed('later', 'gone', dueMs), delayed('other', 'kept', dueMs), half('half', 'open'))
    expect(await sim.finish(purge.run('later'))).toMatchObject({ delayedMessages: 1 })
    expect(await sim.finish(purge.run('half'))).toMatchObject({ openTransactions: 1 })
    expect(purge.purgedMessages).toBe(1)
    await sim.run(2 * MINUTE_MS, 10_000)
    expect([await drain(sim, 'later'), await drain(sim, 'other')]).toEqual([[], ['kept']])
    expect(sim.broker.machine.transactionCounts.open).toBe(1)
  })

  test('deletes the messages of lite topics', async () => {
    const world = await LiteWorld.start(OPTIONS)
    await world.sync('client', ['chat'])
    await world.send('chat', ['a', 'b'])
    await world.receive('client', { messagesMax: 1 })
    await world.sim.finish(world.sim.broker.retention.purge.run('parent'))
    await world.send('chat', ['c'])
    expect(await world.take('client')).toEqual(['c'])
    expect(world.sim.broker.machine.faults()).toEqual([])
  })
})

test('the preview of a shorter retention counts the compacted messages that it would expire', async () => {
  const sim = await start()
  await fill(sim, 't', 10)
  await fill(sim, 'noisy', 3 * SEGMENT_MESSAGES)
  await sim.finish(sim.broker.retention.purge.run('noisy'))
  sim.clock.advance(2 * HOUR_MS)
  await compact(sim)
  await fill(sim, 't', 1)
  const settings = new SettingsOperations(sim.broker)
  const shorter = [{ scope: 'group', name: '', key: 'retention.hours', value: 1 }] as const
  expect(await sim.finish(settings.preview(shorter))).toMatchObject({ deletedBytes: 0, deletedMessages: 10 })
  await sim.finish(settings.change(requestKey(), shorter, true))
  await sim.run(20_000, 1_000)
  expect(sim.broker.machine.queue(1)?.minOffset).toBe(10)
})
