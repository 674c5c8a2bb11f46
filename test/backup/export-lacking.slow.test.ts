/** The lines of `data export` for the state of a stopped member, and their way back into another group. */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parseExportedLine } from '../../src/backup/exported-line.ts'
import { TOPIC_TYPES } from '../../src/base/attributes/topic.ts'
import { queueToken } from '../../src/broker/classic/message-token.ts'
import { encodeCommand, parseTransactionId } from '../../src/broker/machine/index.ts'
import { headerOf } from '../../src/broker/restore/restored-message.ts'
import { exportText } from '../../src/cli/data/export-text.ts'
import { segmentPath } from '../../src/dledger/log/files/segment.ts'
import { readPage } from '../../src/dledger/snapshot/row-pages.ts'
import { RowsFile } from '../../src/dledger/snapshot/rows-file.ts'
import { SIDE_ENDING, SideFiles } from '../../src/dledger/snapshot/side-files.ts'
import { exportOf } from '../support/simulated/set-aside.ts'
import { groupRequest, requestKey, SimBroker, SMALL_LOG } from '../support/simulated/sim-broker.ts'
import { SimKv } from '../support/simulated/sim-kv.ts'
import { SimMqtt } from '../support/simulated/sim-mqtt.ts'
import { branchOf, SimCluster } from '../support/simulated/sim-resend.ts'
import { storedFor } from '../support/stored.ts'

const topic = 'orders'
const TTL = { MESSAGE_TTL_MS: '60000' }

async function start(options = {}): Promise<SimBroker> {
  const sim = await SimBroker.start(options)
  await sim.finish(sim.admin.createTopic(topic, TOPIC_TYPES.MIXED, 1))
  return sim
}

async function send(sim: SimBroker, body: string, system = {}, properties = {}) {
  const stored = storedFor({ messageId: body.trim(), ...system }, properties, body, sim.broker.now())
  const messageTypes = new Set([headerOf(stored).messageType])
  const request = {
    topic,
    count: 1,
    messages: [stored],
    bytes: stored.length,
    messageTypes,
    liteTopics: new Set(),
  }
  return (await sim.finish(sim.broker.operations.send(request)))[0]
}

/** Receives all messages, and acknowledges the first `count`. */
async function consume(
  sim: SimBroker,
  group: string,
  count: number,
  attemptsMax = 9,
  from = topic,
): Promise<void> {
  await sim.finish(sim.admin.createGroup(groupRequest(group, 'earliest', 0, attemptsMax)))
  const receipts = (await sim.finish(sim.receive({ topic: from, group })))
    .slice(0, count)
    .map(({ receipt }) => receipt)
  await sim.finish(sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }))
}

/** The messages have a time to live, and are dead letters of group `g`. */
async function withDeadLetters(...bodies: string[]): Promise<SimBroker> {
  const sim = await start()
  for (const body of bodies) await send(sim, body, {}, TTL)
  await consume(sim, 'g', 0, 1)
  await sim.run(15_000, 500)
  return sim
}

function redrive(sim: SimBroker, group: string, to = '') {
  return sim.finish(sim.broker.deadLetters.redrive({ group, to, until: [{ queueId: 0, offset: 1 }] }))
}

async function stopped(sim: SimBroker) {
  await sim.finish(sim.broker.close())
  return { disk: sim.disk, kv: sim.kv, limits: SMALL_LOG }
}

const exportAgainst = (source, sims: readonly SimBroker[]) =>
  new SimCluster(Object.fromEntries(sims.entries())).export(source)
const resend = (sim: SimBroker, lines: readonly string[]) => new SimCluster({ a: sim }).resend(lines)

const fields = (lines: readonly string[], ...names: string[]): unknown[] =>
  lines.map((line) => [JSON.parse(line).preview.trim(), ...names.map((name) => JSON.parse(line)[name])])

