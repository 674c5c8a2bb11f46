/**
 * Observes every attribute of topics and consumer groups in every protocol. A probe runs once without the attribute and once
 * with it. The attribute applies if only the second run shows its effect, and has no effect if both runs see the same.
 */
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { TOPIC_TYPES, type TopicSettings } from '../../../src/base/attributes/topic.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { LITE_CHECK_MS, LITE_SUBSCRIPTION_SLACK } from '../../../src/base/limits.ts'
import type { GroupRequest } from '../../../src/broker/catalog/catalog-admin.ts'
import { groupRequest, type SimBroker } from '../../support/simulated/sim-broker.ts'
import { AmqpWorld } from '../support/amqp-world.ts'
import { type Client, CLIENTS, Refusal, TOPIC } from './clients.ts'
import {
  ATTRIBUTES,
  GROUP_ROWS,
  PROTOCOLS,
  REFERENCE_PATH,
  TOPIC_ROWS,
  withCurrentTables,
} from './reference.ts'

interface Scene {
  readonly sim: SimBroker
  readonly client: Client
  readonly newClient: () => Client
  /** Updates the topic and creates the group. */
  readonly configure: () => Promise<void>
}

interface Probe {
  /** The topic of both runs. */
  readonly base?: Partial<TopicSettings>
  readonly topic?: Partial<TopicSettings>
  readonly group?: Partial<GroupRequest>
  /** The probe calls `configure` itself. */
  readonly configuresLate?: true
  readonly observe: (scene: Scene) => Promise<unknown>
  /** What `observe` returns if the attribute applies. */
  readonly effect?: unknown
}

const REFUSED = 'refused'
const LITE = { messageType: TOPIC_TYPES.LITE }
const PRIORITY = { messageType: TOPIC_TYPES.PRIORITY, queueCount: 2 }

