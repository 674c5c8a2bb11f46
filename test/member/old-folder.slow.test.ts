/** Data folders of earlier programs, opened by this one. */
import { cpSync, createReadStream, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import rhea from 'rhea'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { logIndex, logPosition, nodeId, queueOffset, term } from '../../src/base/brand.ts'
import { viewOf } from '../../src/base/bytes.ts'
import type { BrokerConfig } from '../../src/config/config.ts'
import { SEGMENT_BYTES } from '../../src/base/limits.ts'
import { parseBrokerConfig } from '../../src/config/config-file.ts'
import { encodeConfiguration } from '../../src/dledger/membership/configuration-codec.ts'
import { readBackup } from '../../src/dledger/snapshot/backup-frames.ts'
import { loadMachine } from '../../src/broker/load-machine.ts'
import { isWriteWiped } from '../../src/broker/machine/cluster/route-grace.ts'
import { keyAt } from '../../src/broker/machine/dedupe/message-key.ts'
import { outgoingOf } from '../../src/broker/message/amqp-outgoing.ts'
import { mqttMessageOf } from '../../src/broker/message/mqtt-message.ts'
import { restoreBackup } from '../../src/backup/backup-restore.ts'
import { type MemberStorage, openStorage } from '../../src/member/storage.ts'
import { storedMessage } from '../broker/machine/support/messages.ts'
import { ManualClock, QuietLogger } from '../support/simulated/manual-clock.ts'
import { SimDisk } from '../support/simulated/sim-disk.ts'
import { SimKv } from '../support/simulated/sim-kv.ts'

const FORMATS = join(import.meta.dirname, '..', 'formats')
let folder: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-old-'))
  useFolder('folder-1')
})

afterEach(() => {
  rmSync(folder, { recursive: true, force: true })
})

function useFolder(name: string): void {
  rmSync(folder, { recursive: true })
  cpSync(join(FORMATS, name), folder, { recursive: true })
}

function config(ids: readonly number[], group: string): BrokerConfig {
  const members = ids.map((id) => `{ id: ${id}, client: 'a:${id}', peer: 'b:${id}' }`).join(', ')
  return parseBrokerConfig(`{ group: ${group}, id: 1, data: '${folder}', members: [${members}] }`, 'n.yaml')
}

async function opened(ids: readonly number[], group = 'broker-old'): Promise<MemberStorage> {
  const source = { peers: [], fetch }
  const link = {
    open: () => undefined,
    learnsOfChange: () => Promise.resolve(false),
    repair: () => ({ source, signal, recovering }),
    snapshots: () => ({ source, link: { call: fetch } }),
  }
  const failed = (error: unknown): void => {
    throw error
  }
  return openStorage(config(ids, group), new ManualClock(), new QuietLogger(), failed, link)
}

const signal = new AbortController().signal
const recovering = (): void => undefined
const fetch = (): Promise<never> => Promise.reject(new Error('there is no peer'))

async function closed({ log, meta, kv, lock }: MemberStorage): Promise<void> {
  await log.close()
  await meta.close()
  await kv.close()
  await lock.release()
}

/** Applies the log to an empty machine, which must reach the digest. Returns the last entry. */
async function expectReplay(
  { log }: MemberStorage,
  written: { index: number; digest: string },
): Promise<Uint8Array> {
  const { machine } = await loadMachine(new SimKv())
  let body: Uint8Array = new Uint8Array()
  while (machine.appliedIndex < written.index) {
    const index = logIndex(machine.appliedIndex + 1)
    body = await log.readBody(index)
    machine.apply({ index, position: logPosition(log.start.endOf(index) - body.byteLength) }, body)
  }
  expect(machine.digests().applied).toEqual(written)
  return body
}

test('a folder of the first format opens: its founders are the group until its log says otherwise', async () => {
  const storage = await opened([1])
  expect(storage.configurations).toEqual([])
  expect(storage.identity.identity).toMatchObject({ formatVersion: 1, members: [1], clusterId: 'format-1' })
  expect(storage.rebuilds.tableCount).toBe(0)
  expect([...storage.machine.topics()].map(({ name }) => name)).toContain('orders')
  expect(storage.machine.level).toBe(1)
  await closed(storage)
})