test.each(['current', 'behind the log', 'damaged'])(
  'with tables that are %s, the file has what follows the history that any group shares, and nothing after a resend',
  async (tables) => {
    const [old, one] = [await start(), await start()]
    for (const body of ['first', 'second']) await send(old, body)
    const other = await branchOf(old)
    await send(old, 'lost')
    await old.run(12_000, 500)
    const earlier = old.kv.copy()
    for (const resolution of ['commit', 'rollback']) {
      const { transactionId } = await send(old, resolution, { messageType: TOPIC_TYPES.TRANSACTION })
      await old.finish(
        old.broker.operations.endTransaction({ topic, id: parseTransactionId(transactionId), resolution }),
      )
    }
    await send(old, 'open', { messageType: TOPIC_TYPES.TRANSACTION })
    const deliveryTimestamp = { seconds: Math.ceil(old.broker.now() / 1000) + 600 }
    await send(old, 'delayed', { messageType: TOPIC_TYPES.DELAY, deliveryTimestamp })
    for (const body of ['newer', 'lost']) await send(one, body)
    const source = await stopped(old)
    if (tables === 'behind the log') source.kv = earlier
    if (tables === 'damaged') {
      const [[key]] = (
        await source.kv.scan(Uint8Array.of(2), Uint8Array.of(255))[Symbol.asyncIterator]().next()
      ).value
      await source.kv.batch([{ key, value: Uint8Array.of(1, 2, 3) }])
    }

    const { lines, topics, warnings } = await exportAgainst(source, [one, other])
    expect(fields(lines, 'undecided')).toEqual([
      ['lost', false],
      ['commit', false],
      ['delayed', false],
      ['open', true],
    ])
    expect([topics, warnings]).toMatchObject([
      [{ topic, missing: 4, present: 2, delayed: 1, undecided: 1 }],
      [],
    ])
    await resend(one, lines)
    expect(one.broker.machine.timers.count).toBe(1)
    expect(fields((await exportAgainst(source, [one, other])).lines)).toEqual([['open']])
  },
)

test('a message is consumed only if every group had finished it, and a dead letter is not', async () => {
  const sim = await start()
  for (const body of ['by both', 'by one', 'dead']) await send(sim, body)
  await consume(sim, 'fast', 2, 1)
  await consume(sim, 'slow', 1)
  await sim.run(15_000, 500)
  const { lines } = await exportOf(await stopped(sim))
  expect(fields(lines, 'consumed', 'consumedBy', 'deadLetterOf')).toEqual([
    ['by both', true, ['fast', 'slow'], undefined],
    ['by one', false, ['fast'], undefined],
    ['dead', false, [], ['fast']],
  ])
})

test('a classic group with an offset in only one queue is owed the messages of the others', async () => {
  const sim = await SimBroker.start()
  const { machine, log } = sim.broker
  await sim.finish(sim.admin.createTopic(topic, TOPIC_TYPES.MIXED, 2))
  for (const body of ['in 0', 'in 1']) await send(sim, body)
  await consume(sim, 'fast', 2)
  await sim.finish(sim.admin.createGroup(groupRequest('classic', 'earliest', 0, 9)))
  const groupId = machine.group('classic').id
  for (const command of [
    {
      type: 'updateOffset',
      request: requestKey(),
      groupId,
      queue: machine.topic(topic).queues[0],
      offset: 1,
    },
    { type: 'setProtocol', groupId, isClassic: true },
  ])
    await sim.finish(log.propose(encodeCommand(command)))
  expect(
    fields((await exportOf(await stopped(sim))).lines, 'consumed', 'consumedBy', 'owedTo'),
  ).toMatchObject([
    ['in 0', true, ['fast', 'classic'], []],
    ['in 1', false, ['fast'], [{ group: 'classic' }]],
  ])
})

