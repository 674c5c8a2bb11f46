/** The files in `exports` were written by `mqadmin exportMetadata` 5.5.0 from an Apache RocketMQ 5.5.0 broker. */
import { readFileSync } from 'node:fs'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { groupConfigOf, parseGroupConfig } from '../../../src/admin/rocketmq/group-config.ts'
import { parsePlainAccount } from '../../../src/admin/rocketmq/plain-account.ts'
import { parseTopicConfig, topicConfigOf } from '../../../src/admin/rocketmq/topic-config.ts'
import { applyStep } from '../../../src/ops/import/catalog-calls.ts'
import { type Catalog, type ImportStep, planImport } from '../../../src/ops/import/import-plan.ts'
import { type Metadata, parseMetadata, readMetadata } from '../../../src/ops/import/metadata-file.ts'
import type { AdminClient } from '../../../src/ops/clients/admin-client.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { openInput } from '../../../src/cli/input/byte-input.ts'

const DIRECTORY = `${import.meta.dirname}/exports`
const BYTES = readFileSync(`${DIRECTORY}/metadata.json`)
const EXPORT = parseMetadata('metadata.json', BYTES)
const EMPTY: Catalog = { topics: [], groups: [], brokerGroups: [] }

let sim: SimBroker
beforeEach(async () => {
  sim = await SimBroker.start()
})
afterEach(() => sim.finish(sim.broker.close()))

/** Calls the catalog with requests that have passed through their wire format. */
const client = {
  async call(name: string, draft: object) {
    const codec = callsOf('dledger.v1.Admin')[name]?.request
    const request = codec?.decode(codec.encode(draft)) as never
    const { name: topic, messageType, queueCount } = request
    if (name === 'CreateTopic') return sim.admin.createTopic(topic, messageType, queueCount)
    if (name === 'UpdateTopic') return sim.admin.updateTopic(request)
    return name === 'CreateGroup' ? sim.admin.createGroup(request) : sim.admin.updateGroup(request)
  },
} as unknown as AdminClient

function plan(files: readonly Metadata[]): ImportStep[] {
  const catalog = { topics: sim.admin.listTopics(), groups: sim.admin.listGroups(), brokerGroups: [] }
  return planImport(files, catalog as Catalog)
}

async function run(steps: readonly ImportStep[]): Promise<Record<string, string>> {
  const actions = []
  for (const step of steps) actions.push([step.name, (await sim.finish(applyStep(client, step))).action])
  return Object.fromEntries(actions)
}

function fileOf(content: object, source = 'file'): Metadata {
  return parseMetadata(source, Buffer.from(JSON.stringify(content)))
}

const queues = (count: number): object => ({ readQueueNums: count, writeQueueNums: count })

test('an import creates what a real export holds, and a second one changes nothing', async () => {
  expect(await run(plan([EXPORT]))).toMatchObject({
    orders: 'create',
    audit: 'create',
    '%DLQ%billing': 'skip',
  })
  const topics = sim.admin
    .listTopics()
    .map((one) => [one.name, one.messageType, one.queueCount, one.permission])
  expect(topics).toEqual([
    ['ns%scoped', 1, 1, 4],
    ['ordered', 2, 2, 4],
    ['orders', 127, 4, 4],
    ['shrinking', 127, 8, 2],
    ['strict', 127, 2, 4],
    ['wide', 127, 128, 4],
  ])
  expect(sim.admin.describeTopic('shrinking').summary.writeQueueCount).toBe(4)
  expect(sim.admin.listGroups()).toMatchObject([
    { name: 'audit', attemptsMax: 6, fifo: true, paused: true, denyBroadcast: true },
    { name: 'billing', attemptsMax: 17, fifo: false },
    { name: 'custom', backoffDelaysMs: [1_000, 5_000] },
    { name: 'expo', backoffInitialMs: 5_000, backoffMaxMs: 7_200_000, backoffMultiplier: 2 },
  ])
  expect(plan([EXPORT]).flatMap(({ calls }) => calls)).toEqual([])
})