test('a folder of the second level of formats opens with all that is in it', async () => {
  useFolder('folder-2')
  const storage = await opened([1])
  const { machine, ledgers } = storage
  expect(storage.rebuilds.tableCount).toBe(0)
  expect(machine.level).toBe(2)
  expect([...machine.topics()].map(({ name }) => name)).toEqual(['later', 'orders', 'copy'])
  expect(machine.timers.count).toBe(1)
  expect([...machine.forwards()]).toHaveLength(1)
  expect(ledgers.ledger('events')).toMatchObject({ firstIndex: 1, nextIndex: 3 })
  await closed(storage)
})

test('a folder of format 2 opens: its log says who belongs to the group, and it knows where they are', async () => {
  useFolder('folder-3')
  const storage = await opened([1, 2, 3], 'broker-test')
  const { identity } = storage.identity
  expect(identity).toMatchObject({ formatVersion: 2, members: [1], known: [{ id: 1 }] })
  expect(Object.keys(identity.peers)).toEqual(['2'])
  expect(storage.rebuilds.tableCount).toBe(0)
  const last = storage.configurations.at(-1)?.configuration
  expect(last).toMatchObject({ voters: [1], votersOutgoing: [], learners: [] })
  expect([...storage.machine.topics()].map(({ name }) => name)).toEqual(['orders'])
  await closed(storage)
})

test('a saved group of the first format is restored with the digest that it says', async () => {
  const kv = new SimKv()
  const shape = { segmentBytes: SEGMENT_BYTES, recordBytesMax: 1 << 20, writeBytesMax: 1 << 21 }
  const into = { disk: new SimDisk(), kv, clock: new ManualClock(), logger: new QuietLogger(), shape }
  const frames = readBackup(createReadStream(join(FORMATS, 'group-1.dls')))
  const manifest = await restoreBackup(frames, into)
  expect(manifest).toMatchObject({ formatVersion: 1, group: 'broker-test', members: [1], appliedIndex: 11 })
  const { machine } = await loadMachine(kv)
  expect(machine.digests().applied).toEqual({ index: 11, digest: 'ac6296e55946b432' })
})

test('a folder of the third level of formats opens, and knows how long nobody led', async () => {
  useFolder('folder-4')
  const storage = await opened([1])
  const { machine } = storage
  expect(storage.rebuilds.tableCount).toBe(0)
  expect(machine.level).toBe(3)
  expect(machine.pausedMs).toBeGreaterThan(5_000)
  expect(machine.topic('sessions')?.messageType).toBe(5)
  const [queue = 0] = machine.topic('orders')?.queues ?? []
  expect(machine.consumer(machine.group('billing')?.id ?? 0, queue)?.inFlight).toBe(1)
  await closed(storage)
})

test('a folder of the fourth level of formats opens with its attributes and its digest', async () => {
  useFolder('folder-5')
  const storage = await opened([1])
  const { machine } = storage
  expect(storage.rebuilds.tableCount).toBe(0)
  expect(machine.level).toBe(4)
  expect(machine.digests().applied).toEqual({ index: 31, digest: 'e7deba7f0cf55dbf' })
  expect(machine.topic('visits')?.liteExpirationMs).toBe(7_200_000)
  expect(machine.group('billing')?.policy.priorityFactor).toBe(80)
  expect(machine.group('desks')?.policy.liteSubscriptionQuota).toBe(50)
  await closed(storage)
})

test('a directory of format level 5 opens with its clock correction, its losses and its digest', async () => {
  useFolder('folder-6')
  const storage = await opened([1])
  const { machine } = storage
  expect(storage.rebuilds.tableCount).toBe(0)
  expect(machine.level).toBe(5)
  expect(machine.digests().applied).toEqual({ index: 75, digest: 'e81e5f3e7476145e' })
  expect(machine.setBackMs).toBe(3_599_954)
  expect(machine.losses().get(machine.group('slow')?.id ?? 0)).toMatchObject({ undelivered: 1 })
  await closed(storage)
})

