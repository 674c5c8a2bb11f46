import { randomBytes } from 'node:crypto'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ALL_MESSAGES, parseTagFilter } from '../../../src/broker/filter/tag-filter.ts'
import { TOPIC_TYPE_MIXED } from '../../../src/broker/machine/index.ts'
import { messageIdOf } from '../../../src/broker/queue/stored-field.ts'
import {
  type StoredSend,
  storeInParts,
  storeMessages,
} from '../../../src/messaging/classic/message/store-message.ts'
import { batchBody, classicSend } from '../../frontends/classic/message/classic-messages.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'

const IDS = ['A', 'B', 'C']

let sim: SimBroker

beforeEach(async () => {
  sim = await SimBroker.start()
  await sim.run(3_000)
  await sim.finish(sim.admin.createTopic('orders', TOPIC_TYPE_MIXED, 4))
})

afterEach(() => sim.finish(sim.broker.close()))

/** One part for each message, of the same request every time. `between` runs after each. */
function sendStaged(between: () => void = () => undefined): Promise<unknown> {
  const body = batchBody(
    IDS.map((UNIQ_KEY) => ({ flag: 0, body: Buffer.from('x'), properties: { UNIQ_KEY, TAGS: UNIQ_KEY } })),
  )
  function* parts(): Generator<StoredSend> {
    for (const part of storeInParts(classicSend({}, { isBatch: true, body }), 1)) {
      yield part
      between()
    }
  }
  return sim.finish(sim.broker.classic.sendStaged({ topic: 'orders', queueId: 3, parts: parts() }))
}

async function storedIds(filter = ALL_MESSAGES): Promise<(string | undefined)[]> {
  const pull = { group: 'reader', isDetached: true, topic: 'orders', queueId: 3, offset: 0, messagesMax: 32 }
  const { signal } = new AbortController()
  const pulling = sim.broker.classic.pull({ ...pull, filter, pollUntilMono: 0, signal })
  return (await sim.finish(pulling)).messages.map(({ stored }) => messageIdOf(stored))
}

test('sends between the parts of a batch do not get between its offsets', async () => {
  const others: Promise<unknown>[] = []
  const sendOther = (): void => {
    const stored = storeMessages(classicSend({ UNIQ_KEY: 'other' }, { requestKey: randomBytes(16) }))
    others.push(sim.broker.classic.send({ ...stored, queueId: 3 }))
  }
  expect(await sendStaged(sendOther)).toMatchObject({ queueId: 3, offset: 3, repeated: false })
  await Promise.all(others)
  expect(await storedIds()).toEqual(['other', 'other', 'other', ...IDS])
})

test('each message of a batch is found by its own tag', async () => {
  await sendStaged()
  for (const id of IDS) expect(await storedIds(parseTagFilter(id))).toEqual([id])
})

test('an interrupted batch leaves nothing, and a new leader stores its retries once', async () => {
  const interrupted = sendStaged(() => {
    throw new Error('interrupted')
  })
  await expect(interrupted).rejects.toThrow('interrupted')
  expect(await storedIds()).toEqual([])
  for (const repeated of [false, true]) {
    await sim.finish(sim.broker.close())
    sim = await SimBroker.start({ after: sim })
    await sim.run(1_000)
    expect(await sendStaged()).toMatchObject({ offset: 0, repeated })
  }
  expect(sim.broker.repeats.counts.remoting).toBe(IDS.length)
  expect(await storedIds()).toEqual(IDS)
  expect(sim.broker.machine.faults()).toEqual([])
})