test('a dead letter whose original is gone returns to the topic that it was sent to, once', async () => {
  const [sim, running] = [await start(), await start()]
  for (const body of ['acked', 'dead']) await send(sim, body)
  await consume(sim, 'g', 1, 1)
  await sim.run(15_000, 500)
  await sim.finish(sim.broker.retention.purge.run(topic))
  const source = await stopped(sim)
  const { lines } = await exportAgainst(source, [running])
  expect(fields(lines, 'topic', 'deadLetterOf')).toEqual([['dead', topic, ['g']]])
  await resend(running, lines)
  expect((await exportAgainst(source, [running])).lines).toEqual([])
})

test.each(['kept', 'purged'])(
  'past its time to live, a dead or redriven message whose original is %s returns to each group as a dead letter, once',
  async (original) => {
    const [sim, running] = [await start(), await start()]
    for (const body of ['acked', 'dead']) await send(sim, body, {}, TTL)
    for (const group of ['g', 'redriven']) await consume(sim, group, 1, 1)
    await sim.run(15_000, 500)
    if (original === 'purged') await sim.finish(sim.broker.retention.purge.run(topic))
    await redrive(sim, 'redriven')
    const source = { nowMs: sim.broker.now() + 60_000, ...(await stopped(sim)) }

    const { lines, topics } = await exportAgainst(source, [running])
    expect(fields(lines, 'topic', 'queueId', 'consumed', 'undecided', 'deadLetterOf')).toEqual([
      ['dead', '%DLQ%g', 0, false, false, ['g']],
      ['dead', '%DLQ%redriven', 0, false, false, ['redriven']],
    ])
    expect(topics).toMatchObject([
      { topic: '%DLQ%g', missing: 1, deadLetters: 1 },
      { topic: '%DLQ%redriven', missing: 1, deadLetters: 1 },
      ...(original === 'kept' ? [{ topic, missing: 0, expired: 2 }] : []),
    ])
    for (const [at, line] of lines.entries()) {
      const { topic: name, creation } = JSON.parse(line)
      await running.finish(running.admin.createTopic(name, creation.messageType, creation.queueCount))
      await resend(running, [line])
      expect((await exportAgainst(source, [running])).lines).toEqual(lines.slice(at + 1))
    }
  },
)

test('dead letters with a time to live are exported in order, even if the cluster has originals that have yet to expire', async () => {
  const [sim, running] = [await withDeadLetters('z', 'a'), await start()]
  for (const body of ['z', 'a']) await send(running, body, {}, TTL)
  expect(fields((await exportAgainst(await stopped(sim), [running])).lines, 'topic')).toEqual([
    ['z', '%DLQ%g'],
    ['a', '%DLQ%g'],
  ])
})

test.each(['', 'other'])('a dead letter that the cluster has redriven to "%s" is present', async (to) => {
  const [sim, running] = [await withDeadLetters('dead'), await withDeadLetters('dead')]
  for (const one of to === '' ? [running] : [sim, running]) {
    await one.finish(one.admin.createTopic('other', TOPIC_TYPES.MIXED, 1))
    await redrive(one, 'g', to)
  }
  expect((await exportAgainst(await stopped(sim), [running])).lines).toEqual([])
})

test.each([
  [topic, {}],
  ['%DLQ%g', TTL],
])('a dead letter that a monitor has read is an unconsumed message of %s', async (name, properties) => {
  const sim = await start()
  await send(sim, 'dead', {}, properties)
  await consume(sim, 'g', 0, 1)
  await sim.run(15_000, 500)
  await consume(sim, 'monitor', 1, 9, '%DLQ%g')
  const { lines } = await exportOf({ nowMs: sim.broker.now() + 60_000, ...(await stopped(sim)) })
  expect(fields(lines, 'topic', 'consumed', 'deadLetterOf')).toEqual([['dead', name, false, ['g']]])
})

test('a damaged dead letter is counted', async () => {
  const sim = await start({ segmentBytes: 1 << 17 })
  await send(sim, 'dead'.padEnd(16_000))
  await consume(sim, 'g', 0, 1)
  for (let n = 0; n < 10; n++) await send(sim, `${n}`.padEnd(16_000))
  await sim.run(25_000, 500)
  const source = await stopped(sim)
  source.disk.edit(segmentPath(0), (bytes) => bytes.with(8_000, 0))
  expect((await exportOf(source)).topics[0]).toMatchObject({ topic: '%DLQ%g', unreadable: 1 })
})