test('a directory of format level 6 opens with its users, their secrets and its digest', async () => {
  useFolder('folder-7')
  const storage = await opened([1])
  const { machine } = storage
  expect(storage.rebuilds.tableCount).toBe(0)
  expect(machine.level).toBe(6)
  expect(machine.digests().applied).toEqual({ index: 94, digest: '8592b3ac4da79a04' })
  const allowed = { actions: ['Pub', 'Sub'], sourceIps: ['10.0.0.0/8', '::1'], decision: 'Allow' }
  expect(machine.users.list()).toMatchObject([
    { name: 'root', type: 'Super', isEnabled: true, secret: 'fixture-secret-of-root' },
    {
      name: 'shop',
      type: 'Normal',
      secret: 'fixture-secret-2-of-shop',
      previousSecret: {
        secret: 'fixture-secret-1-of-shop',
        expiresAtMs: Date.parse('2027-12-25T22:27:20.557Z'),
      },
      entries: [
        { resource: { type: 'Topic', pattern: 'Prefixed', name: 'orders' }, ...allowed },
        { resource: { type: 'Group', pattern: 'Literal', name: 'billing' }, ...allowed },
        { resource: { name: 'orders-audit' }, decision: 'Deny' },
      ],
    },
  ])
  await closed(storage)
})

test('a directory of format level 7 opens with its broker groups, its placement and its digest', async () => {
  useFolder('folder-8')
  const storage = await opened([1])
  const { machine } = storage
  expect(storage.rebuilds.tableCount).toBe(0)
  expect(machine.level).toBe(7)
  expect(machine.digests().applied).toEqual({ index: 104, digest: 'cd5420d6de3cb809' })
  const members = [{ id: 1, peer: '127.0.0.1:42267', client: '127.0.0.1:38977' }]
  const own = { name: 'broker-old', clusterId: 'format-3', members, state: 'active' }
  const other = { name: 'broker-b', clusterId: 'format-b', members, state: 'draining' }
  expect([...machine.brokerGroups.groups.values()]).toEqual([other, own])
  expect(machine.brokerGroups.own).toEqual(own)
  const placement = { epoch: 2, groups: ['broker-b', 'broker-old'], next: ['broker-old'] }
  expect(machine.topic('carts')?.placement).toEqual(placement)
  await closed(storage)
})

test('a directory of format level 8 opens with its classic group, its chosen queues and its digest', async () => {
  useFolder('folder-9')
  const storage = await opened([1])
  const { machine } = storage
  expect(storage.rebuilds.tableCount).toBe(0)
  expect(machine.level).toBe(8)
  const group = machine.group('orderly')
  const queue = machine.topic('classic')?.queues[1] ?? 0
  expect(group?.classic).toMatchObject({
    isClassic: true,
    members: [{ clientId: 'host@1', version: 513 }],
    subscriptions: [{ topic: 'classic', expression: '*' }],
    locks: new Map([[queue, 'host@1']]),
  })
  expect(machine.pullOffset(group?.id ?? 0, queue)).toMatchObject({ offset: 0, reset: 'pending' })
  expect([...machine.transactions()].map(({ queueId }) => queueId)).toEqual([1])
  expect(machine.digests().applied).toEqual({ index: 117, digest: '93b95dd3582c8615' })
  await closed(storage)
})

test('a directory of format level 9 opens with its leases, its automatic group and its digest', async () => {
  useFolder('folder-10')
  const storage = await opened([1])
  const { machine } = storage
  expect(storage.rebuilds.tableCount).toBe(0)
  expect(machine.level).toBe(9)
  expect(machine.group('automatic')?.automatic).toBeDefined()
  expect(machine.group('orderly')?.automatic).toBeUndefined()
  const kinds = [...machine.leases.keys()].map((name) => name.split('/')[0])
  expect(new Set(kinds)).toEqual(new Set(['member', 'lock', 'stale']))
  expect(machine.digests().applied).toEqual({ index: 133, digest: '0ed10fc181d42dfb' })
  await closed(storage)
})

test('a directory of format level 10 opens with its settings, its purge, its compaction, its redrive and its digest', async () => {
  useFolder('folder-11')
  const storage = await opened([1])
  const { machine } = storage
  expect(storage.rebuilds.tableCount).toBe(0)
  expect(machine.level).toBe(10)
  expect(machine.settings()).toEqual([
    { scope: 'group', name: '', key: 'retention.bytes', value: 10 * 2 ** 30 },
    { scope: 'group', name: '', key: 'topics.autoCreate', value: 1 },
    { scope: 'topic', name: 'orders', key: 'quota.storedBytes', value: 2 ** 30 },
    { scope: 'namespace', name: 'shop', key: 'quota.connections', value: 5 },
  ])
  const queues = machine.topic('classic')?.queues.map((queue) => machine.queue(queue))
  expect(queues?.reduce((purged, queue) => purged + (queue?.minOffset ?? 0), 0)).toBe(2)
  expect([machine.compactedTo, machine.copiedBytesFrom(0), machine.movedCount]).toEqual([4096, 865, 5])
  expect([...machine.redriven(machine.topic('%DLQ%picky')?.queues[0] ?? 0)]).toEqual([1])
  expect(machine.digests().applied).toEqual({ index: 165, digest: 'fc7f8f955ac97163' })
  await closed(storage)
})

