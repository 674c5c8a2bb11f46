/** The file of `site return`. The simulator's seeds with sites cover the other protocols, forks and retention. */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { exportMessagesAfter } from '../../src/backup/export-messages.ts'
import { parseExportedLine } from '../../src/backup/exported-line.ts'
import { TOPIC_TYPES } from '../../src/base/attributes/topic.ts'
import { encodeSendToQueue, parseTransactionId } from '../../src/broker/machine/index.ts'
import { headerOf } from '../../src/broker/restore/restored-message.ts'
import { segmentPath } from '../../src/dledger/log/files/segment.ts'
import { requestKey, SimBroker, SMALL_LOG } from '../support/simulated/sim-broker.ts'
import { SimMqtt } from '../support/simulated/sim-mqtt.ts'
import { SimCluster } from '../support/simulated/sim-resend.ts'
import { storedFor } from '../support/stored.ts'

const topic = 'rescued'
const FIXTURE = new URL('../formats/exported-messages-1.jsonl', import.meta.url)

async function start() {
  const mqtt = await SimMqtt.start()
  await mqtt.sim.finish(mqtt.sim.admin.createTopic(topic, TOPIC_TYPES.MIXED, 1))
  return { mqtt, sim: mqtt.sim, device: await mqtt.connect({ clientId: 'device' }) }
}

function requestOf(body: string, system = {}) {
  const stored = storedFor({ messageId: body, ...system }, {}, body)
  const messageTypes = new Set([headerOf(stored).messageType])
  return { topic, count: 1, messages: [stored], bytes: stored.length, messageTypes, liteTopics: new Set() }
}

test('repeated, refused, recalled and rolled-back messages are left out', async () => {
  const { sim, device } = await start()
  const { operations, machine, log } = sim.broker
  const topicId = machine.topic(topic).id
  const send = async (body, system?) => (await sim.finish(operations.send(requestOf(body, system))))[0]
  const open = async (body) =>
    parseTransactionId((await send(body, { messageType: TOPIC_TYPES.TRANSACTION })).transactionId)
  const end = (id, resolution) => sim.finish(operations.endTransaction({ topic, id, resolution }))
  await send('common')
  await open('openBefore')
  const early = await open('committed')
  const fork = machine.appliedIndex
  for (const body of ['common', 'plain', 'plain']) await send(body)
  await sim.finish(log.propose(encodeSendToQueue(topicId, 9, requestOf('refused'))))
  await send('ordered', { messageType: TOPIC_TYPES.FIFO, messageGroup: 'a' })
  await end(early, 'commit')
  await end(await open('rolledBack'), 'rollback')
  await open('open')
  const delay = {
    messageType: TOPIC_TYPES.DELAY,
    deliveryTimestamp: { seconds: Math.ceil(sim.broker.now() / 1000) + 600 },
  }
  await send('delayed', delay)
  const { timer } = await send('recalled', delay)
  await sim.finish(operations.recall({ requestKey: requestKey(), topic, topicId, timer }))
  await device.publish(`${topic}/1`, 'published')
  await sim.finish(sim.broker.close())

  const lines: string[] = []
  const folder = {
    disk: sim.disk,
    kv: sim.kv,
    clock: sim.clock,
    identity: { group: 'broker-a' },
    limits: SMALL_LOG,
  }
  const result = await exportMessagesAfter(folder, fork, async (chunks) => void lines.push(chunks.join('')))
  expect(lines.map((line) => JSON.parse(line).preview)).toEqual([
    'plain',
    'ordered',
    'committed',
    'published',
    'delayed',
    'open',
    '',
  ])
  expect(JSON.parse(lines[6]).recalled.position).toBe(timer.dueMs)
  expect(result).toEqual({ messages: 7, undecided: 1, warnings: [] })
})