test.each([{}, TTL])(
  'a redriven message with properties %j is consumed once its group has acknowledged it',
  async (properties) => {
    const sim = await start()
    await send(sim, 'dead', {}, properties)
    await consume(sim, 'g', 0, 1)
    await sim.run(15_000, 500)
    await redrive(sim, 'g')
    await consume(sim, 'g', 1, 1)
    expect(fields((await exportOf(await stopped(sim))).lines, 'topic', 'consumed')).toEqual([
      ['dead', topic, true],
    ])
  },
)

test('the end of a cut log has the dead letter of an earlier message with a time to live', async () => {
  const sim = await start()
  await send(sim, 'expires', {}, TTL)
  await send(sim, 'stays')
  const cut = { version: 1, keptPosition: sim.log.end, movedPosition: 0, movesCheckpoint: false }
  await consume(sim, 'g', 0, 1)
  await sim.run(15_000, 500)
  const source = await stopped(sim)
  await (await source.disk.open('cut.json', { create: true })).write([Buffer.from(JSON.stringify(cut))], 0)
  expect(fields((await exportOf(source)).lines, 'topic')).toEqual([['expires', '%DLQ%g']])
})

test('the end of a cut log counts the later dead letters whose bytes it lacks', async () => {
  const sim = await start({ segmentBytes: 1 << 17 })
  await send(sim, 'dead'.padEnd(16_000), {}, TTL)
  await consume(sim, 'g', 0, 1)
  for (let n = 0; n < 10; n++) await send(sim, `${n}`.padEnd(16_000))
  const cut = { version: 1, keptPosition: sim.log.end, movedPosition: 0, movesCheckpoint: false }
  await sim.run(25_000, 500)
  const source = await stopped(sim)
  await (await source.disk.open('cut.json', { create: true })).write([Buffer.from(JSON.stringify(cut))], 0)
  source.disk.edit(segmentPath(0), (bytes) => bytes.with(8_000, 0))
  const { topics } = await exportOf(source)
  expect(topics).toMatchObject([{ topic: '%DLQ%g', missing: 0, unreadable: 0, beforeCut: 1 }])
  const result = {
    output: 'f',
    group: 'a',
    messages: 0,
    recalls: 0,
    topics,
    ledgers: [],
    notCarried: [],
    warnings: [],
  }
  expect(exportText(result, '')).toContain('Left out 1 dead letter ')
})

test('a message is left out from the millisecond in which it expires', async () => {
  const sim = await start()
  const expiresAtMs = sim.broker.now() + 60_000
  await send(sim, 'brief', {}, TTL)
  const source = await stopped(sim)
  expect((await exportOf({ ...source, nowMs: expiresAtMs - 1 })).topics).toMatchObject([{ missing: 1 }])
  expect((await exportOf({ ...source, nowMs: expiresAtMs })).topics).toMatchObject([{ expired: 1 }])
})

test('a classic retry outlives its time to live only if it was redriven', async () => {
  const sim = await withDeadLetters('redriven')
  await redrive(sim, 'g')
  await sim.finish(sim.admin.updateGroup(groupRequest('g', 'earliest', 0, 9)))
  await send(sim, 'retried', {}, TTL)
  const { machine, classic, operations } = sim.broker
  const receipts = (await sim.finish(sim.receive({ topic, group: 'g' }))).map(({ receipt }) => receipt)
  for (const [offset, name] of [`%RETRY%g+${topic}`, topic].entries()) {
    const token = queueToken(machine.topic(name).queues[0], offset)
    const retry = { delayLevel: 1, delayLevelsMs: [3_600_000], maxReconsumeTimes: 9 }
    await sim.finish(classic.sendBack({ requestKey: requestKey(), group: 'g', token, ...retry }))
  }
  await sim.finish(operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }))
  const { lines } = await exportOf({ nowMs: sim.broker.now() + 60_000, ...(await stopped(sim)) })
  expect(fields(lines, 'topic')).toEqual([['redriven', '%DLQ%g']])
})