test('a directory of format level 11 opens with its attributes, its queues, its pops and its digest', async () => {
  useFolder('folder-12')
  const storage = await opened([1])
  const { machine } = storage
  expect(storage.rebuilds.tableCount).toBe(0)
  expect(machine.level).toBe(11)
  const wide = { messageType: 3, queueCount: 300, writeQueueCount: 4, readQueueCount: 8, order: true }
  expect(machine.topic('wide')).toMatchObject(wide)
  const group = machine.group('resting')
  expect(group?.policy).toMatchObject({
    paused: true,
    denyBroadcast: true,
    retryQueueCount: 2,
    consumeFromMinDisabled: true,
    consumeTimeoutMinute: 5,
    whichBrokerWhenConsumeSlowly: 0,
  })
  const topicId = machine.topic('failing')?.id ?? 0
  expect([group?.classic?.popModes.get(topicId), group?.classic?.popped.has(topicId)]).toEqual([8, true])
  expect(machine.nameValues.get('ORDER_TOPIC_CONFIG', 'wide')).toBe('broker-old:4')
  const mapped = machine.topic('static')
  expect(mapped?.queueMapping).toEqual({ epoch: 7, totalQueues: 4, logicalIds: [3, 1] })
  // A staged batch.
  expect(mapped?.queues.map((queue) => machine.queue(queue)?.nextOffset)).toEqual([0, 3])
  expect(isWriteWiped(machine)).toBe(true)
  expect(machine.digests().applied).toEqual({ index: 186, digest: '3ab65de75ea72ec5' })
  await closed(storage)
})

test('a directory of format level 12 opens with both deduplication windows and its digest', async () => {
  useFolder('folder-13')
  const storage = await opened([1])
  const { machine } = storage
  expect(storage.rebuilds.tableCount).toBe(0)
  expect(machine.level).toBe(12)
  expect(machine.dedupeWindow().ids).toBe(12 + 131)
  expect(machine.sendPagesOf(keyAt(viewOf(storedMessage(5)), 0, machine.topic('retried')?.id ?? 0))).toEqual([
    0,
  ])
  expect(machine.sendSlotsInMemory(1)).toMatchObject([
    { key: { identityB: 128, bodyLength: 8 }, stampMs: 1_797_631_926_608, sent: { queueId: 0, offset: 64 } },
    { sent: { timer: { id: 5, dueMs: 2 ** 42 } }, position: 33_992 },
    { sent: { transaction: 34_064 } },
  ])
  expect(machine.digests().applied).toEqual({ index: 194, digest: '5c21a46d6a44e326' })
  await closed(storage)
})

test('a directory of format level 13 opens with its MQTT state, and its log gives the same digest', async () => {
  useFolder('folder-14')
  const storage = await opened([1])
  const { machine } = storage
  const { mqtt } = machine
  expect([storage.rebuilds.tableCount, machine.level, machine.faults()]).toEqual([0, 13, []])
  expect(mqtt.cluster.fields).toMatchObject({ isElected: true, sources: [{ name: 'broker-b', end: 3 }] })
  const [sensor, reader] = mqtt.sessions.values()
  expect(sensor?.fields).toMatchObject({
    clientId: 'sensor',
    user: 'ann',
    will: 4,
    receipts: new Map([[5, undefined]]),
  })
  expect(sensor?.subscriptions.get('$share/workers/house/#')?.fields.assigned).toEqual([1, 0])
  expect(reader?.fields.deliveries.get(3)).toMatchObject({ stage: 'awaitsPubrec', source: 1 })
  expect(reader?.subscriptions.get('house/+')?.fields).toMatchObject({
    offset: 2,
    options: { qos: 2, identifier: 9 },
  })
  const written = { index: 206, digest: '4ae7a2778f192dec' }
  expect(machine.digests().applied).toEqual(written)

  const body = await expectReplay(storage, written)
  // The last entry moves the retained message up.
  const retained = mqttMessageOf(body.subarray(-(mqtt.retained.get('house/state')?.fields.size ?? 0)))
  expect(retained).toMatchObject({ name: 'house/state', qos: 1, expiryMs: 3_600_000, clientId: 'sensor' })
  expect(Buffer.from(retained?.payload ?? []).toString()).toBe('online')
  await closed(storage)
})