const PROBES: Readonly<Record<string, Probe>> = {
  'messageType=PRIORITY': {
    topic: PRIORITY,
    observe: (scene) => exchange(scene, [0, 1, 3]),
    effect: [1, 3, 0],
  },
  'messageType=LITE': {
    topic: LITE,
    observe: async (scene) => {
      await exchange(scene, [])
      await scene.client.send(0)
      return [await drain(scene.client), liteTopicCount(scene)]
    },
    effect: [[0], 1],
  },
  destination: {
    topic: { destination: 1 },
    observe: async ({ sim, client }) => {
      await client.send(0)
      const { machine } = sim.broker
      return machine.group(`JMS_QUEUE_${TOPIC}`)?.topics.length
    },
    effect: 1,
  },
  jmsPriority: {
    base: { destination: 1 },
    topic: { jmsPriority: true },
    observe: (scene) => exchange(scene, [0, 1, 3]),
    effect: [3, 1, 0],
  },
  queueCount: { topic: { queueCount: 2 }, observe: usedQueues, effect: 2 },
  'permission=read': {
    topic: { permission: 2 },
    observe: ({ client }) => isRefused(client.send(0)),
    effect: true,
  },
  'permission=write': { topic: { permission: 3 }, configuresLate: true, observe: backlog, effect: [] },
  retentionMs: {
    topic: { retentionMs: 1_000 },
    observe: afterRetention,
    effect: [],
  },
  retentionKind: {
    base: { retentionMs: 365 * 86_400_000 },
    topic: { retentionKind: 2 },
    observe: async ({ sim, client }) => {
      await client.send(0)
      return sim.broker.room.kept.total
    },
    effect: 0,
  },
  keepUnconsumed: {
    base: { retentionMs: 1_000 },
    topic: { keepUnconsumed: true },
    observe: afterRetention,
    effect: [0],
  },
  liteExpirationMs: {
    base: { ...LITE, retentionMs: 1_000 },
    topic: { liteExpirationMs: 60_000 },
    observe: async (scene) => {
      await scene.client.send(0)
      await runRetention(scene)
      await scene.sim.run(60_000 + 2 * LITE_CHECK_MS, 1_000)
      return liteTopicCount(scene)
    },
    effect: 0,
  },
  writeQueueCount: { base: { queueCount: 2 }, topic: { writeQueueCount: 1 }, observe: usedQueues, effect: 1 },
  readQueueCount: {
    base: { queueCount: 2 },
    topic: { writeQueueCount: 1, readQueueCount: 1 },
    configuresLate: true,
    observe: (scene) => {
      if (!scene.client.group.startsWith('JMS_')) return backlog(scene)
      // The queue counts of a JMS destination change only while it has no backlog.
      return scene.configure().then(() => exchange(scene, [0, 1]))
    },
    effect: [0],
  },
  order: { topic: { order: true }, observe: exchange },
  start: {
    group: { start: 'latest' },
    configuresLate: true,
    observe: async (scene) => {
      await scene.client.send(0)
      await scene.sim.run(3_000, 500)
      await scene.configure()
      return exchange(scene, [1])
    },
    effect: [1],
  },
  attemptsMax: { group: { attemptsMax: 1 }, observe: retries, effect: [[], []] },
  backoff: { group: { backoffDelaysMs: [3_000] }, observe: retries, effect: [[], [0]] },
  fifo: {
    group: { fifo: true },
    observe: (scene) => exchange(scene, [0, 1]),
    effect: [0],
  },
  unordered: {
    base: { messageType: TOPIC_TYPES.FIFO },
    group: { unordered: true },
    observe: (scene) => exchange(scene, [0, 1]),
    effect: [0, 1],
  },
  liteExclusive: {
    base: LITE,
    group: { liteExclusive: true },
    observe: async ({ client, newClient }) => {
      await client.subscribe()
      await newClient().subscribe()
      await client.send(0)
      return drain(client)
    },
    effect: [],
  },
  liteResetOnTakeover: {
    base: LITE,
    group: { liteExclusive: true, liteResetOnTakeover: true },
    observe: async (scene) => {
      await exchange(scene)
      const successor = scene.newClient()
      await successor.subscribe()
      return drain(successor)
    },
    effect: [0],
  },
  liteResetOnUnsubscribe: {
    base: LITE,
    group: { liteResetOnUnsubscribe: true },
    observe: async (scene) => {
      await exchange(scene)
      await scene.client.unsubscribeLite?.()
      return exchange(scene, [])
    },
    effect: [0],
  },
  liteEventsMax: { group: { liteEventsMax: 10 }, observe: exchange },
  liteWildcard: {
    base: LITE,
    group: { liteWildcard: true },
    observe: async ({ client }) => {
      await client.subscribe({ liteTopics: [] })
      await client.send(0)
      return drain(client)
    },
    effect: [0],
  },
  priorityFactor: {
    base: PRIORITY,
    group: { priorityFactor: 0 },
    observe: async (scene) => (await exchange(scene, [1, 3, 0])).at(-1),
    effect: 3,
  },
  liteSubscriptionQuota: {
    base: LITE,
    group: { liteSubscriptionQuota: 1 },
    observe: async (scene) => {
      await exchange(scene)
      const liteTopics = Array.from({ length: 1 + LITE_SUBSCRIPTION_SLACK }, (_, at) => `more${at}`)
      return isRefused(scene.client.subscribe({ liteTopics }))
    },
    effect: true,
  },
  paused: { group: { paused: true }, observe: (scene) => isRefused(exchange(scene)), effect: true },
  denyBroadcast: {
    group: { denyBroadcast: true },
    observe: ({ client }) => isRefused(client.subscribe({ isBroadcasting: true }).then(() => client.next())),
    effect: true,
  },
  retryQueueCount: {
    group: { retryQueueCount: 2 },
    observe: async (scene) => {
      await retries(scene)
      const used = scene.sim.admin.listTopics().filter(({ messageCount }) => messageCount > 0)
      return used.find(({ name }) => name.startsWith('%RETRY%'))?.queueCount
    },
    effect: 2,
  },
  deliveryRateMax: {
    group: { deliveryRateMax: 1 },
    observe: async (scene) => {
      await scene.sim.run(2_000, 250)
      return exchange(scene, [0, 1, 2])
    },
    effect: [0],
  },
  inFlightMax: { group: { inFlightMax: 2 }, observe: (scene) => exchange(scene, [0, 1, 2]), effect: [0, 1] },
  consumeFromMinDisabled: { group: { consumeFromMinDisabled: true }, observe: exchange },
  consumeTimeoutMinute: { group: { consumeTimeoutMinute: 0 }, observe: exchange },
  whichBrokerWhenConsumeSlowly: { group: { whichBrokerWhenConsumeSlowly: 2 }, observe: exchange },
}

const ROWS = [...TOPIC_ROWS, ...GROUP_ROWS]

test('every attribute has a cell for every protocol', () => {
  expect(new Set(ROWS.map(([name]) => name.split('=')[0]))).toEqual(new Set(Object.keys(ATTRIBUTES)))
  for (const [name, cells] of ROWS) expect(cells, name).toHaveLength(PROTOCOLS.length)
})