test('dead letters that share their id with other messages are all exported', async () => {
  const sim = await start()
  for (const body of ['first', 'second']) await send(sim, body, { messageId: 'reused' })
  await consume(sim, 'g', 0, 1)
  await sim.run(15_000, 500)
  await sim.finish(sim.broker.retention.purge.run(topic))
  await send(sim, 'third', { messageId: 'reused' })
  const { lines } = await exportOf(await stopped(sim))
  expect(fields(lines, 'deadLetterOf').sort((a, b) => String(a).localeCompare(String(b)))).toEqual([
    ['first', ['g']],
    ['second', ['g']],
    ['third', undefined],
  ])
})

test('an MQTT message is consumed once its subscribers have acknowledged it', async () => {
  const mqtt = await SimMqtt.start()
  await mqtt.sim.finish(mqtt.sim.admin.createTopic(topic, TOPIC_TYPES.MIXED, 1))
  const device = await mqtt.connect({ clientId: 'device' })
  const reader = await mqtt.connect({
    clientId: 'reader',
    clean: false,
    properties: { sessionExpiryInterval: 3_600 },
  })
  await reader.subscribe(`${topic}/1`, { qos: 1 })
  await device.publish(`${topic}/1`, 'received', { qos: 1 })
  await reader.receive(1)
  await mqtt.run(1_000)
  await reader.disconnect()
  await device.publish(`${topic}/1`, 'waiting', { qos: 1 })
  await device.publish(`${topic}/2`, 'no subscriber', { qos: 1 })
  expect(fields((await exportOf(await stopped(mqtt.sim))).lines, 'consumed')).toEqual([
    ['received', true],
    ['waiting', false],
    ['no subscriber', false],
  ])
})

test('a damaged record costs only its own message, and is counted', async () => {
  const sim = await start({ segmentBytes: 1 << 17 })
  for (let n = 0; n < 20; n++) await send(sim, `${n}`.padEnd(16_000))
  await sim.run(12_000, 500)
  const source = await stopped(sim)
  source.disk.edit(segmentPath(0), (bytes) => bytes.with(25_000, 0))
  expect((await exportOf(source)).topics).toMatchObject([{ missing: 19, unreadable: 1 }])
  const { lines, warnings } = await exportOf({ ...source, kv: undefined })
  expect([fields(lines), warnings]).toEqual([[['0']], [expect.stringContaining('were not read')]])
})

test('the marks are additional fields of a line of version 1', () => {
  const lines = readFileSync('test/formats/exported-messages-1-marked.jsonl', 'utf8').trim().split('\n')
  expect(lines.map((line) => parseExportedLine(line, 'a line').consumed)).toEqual([true, false, false])
})

test.each(['state.taken', 'state.moving'])(
  'a snapshot whose installation stopped at %s is exported',
  async (marker) => {
    const sim = await start()
    await send(sim, 'in the snapshot')
    const source = await stopped(sim)
    const { disk, kv } = source
    for (const name of await disk.list('log')) await disk.rename(`log/${name}`, `log/${name}${SIDE_ENDING}`)
    const rows = await RowsFile.open(new SideFiles(disk))
    await rows.append(await readPage(kv.snapshot(), null, Number.POSITIVE_INFINITY))
    await rows.close()
    await (await disk.open(`log/${marker}`, { create: true })).close()
    // The tables are replaced between the two markers.
    const { lines, warnings } = await exportOf({ ...source, kv: marker === 'state.taken' ? new SimKv() : kv })
    expect([fields(lines), warnings]).toEqual([[['in the snapshot']], []])
  },
)