test('a directory of format level 14 opens with its AMQP state, and its log gives the same digest', async () => {
  useFolder('folder-15')
  const storage = await opened([1])
  const { machine, log } = storage
  const { amqp } = machine
  expect([storage.rebuilds.tableCount, machine.level, machine.faults()]).toEqual([0, 14, []])
  expect(amqp.connections.get(2)?.fields).toMatchObject({ containerId: 'worker', isSole: true, user: 'ann' })
  const [subscription] = amqp.subscriptions.values()
  expect(subscription?.fields.source).toMatchObject({
    address: 'jobs.in',
    selector: 'size > 1',
    noLocal: true,
  })
  const [queue, temporary] = [...amqp.links.values()].flatMap((link) => machine.amqpPositions(link))
  // Held again after a lost connection, rejected, passed, and held.
  expect([...(queue?.claims() ?? [])]).toEqual([
    { offset: 1, attempt: 2, connection: 2, isVisible: false, isBackingOff: false },
    { offset: 2, attempt: 1, connection: 0, isVisible: false, isBackingOff: false },
    { offset: 3, attempt: 0, connection: 0, isVisible: true, isBackingOff: false },
    { offset: 4, attempt: 1, connection: 2, isVisible: false, isBackingOff: false },
  ])
  expect(temporary?.claimAt(0)).toEqual({
    offset: 0,
    attempt: 1,
    connection: 2,
    isVisible: false,
    isBackingOff: false,
  })
  const written = { index: 219, digest: 'b59df4f33e8acde5' }
  expect(machine.digests().applied).toEqual(written)
  await expectReplay(storage, written)

  // The entry before the last commits the message of the temporary queue.
  const index = logIndex(written.index - 1)
  const { position = 0, size = 0 } = machine.pointerInMemory(temporary?.queue ?? 0, queueOffset(0)) ?? {}
  const stored = (await log.readBody(index)).subarray(position - log.start.endOf(index)).subarray(0, size)
  expect(rhea.message.decode(Buffer.from(outgoingOf(stored, 1).bytes))).toMatchObject({
    message_id: 'ID:5',
    delivery_count: 1,
    application_properties: { size: 5 },
    body: 'job 5',
  })
  await closed(storage)
})

test('a directory of format level 15 opens with its merged pages, receipts and owners, and its log gives the same digest', async () => {
  useFolder('folder-16')
  const storage = await opened([1])
  const { machine, kv } = storage
  const { amqp, mqtt } = machine
  expect([storage.rebuilds.tableCount, machine.level, machine.faults()]).toEqual([0, 15, []])
  const sensor = mqtt.byClientId.get('sensor')
  expect([...(sensor?.fields.receipts ?? [])]).toEqual([
    [5, undefined],
    [6, { identityA: 3_161_504_153, identityB: 1_344_434_737 }],
  ])
  expect(sensor?.fields.isWillDenied).toBe(true)
  expect(sensor?.subscriptions.get('$share/workers/house/#')?.fields.isSuspended).toBe(true)
  expect(mqtt.retained.get('house/state')?.fields).toMatchObject({ user: '', clientId: '' })
  expect(mqtt.retained.get('house/door')?.fields).toMatchObject({ user: 'ann', clientId: 'sensor' })
  expect([...amqp.connections.values()].map((one) => amqp.lost.ofSameClient(one))).toEqual([[2]])
  expect([...amqp.deadLetterOrigins.values()]).toMatchObject([
    { fields: { user: 'ann', topics: ['jobs|2Ein'] } },
  ])
  const lite = machine.liteTopic(machine.topic('visits')?.id ?? 0, 'guest')
  expect(machine.consumer(machine.group('hosts')?.id ?? 0, lite?.queue ?? 0)?.cursor).toBe(1)

  // Offsets 0 and 1 are trimmed and in flight. Offsets 0, 2 and 128 were moved before `passFloor`.
  const queue = machine.topic('paged')?.queues[0] ?? 0
  expect([machine.floor, machine.queue(queue)?.minOffset]).toEqual([6144, 2])
  expect(machine.consumer(machine.group('holding')?.id ?? 0, queue)?.inFlight).toBe(2)
  expect([...machine.movedRows(queue)]).toMatchObject([{ offset: 0, position: 49_931 }])
  const fullPage = await kv.get(machine.pageKey(queue, queueOffset(2)))
  expect(fullPage && machine.pointerInPage(fullPage, queueOffset(2))?.position).toBe(49_985)
  expect(machine.pointerInMemory(queue, queueOffset(128))?.position).toBe(50_039)

  const written = { index: 292, digest: '61e12fa510631450' }
  expect(machine.digests().applied).toEqual(written)
  await expectReplay(storage, written)
  await closed(storage)
})