test('a repeated import completes an interrupted one', async () => {
  await run(plan([EXPORT]).map((step) => ({ ...step, calls: step.calls.slice(0, 1) })))
  expect(await run(plan([EXPORT]))).toMatchObject({ shrinking: 'update', orders: 'unchanged' })
  expect(sim.admin.describeTopic('shrinking').summary.permission).toBe(2)
})

test('every setting that is not carried over is reported', () => {
  const notes = Object.fromEntries(plan([EXPORT]).map((step) => [step.name, step.notes.join('; ')]))
  expect(notes['orders']).toBe('')
  const [huge] = plan([fileOf({ topicConfigTable: { huge: queues(2_000) } })])
  expect(huge?.notes.join()).toContain('1024 queues instead of 2000')
  const file = fileOf({
    topicConfigTable: { log: { ...queues(1), attributes: { 'cleanup.policy': 'COMPACTION' } } },
    forbiddenTable: { billing: { orders: 4 } },
    pullOffsetTable: { 'orders@billing': { 0: 7 } },
  })
  expect(plan([file])[0]?.notes).toEqual(['the attribute cleanup.policy=COMPACTION is not supported'])
  expect(file.otherSections).toEqual(['forbiddenTable'])
})

test('the total of a cluster export is divided among the broker groups; the count of one broker is not', async () => {
  const count = (files: readonly Metadata[]): unknown =>
    planImport(files, { ...EMPTY, brokerGroups: ['a', 'b'] }).find(({ name }) => name === 'orders')?.calls[0]
      ?.request
  expect(count([EXPORT])).toMatchObject({ queueCount: 2 })
  expect(count(await readMetadata([`${DIRECTORY}/topic.json`], openInput))).toMatchObject({ queueCount: 4 })
})

test('equal definitions in the files of a directory merge, and different ones fail', async () => {
  expect(plan(await readMetadata([DIRECTORY], openInput))).toEqual(plan([EXPORT]))
  const other = fileOf({ topicConfigTable: { orders: queues(5) } }, 'other.json')
  expect(plan([EXPORT, other]).find(({ name }) => name === 'orders')).toMatchObject({
    action: 'fail',
    detail: 'metadata.json and other.json define it differently',
  })
})

test('an invalid or conflicting entry fails alone', async () => {
  await sim.finish(sim.admin.createTopic('typed', 1, 1))
  await sim.finish(sim.admin.createTopic('large', 127, 8))
  const topicConfigTable = {
    typed: queues(1),
    large: queues(2),
    'a b': queues(1),
    text: 'x',
    constructor: queues(1),
  }
  const subscriptionGroupTable = {
    negative: { retryMaxTimes: -2 },
    huge: { retryMaxTimes: 2 ** 31 },
    plain: {},
  }
  expect(await run(plan([fileOf({ topicConfigTable, subscriptionGroupTable })]))).toEqual({
    typed: 'fail',
    large: 'fail',
    'a b': 'fail',
    text: 'fail',
    constructor: 'create',
    negative: 'fail',
    huge: 'fail',
    plain: 'create',
  })
})

test('byte order marks, UTF-16 and CRLF are accepted', () => {
  const text = `\ufeff${BYTES.toString().replaceAll('\n', '\r\n')}`
  for (const bytes of [
    Buffer.from(text),
    Buffer.from(text, 'utf16le'),
    Buffer.from(text, 'utf16le').swap16(),
  ]) {
    expect(parseMetadata('metadata.json', bytes)).toEqual(EXPORT)
  }
})

test.each([
  ['', 'it is empty'],
  ['{"topicConfigTable":{', 'not valid JSON'],
  ['[]', 'neither topicConfigTable'],
  ['{"topicConfigTable":[1]}', 'not an object'],
])('the file %j is refused with its cause', (text, cause) => {
  expect(() => parseMetadata('file', Buffer.from(text))).toThrow(cause)
})

test('the configurations that mqadmin reads back import to the same settings', async () => {
  await run(plan([EXPORT]))
  for (const topic of sim.admin.listTopics()) {
    const { queueCount, permission, messageType } = topic
    expect(parseTopicConfig(topicConfigOf(topic))).toMatchObject({
      queueCount,
      permission,
      messageType,
      unsupported: [],
    })
  }
  for (const group of sim.admin.listGroups()) {
    expect(group).toMatchObject(parseGroupConfig(groupConfigOf(group.name, group)).policy)
  }
})

