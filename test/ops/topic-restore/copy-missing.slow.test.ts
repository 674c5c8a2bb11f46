/** A topic's messages go from a replayed backup into a simulated group, exactly once. */
import { expect, test } from 'vitest'
import { replayBackup } from '../../../src/backup/backup-replay.ts'
import { saveBackup } from '../../../src/backup/backup-save.ts'
import { nodeId } from '../../../src/base/brand.ts'
import { DESTINATION_KINDS, TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { parseTransactionId } from '../../../src/broker/machine/index.ts'
import { headerOf, restoredMessage } from '../../../src/broker/restore/restored-message.ts'
import { TopicRestore } from '../../../src/broker/restore/topic-restore.ts'
import { copyMissing } from '../../../src/ops/topic-restore/copy-missing.ts'
import { savedMessages } from '../../../src/backup/saved-topic.ts'
import { readBackup } from '../../../src/dledger/snapshot/backup-frames.ts'
import { Prng } from '../../../src/base/prng.ts'
import { outgoingOf } from '../../../src/broker/message/amqp-outgoing.ts'
import { selectorFieldsOf } from '../../../src/broker/message/amqp-fields.ts'
import { storeTransfer } from '../../../src/broker/message/amqp-transfer.ts'
import { mqttMessageOf, storePublication } from '../../../src/broker/message/mqtt-message.ts'
import { storeMessages } from '../../../src/messaging/classic/message/store-message.ts'
import { messageWords } from '../../../src/broker/query/message-words.ts'
import { deliverMessage } from '../../../src/frontends/grpc/receive/deliver-message.ts'
import { encodeRecord } from '../../../src/frontends/classic/message/record.ts'
import { AmqpWorld } from '../../broker/support/amqp-world.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'
import {
  bodyText,
  groupRequest,
  requestKey,
  SimBroker,
  SMALL_LOG,
} from '../../support/simulated/sim-broker.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'
import { storedFor } from '../../support/stored.ts'

const name = 'orders'

async function start(type = TOPIC_TYPES.MIXED, options = {}) {
  const sim = await SimBroker.start(options)
  await sim.finish(sim.admin.createTopic(name, type, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  return sim
}

async function send(sim, body, system = {}, properties = {}) {
  const stored = storedFor({ messageId: body, ...system }, properties, body, sim.broker.storeTime())
  const messageTypes = new Set([headerOf(stored).messageType])
  const liteTopics = new Set(system.liteTopic ? [system.liteTopic] : [])
  const request = {
    topic: name,
    count: 1,
    messages: [stored],
    bytes: stored.length,
    messageTypes,
    liteTopics,
  }
  return (await sim.finish(sim.broker.operations.send(request)))[0]
}

/** Takes a backup, restarts the group and purges the topic, all within the deduplication window. */
async function backUpAndPurge(before, group?: string) {
  await before.broker.close()
  const { disk, kv, clock } = before
  const parts: Uint8Array[] = []
  const identity = { clusterId: 'c', group: 'g', members: [nodeId(1)] }
  await saveBackup({ disk, kv, identity, clock, limits: SMALL_LOG }, async (chunks) => {
    parts.push(...chunks.map((chunk) => chunk.slice()))
  })
  const saved = []
  const spare = { disk: new SimDisk(), kv: new SimKv(), clock, logger: new QuietLogger(), limits: SMALL_LOG }
  await replayBackup(readBackup(each([Buffer.concat(parts)])), spare, undefined, async (state) => {
    for await (const one of savedMessages(state, state.view.topic(name), group && state.view.group(group)))
      saved.push(one)
  })
  const sim = await SimBroker.start({ after: { disk, kv, clock } })
  await sim.finish(sim.broker.retention.purge.run(name))
  const leader = new TopicRestore(sim.broker)
  const copying = {
    name,
    leader,
    target: { count: 1, writableCount: 1 },
    scratch: spare.kv,
    savedAtMs: 0,
    dryRun: false,
    onProgress: () => undefined,
  }
  return {
    sim,
    saved,
    leader,
    restore: (messages = saved, savedAtMs = 0) =>
      sim.finish(copyMissing(each(messages), { ...copying, savedAtMs })),
  }
}

async function* each(items) {
  yield* items
}

const receive = (sim) => sim.finish(sim.receive({ topic: name, group: 'g', messagesMax: 100 }))

test('committed and delayed messages return once, and purged, open and rolled-back ones do not', async () => {
  const before = await start()
  await send(before, 'purged')
  await before.finish(before.broker.retention.purge.run(name))
  await send(before, 'plain')
  for (const body of ['committed', 'rolledBack', 'open']) {
    const { transactionId } = await send(before, body, { messageType: TOPIC_TYPES.TRANSACTION })
    const end = {
      topic: name,
      id: parseTransactionId(transactionId),
      resolution: body === 'committed' ? 'commit' : 'rollback',
    }
    if (body !== 'open') await before.finish(before.broker.operations.endTransaction(end))
  }
  const deliveryTimestamp = { seconds: Math.ceil(before.broker.now() / 1_000) + 600, nanos: 0 }
  await send(before, 'later', { messageType: TOPIC_TYPES.DELAY, deliveryTimestamp })
  const { sim, saved, restore } = await backUpAndPurge(before)
  await restore(saved.slice(0, 1))
  expect(await restore()).toMatchObject({ restored: 2, delayed: 1, present: 1 })
  expect(await restore()).toMatchObject({ restored: 0, present: 3 })
  expect((await receive(sim)).map(bodyText)).toEqual(['plain', 'committed'])
  expect(sim.broker.machine.timers.count).toBe(1)
  // Equal messages are counted.
  expect(await restore([saved[0], saved[0]])).toMatchObject({ restored: 1, present: 1 })
})

test('newer messages with the same body do not stand in for those of the backup', async () => {
  const before = await start()
  for (const messageId of ['1', '2']) await send(before, 'sold', { messageId })
  const { sim, restore } = await backUpAndPurge(before)
  await send(sim, 'sold', { messageId: '3' })
  expect(await restore()).toMatchObject({ restored: 2, present: 0 })
})

test('a group gets back what it had in flight or had not received', async () => {
  const before = await start()
  for (const body of ['held', 'acked']) await send(before, body)
  const receipts = [(await receive(before))[1].receipt]
  await before.finish(
    before.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }),
  )
  await send(before, 'new')
  const { sim, restore } = await backUpAndPurge(before, 'g')
  await restore()
  expect((await receive(sim)).map(bodyText)).toEqual(['held', 'new'])
})

test('messages return to their lite topics', async () => {
  const before = await start(TOPIC_TYPES.LITE)
  for (const liteTopic of ['a', 'b'])
    await send(before, liteTopic, { messageType: TOPIC_TYPES.LITE, liteTopic })
  const { sim, restore } = await backUpAndPurge(before)
  await restore()
  await restore()
  const { machine } = sim.broker
  expect(
    Array.from(machine.liteTopics(machine.topic(name).id), ({ queue }) => machine.queue(queue).nextOffset),
  ).toEqual([2, 2])
})

test('a repeated batch is stored once, and a late batch of an earlier run is refused', async () => {
  const { sim, leader } = await backUpAndPurge(await start())
  const batch = {
    name,
    session: 'one',
    sequence: 1,
    queueId: 0,
    liteTopic: '',
    isPending: false,
    messages: [storedFor({})],
  }
  await sim.finish(leader.scan(batch))
  await sim.finish(Promise.all([leader.append(batch), leader.append(batch)]))
  expect((await sim.finish(leader.scan({ name, session: 'two' }))).fingerprints).toHaveLength(1)
  await expect(leader.append({ ...batch, sequence: 2 })).rejects.toThrow('another restore')
  await expect(leader.append({ ...batch, session: 'two', messages: [Uint8Array.of(1)] })).rejects.toThrow(
    'not a stored message',
  )
})

const BATCH = { name, session: 's', sequence: 1, queueId: 0, liteTopic: '', isPending: false }

const [NONE, BODY] = [Buffer.alloc(0), Buffer.from('body')]
const SENT = { topic: { name, messageType: 1 }, nowMs: 9, host: 'h', delayMsMax: 9, properties: NONE }
const SAMPLES = {
  gRPC: () =>
    storedFor({ tag: 't', keys: ['k'], bornTimestamp: { seconds: 9 } }, { MESSAGE_TTL_MS: '90000' }),
  // A properties section with a message id, and a data section.
  AMQP: () =>
    storeTransfer(Buffer.from('005373c00401a10161005375a00162', 'hex'), {
      ...SENT,
      address: name,
      containerId: 'c',
      fallbackId: 'i',
    }).stored,
  MQTT: () =>
    storePublication(
      { ...SENT, name, qos: 1, isRetained: false, clientId: 'c', payload: NONE, userProperties: [] },
      { ...SENT, messageId: 'i' },
    ).stored,
  Remoting: () =>
    Buffer.concat(
      storeMessages({
        ...SENT,
        topic: name,
        requestKey: requestKey(),
        producerGroup: 'p',
        sysFlag: 0,
        flag: 0,
        reconsumeTimes: 0,
        bornMs: 1,
        bornHost: 'h',
        bornAddress: new Uint8Array(8),
        body: BODY,
      }).messages,
    ),
}

test.for(Object.keys(SAMPLES))('a message of %s with any bit flipped is refused or readable', (protocol) => {
  const valid = SAMPLES[protocol]()
  restoredMessage(valid, { ...SENT, now: 1, identity: '' })
  for (const topic of [{ name: 'x', messageType: 1 }, { name: '%DLQ%g' }]) {
    for (let bit = 0; bit < 8 * valid.length; bit++) {
      let stored = Uint8Array.from(valid)
      stored[bit >> 3] ^= 1 << (bit & 7)
      try {
        stored = restoredMessage(stored, { topic, now: 1, identity: '', isPending: true })
      } catch (error) {
        expect(error.code).toBe('BAD_REQUEST')
        continue
      }
      const place = { stored, queueId: 0, offset: 0, queueOffset: 0, attempt: 1, topic: name }
      deliverMessage({ ...place, receiptHandle: null, storeHost: '', deadLetterTopic: 'd' })
      encodeRecord({ ...place, cluster: 'c', commitLogOffset: 0n, storeAddress: new Uint8Array(8) })
      outgoingOf(stored, 0)
      selectorFieldsOf(stored)
      mqttMessageOf(stored)
      messageWords(stored, 1)
    }
  }
})

test('an empty batch stores nothing, and a lite topic must be that of the messages', async () => {
  const sim = await start(TOPIC_TYPES.LITE)
  const leader = new TopicRestore(sim.broker)
  await sim.finish(leader.scan(BATCH))
  await sim.finish(leader.append({ ...BATCH, messages: [] }))
  const messages = [storedFor({ messageType: TOPIC_TYPES.LITE, liteTopic: 'a' })]
  const wrong = leader.append({ ...BATCH, sequence: 2, liteTopic: 'b', messages })
  await expect(sim.finish(wrong)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
})

test.for([0, 50])('the next leader completes a restore whose leader crashed after %i ms', async (ms) => {
  const old = await start()
  const messages = ['a', 'b'].map((body) => storedFor({}, {}, body))
  const first = new TopicRestore(old.broker)
  await old.finish(first.scan(BATCH))
  first.append({ ...BATCH, messages: messages.slice(0, 1) }).catch(() => undefined)
  await old.run(ms)
  old.crash(new Prng(1))
  const sim = await SimBroker.start({ after: old })
  const leader = new TopicRestore(sim.broker)
  await expect(leader.append({ ...BATCH, messages })).rejects.toMatchObject({ code: 'BUSY' })
  const target = { count: 1, writableCount: 1 }
  const copying = { name, leader, target, scratch: new SimKv(), savedAtMs: 0, onProgress: () => undefined }
  await sim.finish(copyMissing(each(messages.map((stored) => ({ ...BATCH, stored }))), copying))
  expect((await receive(sim)).map(bodyText)).toEqual(['a', 'b'])
})

test.each([
  { names: { name }, restored: 0 },
  { names: { name: '%DLQ%g' }, restored: 1 },
  { names: { name, heldIn: '%DLQ%g' }, restored: 1 },
  { names: { name, heldIn: '%RETRY%g+orders' }, restored: 1 },
  { names: { name, heldIn: '%RETRY%g' }, restored: 0 },
])('$restored message is restored after its time to live with $names', async ({ names, restored }) => {
  const sim = await start()
  const stored = storedFor({}, { MESSAGE_TTL_MS: '5000' }, 'm', 1_000)
  const dead = { group: 'g', stored: storedFor({}), reconsumeTimes: 1, maxReconsumeTimes: 0, delayMs: 0 }
  await sim.finish(sim.broker.classic.sendRetry({ ...dead, requestKey: requestKey() }))
  const [leader, target] = [new TopicRestore(sim.broker), { count: 1, writableCount: 1 }]
  const copying = {
    name: names.name,
    leader,
    target,
    scratch: new SimKv(),
    savedAtMs: 9_000,
    onProgress: () => undefined,
  }
  const counts = await sim.finish(copyMissing(each([{ ...BATCH, stored, heldIn: names.heldIn }]), copying))
  expect(counts).toMatchObject({ restored, expired: 1 - restored })
})

function copyTo(leader, saved, target) {
  const copying = { name, leader, target, scratch: new SimKv(), savedAtMs: 0, onProgress: () => undefined }
  return copyMissing(each(saved.map((message) => ({ ...BATCH, ...message }))), copying)
}

test('a JMS queue that was created again delivers by priority', async () => {
  const before = await AmqpWorld.start()
  const messages = [0, 9, 4, 5].map((priority) => ({ body: `${priority}`, priority }))
  await before.send(await before.open(), messages, name)
  const { saved } = await backUpAndPurge(before.sim)
  const world = await AmqpWorld.start()
  const { sim } = world
  await sim.finish(sim.admin.createTopic(name, TOPIC_TYPES.MIXED, 1, 0, DESTINATION_KINDS.queue))
  await sim.finish(copyTo(new TopicRestore(sim.broker), saved, { count: 10, writableCount: 1 }))
  expect((await world.drain(await world.attach({ address: name }))).bodies).toEqual(['9', '5', '4', '0'])
  expect(sim.broker.machine.faults()).toEqual([])
})

async function batchesOf(saved, target) {
  const batches = []
  const leader = { scan: async () => ({ fingerprints: [] }), append: async (batch) => batches.push(batch) }
  await copyTo(leader, saved, target)
  return batches
}

test('a PRIORITY topic with other queues takes each message at its priority', async () => {
  const redriven = { queueId: 0, stored: storedFor({ messageType: TOPIC_TYPES.PRIORITY, priority: 2 }) }
  const saved = [redriven, { queueId: 4, stored: storedFor({}) }]
  const batches = await batchesOf(saved, { count: 4, writableCount: 4, isPriority: true })
  expect(batches.map(({ queueId }) => queueId)).toEqual([2, 3])
})

test('a large message has a batch of its own', async () => {
  const saved = [900_000, 1_100_000, 1].map((size) => ({ stored: storedFor({}, {}, 'x'.repeat(size)) }))
  expect((await batchesOf(saved, { count: 1, writableCount: 1 })).length).toBe(3)
})

test('a batch waits while the memory of a member is exhausted, but not for ever', async () => {
  let refusal = new BrokerError('BUSY', 'no memory')
  const sim = await start(TOPIC_TYPES.MIXED, { memory: { admit: () => refusal } })
  const leader = new TopicRestore(sim.broker)
  const copy = () => copyTo(leader, [{ stored: storedFor({}) }], { count: 1, writableCount: 1 })
  const refused = copy().catch((error) => error)
  await sim.run(31_000)
  expect(await refused).toBe(refusal)
  const waiting = copy()
  await sim.run(2_000)
  refusal = null
  expect(await sim.finish(waiting)).toMatchObject({ restored: 1 })
})

test('of the unfinished messages of a group, only a redriven one outlives its time to live', async () => {
  const before = await start()
  const [group, properties] = ['once', { MESSAGE_TTL_MS: '60000' }]
  await before.finish(before.admin.createGroup(groupRequest(group, 'earliest', 0, 1)))
  await send(before, 'redriven', {}, properties)
  await before.finish(before.receive({ topic: name, group }))
  await before.run(15_000, 500)
  await before.finish(
    before.broker.deadLetters.redrive({ group, to: '', until: [{ queueId: 0, offset: 1 }] }),
  )
  await send(before, 'waiting', {}, properties)
  const { sim, saved, restore } = await backUpAndPurge(before, group)
  expect(await restore(saved, sim.broker.now() + 60_000)).toMatchObject({ restored: 1, expired: 1 })
  expect((await receive(sim)).map(bodyText)).toEqual(['redriven'])
})
