/** Broker groups with a keeping topic, for the tests of what they share about subscriptions. */
import { BrokerError } from '../../../src/base/errors.ts'
import { HOUR_MS } from '../../../src/base/units.ts'
import { encodeCommand, MESSAGE_TYPE_NORMAL } from '../../../src/broker/machine/index.ts'
import { requireSubscription } from '../../../src/broker/subscription/subscription-checks.ts'
import * as fanOut from '../../../src/cluster/fan-out/subscriptions.ts'
import { bodyText, groupRequest, message, requestKey } from '../../support/simulated/sim-broker.ts'
import { World } from './world.ts'

export const atLevel = (level) => ({
  peerLevels: { peers: () => [2], levelOf: () => (typeof level === 'function' ? level() : level) },
})
const retention = { hours: 20_000 / HOUR_MS, awayBytes: 0 }
export const ROUND_MS = 12_000
export const RETENTION_MS = 50_000
export const RESERVE_BYTES = 1024 * 1024

/** Joined groups. The holders have the keeping topic `t`. */
export async function start({ names = 'ab', holders = names, optionsOfA = {}, options = {} } = {}) {
  const world = await World.withOptions(
    (name) => ({ retention, ...options, ...(name === 'a' && optionsOfA) }),
    ...names,
  )
  await world.record(...names)
  const pass = async (ms) => {
    for (let passed = 0; passed < ms; passed += 500)
      for (const name of names) await world.at(name).sim.run(500, 500)
  }
  const [a, b, c] = ['a', 'b', 'c'].map((name) => groupOf(world, name))
  for (const name of holders) await groupOf(world, name).createTopic('t')
  /** The cluster-wide command, which reaches the groups that are up. */
  const deleteSubscription = (group, brokerGroups = []) => {
    const reach = async (name, call) => {
      if (world.down.has(name)) throw new BrokerError('NO_LEADER', 'down')
      return call(world.at(name).sim)
    }
    const remove = async ({ admin, broker }) => {
      requireSubscription(broker.machine, group, 't')
      await broker.subscriptionSync.beforeDeletion(group, 't')
      return admin.leaveTopic(group, 't')
    }
    const cluster = {
      directory: a.view().brokerGroups,
      isAvailable: (name) => !world.down.has(name),
      on: (name) => ({ admin: () => reach(name, remove) }),
      exchangeSubscriptions: (name, request) =>
        reach(name, ({ broker }) => broker.subscriptionSync.exchange(request)),
      within: () => cluster,
    }
    return world.finish(fanOut.deleteSubscription(cluster, { group, topic: 't', brokerGroups }))
  }
  return { world, a, b, c, pass, deleteSubscription }
}

function groupOf(world: World, name: string) {
  const sim = () => world.at(name).sim
  const view = () => sim().broker.machine
  const run = (promise) => world.finish(promise)
  const send = (bodies) =>
    run(
      Promise.all(
        bodies.map((body) => sim().broker.operations.send(message('t', body, '', sim().broker.storeTime()))),
      ),
    )
  return {
    sim,
    view,
    createTopic: async (topic) => {
      await run(sim().admin.createTopic(topic, MESSAGE_TYPE_NORMAL, 1))
      await run(sim().admin.updateTopic({ name: topic, keepUnconsumed: true }))
    },
    createGroup: (group, from, more = {}) =>
      run(sim().admin.createGroup({ ...groupRequest(group, from, 0, 3), ...more })),
    declare: (group, first = {}) => run(sim().broker.names.declare(group, view().topic('t'), first)),
    send,
    /** Leaves the message `old` in a topic that keeps nothing, and that has lost its first message. */
    sendHistory: async () => {
      await run(sim().admin.updateTopic({ name: 't', keepUnconsumed: false }))
      await send(['deleted', 'old'])
      const queues = [{ queue: view().topic('t').queues[0], minOffset: 1 }]
      await run(sim().broker.log.propose(encodeCommand({ type: 'purge', queues })))
    },
    consume: async (group, request = {}) => {
      const received = await run(sim().receive({ group, ...request }))
      const receipts = received.map(({ receipt }) => receipt)
      if (receipts.length > 0)
        await run(sim().broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }))
      return received.map(bodyText)
    },
    subscribers: () =>
      Array.from(view().subscriptions.ofTopic('t'), ({ groupId }) => view().groupById(groupId).name).sort(),
    fields: (group) => view().subscriptions.find(view().group(group)?.id, 't')?.fields,
    /** Leaves room only for the commands that free space. */
    fillDisk: () => (sim().disk.capacityBytes = sim().disk.usedBytes + RESERVE_BYTES / 8 - 1),
    stored: () => sim().admin.describeTopic('t').summary.messageCount,
    problems: () => sim().broker.subscriptionSync.problems(),
  }
}