function accountWith(lines: string) {
  const text = `base: &base {topicPerms: [pay=DENY]}\naccounts:\n- accessKey: shop\n  defaultTopicPerm: PUB\n${lines}\n`
  return parsePlainAccount(parseMetadata('plain_acl.yml', Buffer.from(text)).accounts[0])
}

test.each([
  ['  topicPerm: [pay=DENY]', 'did you mean "topicPerms"'],
  ['  hunter2: [pay=DENY]', /^(?!.*hunter2).*unknown key/],
  ['topicPerms: [pay=DENY]', 'outside an account'],
  ['- topicPerms: [pay=DENY]', 'outside an account'],
])('a DENY under a wrong key is refused: %s', (lines, cause) => {
  expect(() => accountWith(lines)).toThrow(cause)
})

test('a DENY that an account inherits by a YAML merge key is kept', () => {
  expect(accountWith('  <<: *base')).toEqual(accountWith('  topicPerms: [pay=DENY]'))
})

test('a misspelt restriction of a topic or a consumer group is refused', () => {
  expect(() => parseTopicConfig({ readQueueNums: 1, writeQueueNums: 1, prem: 4 })).toThrow('"perm"')
  expect(() => parseGroupConfig({ consumeEnabled: false })).toThrow('"consumeEnable"')
})

test('numbers and flags may be written as text', () => {
  const text = JSON.stringify(JSON.parse(BYTES.toString()), (_, value) =>
    typeof value === 'object' ? value : String(value),
  )
  expect(plan([parseMetadata('metadata.json', Buffer.from(text))])).toEqual(plan([EXPORT]))
})

test('names, attributes and filters stay text even if they look like numbers or flags', () => {
  const topic = { topicName: '007', attributes: { 'lite.topic.expiration': '60' } }
  const group = { groupName: 'true', subscriptionDataSet: [{ topic: '007', expression: '1' }] }
  const { topics, groups } = fileOf({
    topicConfigTable: { '007': { ...topic, perm: '6' } },
    subscriptionGroupTable: { true: { ...group, consumeEnable: 'true' } },
  })
  expect(topics.get('007')).toEqual({ ...topic, perm: 6 })
  expect(groups.get('true')).toEqual({ ...group, consumeEnable: true })
})

test('an import binds a lite group to a parent topic that it creates, and notes a missing one', () => {
  const attributes = {
    'lite.bind.topic': 'sessions',
    'lite.sub.wildcard': 'true',
    'lite.sub.client.max.event.cnt': '10',
  }
  const subscriptionGroupTable = { agents: { attributes } }
  const topicConfigTable = { sessions: { ...queues(1), attributes: { 'message.type': 'LITE' } } }
  const settings = { name: 'agents', fifo: true, liteWildcard: true, liteEventsMax: 10 }
  expect(plan([fileOf({ topicConfigTable, subscriptionGroupTable })])[1]).toMatchObject({
    notes: [],
    calls: [{ request: { ...settings, liteBindTopic: 'sessions' } }],
  })
  const [alone] = plan([fileOf({ subscriptionGroupTable })])
  expect(alone?.notes).toEqual([expect.stringContaining('bound at its first use')])
  expect(alone?.calls[0]?.request).not.toHaveProperty('liteBindTopic')
})

test('an import keeps the delivery limits of a group, also when it repeats the creation in a cluster', async () => {
  const groupFile = (retryMaxTimes: number): Metadata[] => [
    fileOf({ subscriptionGroupTable: { g: { retryMaxTimes } } }),
  ]
  await run(plan(groupFile(1)))
  const limits = { deliveryRateMax: 5, inFlightMax: 6 }
  await sim.finish(sim.admin.updateGroup({ ...sim.admin.describeGroup('g').summary, ...limits }))
  expect(await run(plan(groupFile(1)))).toEqual({ g: 'unchanged' })
  const cluster = { topics: [], groups: sim.admin.listGroups(), brokerGroups: ['a', 'b'] } as Catalog
  expect(await run(planImport(groupFile(2), cluster))).toEqual({ g: 'update' })
  expect(sim.admin.listGroups()).toMatchObject([{ attemptsMax: 3, ...limits }])
})