test('a directory of format level 15 opens with its JMS destinations, reasons and wildcards', async () => {
  useFolder('folder-16')
  const storage = await opened([1])
  const { machine } = storage
  const { amqp } = machine
  const queueOf = (topic: string): number => machine.topic(topic)?.queues[0] ?? 0
  const jmsQueue = { destination: 1, keepUnconsumed: true, jmsPriority: true }
  expect(
    ['tasks', 'updated', 'DLQ', 'rates|2Eeur', 'unused'].map((name) => machine.topic(name)),
  ).toMatchObject([
    { ...jmsQueue, queueCount: 10 },
    { ...jmsQueue, queueCount: 1 },
    { destination: 1, keepUnconsumed: false },
    { destination: 2 },
    undefined,
  ])
  expect(machine.queue(queueOf('bulk'))?.nextOffset).toBe(4097)
  expect(amqp.holders.get(1)?.fields.results).toEqual([{ type: 'inspected', exists: true, kind: 'queue' }])

  const dead = queueOf('%DLQ%JMS_QUEUE_tasks')
  const common = ['DLQ', 'ActiveMQ|2EDLQ'].map((name) => machine.group(`JMS_QUEUE_${name}`)?.id ?? 0)
  expect(common.map((group) => machine.consumer(group, dead)?.inFlight)).toEqual([1, 0])
  expect(amqp.reasons.ofDeadLetter(dead, 0)).toBe('reason 0')
  const claim = { group: machine.group('JMS_QUEUE_tasks')?.id ?? 0, queue: queueOf('tasks'), offset: 1 }
  expect(amqp.reasons.take(claim)).toBe('reason 1')

  const rates = ['rates|2Eeur', 'rates|2Eusd'].map((name) => machine.topic(name)?.id)
  const subscriptions = [...amqp.subscriptions.values()].map(({ fields }) => fields)
  expect(subscriptions).toMatchObject([
    { topicId: 0, keepsUnconsumed: true, source: { selector: 'hyphenated_props:a-b = 1' } },
    { topicId: rates[0], source: { subscription: { name: 'rates.eur|audit' }, selector: '' } },
  ])
  expect(machine.groupById(subscriptions[0].groupId)?.topics).toEqual(rates)
  const wildcards = [...amqp.links.values()].filter(({ wildcard }) => wildcard !== undefined)
  expect(wildcards.map(({ fields }) => fields.source.address)).toEqual(['rates.>', 'rates.*'])
  await closed(storage)
})

