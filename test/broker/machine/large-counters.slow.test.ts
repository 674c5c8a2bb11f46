/** Every counter of the machine across 2^31 and 2^32, and the 32-bit ids at their limits. */
import { describe, expect, test } from 'vitest'
import type { LogPosition, Millis, QueueOffset } from '../../../src/base/brand.ts'
import { utf8, Writer } from '../../../src/base/bytes.ts'
import { hash64 } from '../../../src/base/encoding/hash64.ts'
import type { Command, SentMessage } from '../../../src/broker/machine/commands.ts'
import { COUNTER_LIMITS_LEVEL } from '../../../src/broker/machine/levels.ts'
import { encodeReceiptHandle, parseReceiptHandle } from '../../support/receipt-handles.ts'
import { startKey, TABLE_TIMER_ENDS } from '../../../src/broker/machine/rows/tables.ts'
import {
  encodeTransactionId,
  parseTransactionId,
} from '../../../src/broker/machine/transaction/transaction-id.ts'
import { OrderScene } from '../support/order-scene.ts'
import { age, stateOf } from './support/aged.ts'
import { Harness } from './support/harness.ts'
import { LiteScene } from './support/lite-scene.ts'
import { delayedMessage, requestKey, sendMany, sendOf, storedMessage } from './support/messages.ts'
import { range, receiptsOf, Scene } from './support/scene.ts'

function sent(harness: Harness, command: Command): readonly SentMessage[] {
  const reply = harness.one(command)
  if (reply.type !== 'sent') throw new Error(`not sent: ${JSON.stringify(reply)}`)
  return reply.messages
}

/** Sends, restarts and sends again: the repeat must get the first answer. */
function sendTwice(harness: Harness, command: Command): readonly SentMessage[] {
  const first = sent(harness, command)
  harness.restart()
  expect(sent(harness, command)).toEqual(first.map((message) => ({ ...message, repeated: true })))
  return first
}

describe.each([2 ** 31, 2 ** 32, 2 ** 37, 2 ** 45])('across %d', (boundary) => {
  const offsets = range(boundary - 128, boundary + 172)

  function agedScene(messageType = 1): Scene {
    const scene = new Scene({ messageType })
    age(scene, boundary)
    return scene
  }

  test('messages get consecutive offsets, repeats get the same ones, and pointers lead to their bytes', () => {
    const scene = agedScene()
    for (const half of [0, 1]) {
      const messages = sendTwice(scene, sendMany(1, 150 * half, 150))
      expect(messages.map(({ offset }) => offset)).toEqual(offsets.slice(150 * half, 150 * half + 150))
    }
    for (const [id, offset] of offsets.entries()) {
      expect(Buffer.from(scene.bytesAt(scene.pointer(1, offset)))).toEqual(Buffer.from(storedMessage(id)))
    }
  })

  test('claims survive a restart and are acknowledged by their receipt handles', () => {
    const scene = agedScene()
    scene.send(300)
    const handles = receiptsOf(scene.claim()).map(encodeReceiptHandle)
    scene.restart()
    const receipts = handles.flatMap((handle) => parseReceiptHandle(handle) ?? [])
    expect(receipts.map(({ offset }) => offset)).toEqual(offsets)
    for (const receipt of receipts.slice(0, 200)) expect(scene.ack([receipt])).toEqual([true])
    expect(scene.reload().consumer(1, 1)).toMatchObject({ committed: offsets[200], inFlight: 100 })
  })

  test('retention trims the queue and drops its pages', () => {
    const scene = agedScene()
    scene.send(300)
    const position = (boundary + 10) as LogPosition
    scene.apply([
      { type: 'trim', queues: [{ queue: 1, minOffset: (boundary + 130) as QueueOffset }] },
      { type: 'floor', rising: position, position },
      { type: 'dropPages', queue: 1, endPage: boundary },
    ])
    const machine = scene.reload()
    expect(machine.queue(1)).toMatchObject({ minOffset: boundary + 130, firstPage: boundary / 128 + 1 })
    expect([machine.floor, machine.missed(1, 1)]).toEqual([position, 258])
  })

  test('a FIFO group gets parked messages in order', () => {
    const scene = new OrderScene()
    age(scene, boundary)
    const texts = range(0, 300).map((n) => `a${n}`)
    const received: string[] = []
    for (let at = 0; at < texts.length; at += 30) {
      scene.send(...texts.slice(at, at + 30))
      const got = scene.receive({ max: 10 })
      scene.receive()
      scene.restart()
      received.push(...got.map(({ text }) => text))
      scene.one({ type: 'ack', request: requestKey(at), receipts: receiptsOf(got) })
    }
    expect(scene.machine.consumer(1, 1)?.parked).toBe(200)
    expect(received).toEqual(texts.slice(0, 100))
  })

  test('timers keep their ids and fire', () => {
    const scene = agedScene(3)
    const key = startKey(new Writer(), TABLE_TIMER_ENDS).done()
    stateOf(scene.machine).timers.restoreEnds(
      key,
      new Writer()
        .uint8(1)
        .uint64(boundary - 2)
        .done(),
    )
    const dueMs = (scene.nowMs + 1_000) as Millis
    const send = sendOf(
      1,
      range(0, 4).map((id) => delayedMessage(id, dueMs)),
    )
    const ids = range(boundary - 2, boundary + 2)
    const first = sent(scene, send)
    expect(first.map(({ timer }) => timer)).toEqual(ids.map((id) => ({ id, dueMs })))
    expect(sent(scene, send).map(({ timer }) => timer)).toEqual(first.map(({ timer }) => timer))
    const timers = ids.flatMap((id) => scene.machine.timerInMemory(id) ?? [])
    scene.one(sendMany(1, 10, 1))
    scene.restart()
    expect(scene.one({ type: 'fire', timers }, 1_000)).toEqual({ type: 'fired', count: 4 })
  })

  test('transactions keep their ids, and a repeated commit gets the same offset', () => {
    const scene = agedScene(127)
    scene.send(126)
    const halves = range(200, 204).map((id) => storedMessage(id, 'half', { messageType: 4, value: 1_000 }))
    for (const [at, { transaction: number }] of sendTwice(scene, sendOf(1, halves)).entries()) {
      const transaction = number ?? (0 as LogPosition)
      const id = { topicId: 1, transaction }
      expect(transaction).toBeGreaterThan(boundary)
      expect(parseTransactionId(encodeTransactionId(id))).toEqual(id)
      const commit = { type: 'endTransaction', ...id, resolution: 'commit' } as const
      expect(scene.one(commit)).toMatchObject({ offset: boundary - 2 + at, repeated: false })
      scene.restart()
      expect(scene.one(commit)).toMatchObject({ offset: boundary - 2 + at, repeated: true })
    }
  })
})