test('a damaged record before the fork fails the export instead of emptying it', async () => {
  const sim = await SimBroker.start({ segmentBytes: 1 << 17 })
  await sim.finish(sim.admin.createTopic(topic, 0, 1))
  for (let n = 0; n < 20; n++) await sim.send(topic, [`${n}`.padEnd(16_000, 'x')])
  const fork = sim.broker.machine.appliedIndex
  await sim.send(topic, ['lost'])
  await sim.run(12_000, 500)
  await sim.finish(sim.broker.close())
  sim.disk.edit(segmentPath(0), (bytes) => bytes.with(9_000, 0))
  const { disk, kv, clock } = sim
  const folder = { disk, kv, clock, identity: { group: 'broker-a' }, limits: SMALL_LOG }
  await expect(exportMessagesAfter(folder, fork, async () => {})).rejects.toMatchObject({
    code: 'DATA_DAMAGED',
  })
})

test('a resent publish of a version 1 file reaches MQTT subscribers', async () => {
  const { mqtt, sim, device } = await start()
  await device.subscribe('#', { qos: 1 })
  await new SimCluster({ a: sim }).resend([readFileSync(FIXTURE, 'utf8').split('\n')[3]])
  await mqtt.until('the message arrives', () => device.payloads.length > 0)
  expect(device.payloads).toEqual(['published'])
})

test('a line that is cut, altered or newer is refused by its number', () => {
  const [line] = readFileSync(FIXTURE, 'utf8').split('\n')
  for (const text of [line.slice(0, -9), line.replace(/.{8}"}$/, '"}'), line.replace(':1,', ':4,'), 'null'])
    expect(() => parseExportedLine(text, 'line 7')).toThrow(
      'line 7 is incomplete, or not a line of an export',
    )
})

async function exported(sim: SimBroker, fork: number, changes = {}) {
  const { disk, kv, clock } = sim
  const folder = { disk, kv, clock, identity: { group: 'broker-a' }, limits: SMALL_LOG, ...changes }
  const bodies: string[] = []
  const write = async (chunks) => void bodies.push(JSON.parse(chunks.join('')).preview.replace(/x+$/, ''))
  return { ...(await exportMessagesAfter(folder, fork, write)), bodies }
}

test('a log that ends at the fork has nothing to export, and one that is damaged at its end says so', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic(topic, 0, 1))
  await sim.send(topic, ['before'])
  const fork = sim.broker.machine.appliedIndex
  await sim.send(topic, ['after'])
  await sim.finish(sim.broker.close())
  const { lastIndex, end } = sim.log
  expect(await exported(sim, lastIndex)).toEqual({ messages: 0, undecided: 0, warnings: [], bodies: [] })
  expect(await exported(sim, fork)).toMatchObject({ bodies: ['after'], warnings: [] })
  sim.disk.edit(segmentPath(0), (bytes) => bytes.with(end - 1, bytes[end - 1] ^ 1))
  expect((await exported(sim, lastIndex)).warnings).toEqual([
    expect.stringContaining(`the log is damaged after entry ${lastIndex - 1}`),
  ])
})

test('after retention has passed the state at the fork, the export has what the topics still hold', async () => {
  const segmentBytes = 1 << 17
  const sim = await SimBroker.start({
    segmentBytes,
    retention: { hours: 1_000, bytes: 2 * segmentBytes, awayBytes: 0 },
  })
  await sim.finish(sim.admin.createTopic(topic, 0, 1))
  const indexes: number[] = []
  for (let n = 0; n < 40; n++) {
    await sim.send(topic, [`${n}`.padEnd(16_000, 'x')])
    indexes.push(sim.broker.machine.appliedIndex)
  }
  await sim.run(25_000, 500)
  const { minOffset } = sim.broker.machine.queue(1)
  await sim.finish(sim.broker.close())
  const from = (first: number): string[] => Array.from({ length: 40 - first }, (_, at) => `${first + at}`)
  const warnings = [expect.stringContaining('retention has replaced the state')]
  expect(minOffset).toBeGreaterThan(2)
  expect(await exported(sim, indexes[37])).toEqual({ messages: 2, undecided: 0, bodies: from(38), warnings })
  expect(await exported(sim, indexes[0])).toMatchObject({ bodies: from(minOffset), warnings })
  await expect(exported(sim, indexes[0], { kv: undefined })).rejects.toThrow('The tables are damaged')
})