test('a directory of format level 15 opens with its MQTT bridge, ended session and deferred sends', async () => {
  useFolder('folder-16')
  const storage = await opened([1])
  const { machine } = storage
  const { mqtt } = machine
  // A connect and an `expireSession` each deleted 1,024 of the first session's 2,050 subscriptions.
  const [ended, bridge] = [...mqtt.sessions.values()].filter(({ fields }) => fields.clientId === 'bridge')
  expect([ended.isEnded, ended.subscriptions.size]).toEqual([true, 2])
  expect(mqtt.byClientId.get('bridge')).toBe(bridge)
  const name = '$SYS/broker/connection/edge/state'
  expect([mqtt.retained.get(name)?.fields.name, mqtt.held.get(bridge.fields.will)?.fields.name]).toEqual([
    name,
    name,
  ])
  expect(machine.users.user('ann')?.entries).toMatchObject([{ resource: { name: 'café/+/front door' } }])

  // The four timers were fired, recalled, purged and moved. One of two transactions was committed.
  const topicId = machine.topic('alarms')?.id ?? 0
  const moved = { id: 9, dueMs: 1_797_632_001_350, topicId, position: 335_536, size: 96, tagHash: 0 }
  expect(machine.isWaiting({ ...moved, isForMqtt: true })).toBe(true)
  expect([machine.timersByTopic.get(topicId), mqtt.relayQueue?.nextOffset]).toEqual([1, 2])
  expect([...machine.transactions()].filter((one) => one.topicId === topicId)).toMatchObject([
    { isForMqtt: true },
  ])
  await closed(storage)
})

test('a directory of format level 16 opens with its relay cursor, release mark and balance, and its log gives the same digest', async () => {
  useFolder('folder-17')
  const storage = await opened([1])
  const { machine } = storage
  const { cluster, relayQueue } = machine.mqtt
  expect([storage.rebuilds.tableCount, machine.level, machine.faults()]).toEqual([0, 16, []])
  expect(cluster.fields.progress).toEqual({
    home: { name: 'right', clusterId: 'right-1' },
    ownClusterId: 'format-3',
    start: 0,
    cursor: 1,
    forks: [{ clusterId: 'format-earlier', end: 1 }],
  })
  expect([relayQueue?.minOffset, relayQueue?.nextOffset]).toEqual([0, 2])
  // The position of `left` has outlasted its new cluster id and this group's role as home group.
  expect(machine.brokerGroups.groups.get('left')?.clusterId).toBe('left-2')
  expect(cluster.fields.isElected).toBe(false)
  expect(cluster.fields.sources).toContainEqual({ name: 'left', clusterId: 'left-1', end: 7, check: 0 })

  expect(machine.forks.map(({ index, otherSiteUntil }) => [index, otherSiteUntil])).toEqual([
    [3, 0],
    [7, undefined],
  ])

  expect(machine.queue(machine.topic('marked').queues[0])).toMatchObject({
    minOffset: 3,
    released: 5,
    keptFrom: 7,
  })
  const ended = { acknowledged: 1, filtered: 1, deadLettered: 0, expired: 1, skipped: 0, lost: 1 }
  expect(machine.balance(machine.group('balanced').id)).toEqual({
    entered: 10,
    waiting: 3,
    inFlight: 3,
    ...ended,
  })

  const written = { index: 320, digest: '33db121d256cc1fe' }
  expect(machine.digests().applied).toEqual(written)
  await expectReplay(storage, written)
  await closed(storage)
})

test('a file that names other members than the founders is refused as long as there was no change', async () => {
  await expect(opened([1, 2])).rejects.toThrow('belongs to members 1, not to members 1, 2')
  // The refusal has released the directory and its tables.
  await closed(await opened([1]))
})

test('after a change the members that the file names are of no account', async () => {
  const first = await opened([1])
  const configuration = { voters: [nodeId(1)], votersOutgoing: [], learners: [nodeId(2)] }
  const index = logIndex(first.log.lastIndex + 1)
  const body = [encodeConfiguration(configuration)]
  const records = [first.log.prepareRecord(term(9), index, body, configuration)]
  await first.log.write([{ cut: null, records }])
  await closed(first)
  const second = await opened([1, 2, 3])
  expect(second.configurations).toEqual([{ index, configuration }])
  await closed(second)
})

test('configurations of the group that was saved do not count in the one that was restored from it', async () => {
  const first = await opened([1])
  const configuration = { voters: [nodeId(7)], votersOutgoing: [], learners: [] }
  const index = logIndex(first.log.lastIndex + 1)
  const body = [encodeConfiguration(configuration)]
  const records = [first.log.prepareRecord(term(9), index, body, configuration)]
  await first.log.write([{ cut: null, records }])
  await closed(first)
  const file = join(folder, 'identity.json')
  const identity = JSON.parse(readFileSync(file, 'utf8')) as object
  writeFileSync(file, JSON.stringify({ ...identity, formatVersion: 2, foundedAt: index }))
  const second = await opened([1])
  expect(second.configurations).toEqual([])
  await closed(second)
})