test('the manual has the current tables', () => {
  const page = readFileSync(REFERENCE_PATH, 'utf8')
  expect(page, 'run `npm run generate`').toBe(withCurrentTables(page))
})

describe.each(ROWS)('%s', (name, cells) => {
  test.each(PROTOCOLS.map((protocol, at) => [protocol, cells[at]]))('%s: %s', async (protocol, cell) => {
    const probe = PROBES[name]
    const seen = await run(protocol, probe)
    if (cell === 'refused') return expect(seen).toBe(REFUSED)
    const control = await run(protocol, { ...probe, topic: {}, group: {} })
    expect(control).not.toBe(REFUSED)
    expect(seen).toEqual(cell === 'applies' ? probe.effect : control)
    if (cell === 'applies') expect(control).not.toEqual(seen)
  })
})

async function run(protocol: keyof typeof CLIENTS, probe: Probe): Promise<unknown> {
  const world = await AmqpWorld.start({ segmentBytes: 1 << 18 })
  const { sim } = world
  const { messageType = 0, queueCount = 1, ...rules } = { ...probe.base, ...probe.topic }
  await sim.finish(sim.admin.createTopic(TOPIC, messageType, queueCount))
  const client = CLIENTS[protocol](world, 'first')
  // A refused setting must fail the test instead of passing for a refused client.
  const configure = async (): Promise<void> => {
    await expect(sim.finish(sim.admin.updateTopic({ name: TOPIC, ...rules }))).resolves.toBeDefined()
    if (sim.broker.machine.group(client.group) !== undefined) return
    const group = { ...groupRequest(client.group, 'earliest', 0, 17), ...probe.group }
    await expect(sim.finish(sim.admin.createGroup(group))).resolves.toBeDefined()
  }
  if (probe.configuresLate !== true) await configure()
  const newClient = (): Client => CLIENTS[protocol](world, 'second')
  const seen = await probe.observe({ sim, client, newClient, configure }).catch(asRefusal)
  expect(sim.broker.machine.faults()).toEqual([])
  return seen
}

/** Rethrows an error that does not name the setting as its cause. */
function asRefusal(error: unknown): typeof REFUSED {
  const isRefusal = error instanceof Refusal || error instanceof BrokerError
  if (isRefusal && /lite|fifo|closed for|paused|broadcasting|reason code/i.test(error.message)) return REFUSED
  throw error
}

async function isRefused(call: Promise<unknown>): Promise<boolean> {
  return (await call.catch(asRefusal)) === REFUSED
}

async function drain(client: Client): Promise<number[]> {
  const delivery = await client.next()
  return delivery === undefined ? [] : [delivery.number, ...(await drain(client))]
}

async function exchange({ client }: Scene, numbers = [0]): Promise<number[]> {
  await client.subscribe()
  for (const number of numbers) await client.send(number)
  return drain(client)
}

/** What a subscriber gets of the messages that were sent before the attribute was set. */
async function backlog({ client, configure }: Scene): Promise<number[]> {
  await client.subscribe()
  for (const number of [0, 1]) await client.send(number)
  await configure()
  const numbers = await drain(client).catch(asRefusal)
  return numbers === REFUSED ? [] : numbers
}

/** The redeliveries within two seconds of a failure, and within the next two. */
async function retries({ sim, client }: Scene): Promise<number[][]> {
  await client.subscribe()
  await client.send(0)
  await (await client.next()).fail?.()
  const later = (): Promise<number[]> => sim.run(2_000, 250).then(() => drain(client))
  return [await later(), await later()]
}

async function usedQueues(scene: Scene): Promise<number> {
  expect(await exchange(scene, [0, 1, 2, 3])).toHaveLength(4)
  return scene.sim.admin.describeTopic(TOPIC).queues.filter(({ nextOffset }) => nextOffset > 0).length
}

function liteTopicCount({ sim }: Scene): number {
  return sim.admin.describeTopic(TOPIC).liteTopicCount
}

async function afterRetention(scene: Scene): Promise<number[]> {
  await scene.client.subscribe()
  await scene.client.send(0)
  await runRetention(scene)
  return drain(scene.client)
}

async function runRetention({ sim }: Scene): Promise<void> {
  await sim.run(3_000, 500)
  await sim.finish(sim.broker.retention.deleteExpired())
}