describe('32-bit ids', () => {
  function withIds(next: number): Harness {
    const harness = new Harness()
    Object.assign(stateOf(harness.machine), { nextTopicId: next, nextGroupId: next, nextQueue: next })
    harness.one({ type: 'activate', level: COUNTER_LIMITS_LEVEL })
    return harness
  }

  test('of topics, groups and queues cross 2^31', () => {
    const harness = withIds(2 ** 31 - 1)
    for (const id of [2 ** 31 - 1, 2 ** 31, 2 ** 31 + 1]) {
      harness.one({ type: 'createTopic', name: `t${id}`, messageType: 1, queueCount: 1 })
      harness.one({ type: 'contact', group: `g${id}`, topicId: id, timeOffsets: [] })
      sendTwice(harness, sendMany(id, 0, 2))
      expect(harness.machine.hasWork(id, id, harness.machine.now)).toBe(true)
    }
  })

  test('of lite topics cross 2^31, where a repeated send is not mistaken for a delayed message', () => {
    const scene = new LiteScene()
    stateOf(scene.machine).nextQueue = 2 ** 31
    scene.open(['a'])
    const message = storedMessage(1, 'body', { messageType: 5, hash: hash64(utf8('a')) })
    expect(sendTwice(scene, sendOf(1, [message]))).toMatchObject([{ queueId: 2 ** 31 + 64 }])
  })

  test('of groups are refused before they wrap', () => {
    const harness = withIds(2 ** 32 - 2)
    const contact = (group: string) => harness.one({ type: 'contact', group, topicId: null, timeOffsets: [] })
    expect(contact('last')).toEqual({ type: 'group', groupId: 2 ** 32 - 2 })
    expect(contact('over')).toMatchObject({ code: 'LIMIT_REACHED' })
    harness.restart()
  })

  test('of queues are refused before a command of many lite topics can make them wrap', () => {
    const scene = new LiteScene()
    scene.one({ type: 'activate', level: COUNTER_LIMITS_LEVEL })
    stateOf(scene.machine).nextQueue = 2 ** 32 - 100
    expect(scene.open(range(0, 200).map(String))).toMatchObject({ code: 'LITE_TOPIC_QUOTA' })
  })
})
