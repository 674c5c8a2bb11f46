/**
 * Work that the leader commits in several batches, interrupted after the first one. The remainder must be done exactly once: by
 * a job, or else by a repeat of the call, whose outcome must have been unknown. A new step in batches needs a row here.
 */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { isolationSetting, TOPIC_OWNER_KEY } from '../../src/base/attributes/settings.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { LITE_EMPTY_MS } from '../../src/base/limits.ts'
import { DAY_MS, HOUR_MS } from '../../src/base/units.ts'
import { COMMAND_KINDS } from '../../src/broker/machine/codec/command-encode.ts'
import type { Command } from '../../src/broker/machine/commands.ts'
import { encodeCommand } from '../../src/broker/machine/index.ts'
import type { MachineView } from '../../src/broker/machine/machine-view.ts'
import type { QueueView } from '../../src/broker/machine/view.ts'
import { SettingsOperations } from '../../src/broker/settings/settings-operations.ts'
import { TopicOwners } from '../../src/broker/settings/topic-owners.ts'
import { recordDeletions } from '../../src/broker/subscription/deletions.ts'
import { delayed, groupRequest, message, requestKey, SimBroker } from '../support/simulated/sim-broker.ts'
import { stateOf } from './machine/support/aged.ts'
import { connectOf } from './machine/support/mqtt-scene.ts'
import { MqttWorld, publishOf } from './support/mqtt-world.ts'
import { numbered } from './support/retention-world.ts'

interface Step {
  /** The command of each batch. */
  readonly batch: Command['type']
  /** Creates more than one batch of work. Topic `t` exists, with one queue. */
  readonly prepare: (sim: SimBroker) => Promise<unknown>
  /** Absent for the work of a job. */
  readonly call?: (sim: SimBroker) => Promise<unknown>
  /** The time after which a job finds the work. */
  readonly dueMs?: number
  /** Whether a job completes the call. */
  readonly isResumed?: true
  /** No user sees the outcome of the call. */
  readonly isInternal?: true
  /** The amount of work that remains. */
  readonly left: (view: MachineView) => number
  /** The number of messages that all queues have received in the end. */
  readonly stored?: number
}

const OPTIONS = { tickMs: 250 }
const MIXED = 127
const LITE = 5

const BULK = {
  batch: 'bulkStep',
  prepare: holdMessages,
  isResumed: true,
  left: (view) => view.inFlightInAll,
} as const

const STEPS: Readonly<Record<string, Step>> = {
  'the deletion of a topic': { ...BULK, call: ({ admin }) => admin.deleteTopic('t') },
  'the deletion of a group': { ...BULK, call: ({ admin }) => admin.deleteGroup('g') },
  'the deletion of a subscription': { ...BULK, call: ({ admin }) => admin.leaveTopic('g', 't') },
  'a reset': {
    ...BULK,
    call: ({ broker }) =>
      broker.offsetReset.reset({ requestKey: requestKey(), group: 'g', topic: 't', to: 'latest', value: 0 }),
  },
  'the purge of queues': {
    batch: 'purge',
    prepare: (sim) => fillQueues(sim, 40),
    call: ({ broker }) => broker.retention.purge.run('t'),
    left: (view) => sumOverQueues(view, ({ minOffset, nextOffset }) => nextOffset - minOffset),
  },
  'the purge of delayed messages': {
    batch: 'purgeTimers',
    prepare: (sim) => sendDelayed(sim, HOUR_MS),
    call: ({ broker }) => broker.retention.purge.run('t'),
    left: (view) => view.timers.count,
    stored: 0,
  },
  'the early delivery of delayed messages': {
    batch: 'fire',
    prepare: (sim) => sendDelayed(sim, HOUR_MS),
    call: ({ broker }) => broker.makeDue('t'),
    left: (view) => view.timers.count,
    stored: 520,
  },
  'the delivery of delayed messages': {
    batch: 'fire',
    prepare: (sim) => sendDelayed(sim, 5_000),
    left: (view) => view.timers.count,
    stored: 520,
  },
  'a redrive': {
    batch: 'redrive',
    prepare: async (sim) => {
      await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 1)))
      await sim.send('t', numbered('m', 70))
      for (let count = 0; count < 3; count++) await sim.finish(sim.receive())
      await sim.run(15_000, 1_000)
    },
    call: ({ broker }) =>
      broker.deadLetters.redrive({ group: 'g', to: 't', until: [{ queueId: 0, offset: 70 }] }),
    left: (view) => {
      const { minOffset, nextOffset } = view.queue(view.topic('%DLQ%g').queues[0])
      return nextOffset - minOffset
    },
    // The originals, the dead letters, and one copy of each.
    stored: 3 * 70,
  },
  'the removal of the owners of topics': {
    batch: 'changeSettings',
    prepare: async (sim) => {
      const owners = new TopicOwners({ view: sim.broker.machine, log: sim.broker.log })
      const create = (name: string) => sim.admin.createTopic(name, 1, 1).then(() => owners.claim(name, 7))
      await sim.finish(Promise.all(numbered('t', 260).map(create)))
    },
    call: ({ broker }) => new SettingsOperations(broker).change(requestKey(), [isolationSetting(true)], true),
    left: (view) =>
      [...view.topics()].filter(({ name }) => view.setting('topic', name, TOPIC_OWNER_KEY) !== undefined)
        .length,
  },
  'the recording of deleted subscriptions': {
    batch: 'recordDeletions',
    isInternal: true,
    prepare: () => Promise.resolve(),
    call: ({ broker }) => {
      const deletions = numbered('g', 520).map((group, at) => ({ group, id: at + 1, deletedAt: 1 }))
      return recordDeletions({ view: broker.machine, log: broker.log }, 't', deletions)
    },
    left: (view) => 520 - view.deletedCreations.count,
  },
  'the release of consumed messages': {
    batch: 'releaseKept',
    prepare: async (sim) => {
      await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
      await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
      await fillQueues(sim, 260)
      await sim.finish(sim.receive())
      const reset = { requestKey: requestKey(), group: 'g', topic: 't', to: 'latest', value: 0 }
      await sim.finish(sim.broker.offsetReset.reset(reset))
    },
    left: (view) => sumOverQueues(view, ({ released, nextOffset }) => nextOffset - released),
  },
  'the reclaiming of abandoned groups': {
    batch: 'reclaimGroups',
    prepare: (sim) =>
      sim.finish(Promise.all(numbered('g', 20).map((name) => sim.broker.names.contact(name, null)))),
    dueMs: DAY_MS,
    left: (view) => view.counts.groups,
  },
  'the binding of a wildcard group': {
    batch: 'syncLite',
    prepare: async (sim) => {
      const topicId = await openLiteTopics(sim)
      await sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'earliest', 0, 9), liteWildcard: true }))
      await sim.finish(
        sim.broker.log.propose(encodeCommand({ type: 'contact', group: 'g', topicId, timeOffsets: [] })),
      )
    },
    left: (view) => 1_030 - view.counts.litePositions,
  },
  'the deletion of unused lite topics': {
    batch: 'dropLite',
    prepare: openLiteTopics,
    dueMs: LITE_EMPTY_MS,
    left: (view) => view.counts.liteTopics,
  },
  'the end of the MQTT connections of a lost member': {
    batch: 'mqttMaintain',
    prepare: (sim) => MqttWorld.on(sim, 0).submit(...numbered('c', 130).map((id) => connectOf(id))),
    left: (view) => view.mqtt.byConnection.size,
  },
  'the expiry of retained MQTT messages': {
    batch: 'mqttMaintain',
    prepare: async (sim) => {
      const world = MqttWorld.on(sim, 0)
      const connection = await world.connect('p')
      const retained = { isRetained: true, expiryMs: 60_000 }
      await world.submit(...numbered('r', 130).map((name) => publishOf(connection, name, 'x', retained)))
      await sim.run(50_000, 2_000)
    },
    left: (view) => view.mqtt.retained.size,
  },
}

describe.each(Object.entries(STEPS))('%s', (_, step) => {
  test.each(['the same leader', 'the next leader'])('is finished by %s', async (finisher) => {
    let sim = await SimBroker.start(OPTIONS)
    onTestFinished(() => sim.finish(sim.broker.close()))
    await sim.finish(sim.admin.createTopic('t', MIXED, 1))
    await step.prepare(sim)
    const left = (): number => step.left(sim.broker.machine)
    const all = left()
    const interruption = interrupt(sim, step.batch, () => left() < all)
    if (step.call !== undefined) {
      const outcome = step.isInternal ? expect.any(String) : 'unknown'
      const message = expect.stringContaining('interrupted')
      await expect(sim.finish(step.call(sim))).rejects.toMatchObject({ message, outcome })
    }
    await sim.run(step.dueMs ?? 0, (step.dueMs ?? 0) / 20)
    await runUntil(sim, () => interruption.hasHappened)
    expect(left()).toBeGreaterThan(0)

    if (finisher === 'the same leader') interruption.end()
    else {
      await sim.finish(sim.broker.close())
      sim = await SimBroker.start({ ...OPTIONS, after: sim })
      await sim.run(15_000, 1_000)
    }
    if (step.call !== undefined && step.isResumed !== true) await sim.finish(step.call(sim))
    else await runUntil(sim, () => left() === 0 && sim.broker.machine.bulkOperation === undefined)
    expect([left(), sim.broker.machine.faults()]).toEqual([0, []])
    if (step.stored !== undefined)
      expect(sumOverQueues(sim.broker.machine, ({ nextOffset }) => nextOffset)).toBe(step.stored)
  })
})

/** Refuses the commands of type `batch` once the work has begun. */
function interrupt({ broker: { log } }: SimBroker, batch: Command['type'], hasBegun: () => boolean) {
  const { propose } = log
  const interruption = { hasHappened: false, end: () => spy.mockRestore() }
  const spy = vi.spyOn(log, 'propose').mockImplementation((command) => {
    if (command.chunks[0][0] !== COMMAND_KINDS[batch] || !hasBegun()) return propose(command)
    interruption.hasHappened = true
    return Promise.reject(new BrokerError('BUSY', 'interrupted'))
  })
  return interruption
}

async function runUntil(sim: SimBroker, holds: () => boolean): Promise<void> {
  for (let seconds = 0; seconds < 600 && !holds(); seconds++) await sim.run(1_000, 1_000)
  expect(holds()).toBe(true)
}

/** Group `g` holds 32 messages, and a bulk step removes 10. */
async function holdMessages(sim: SimBroker): Promise<void> {
  Object.assign(stateOf(sim.broker.machine), { bulkStepCostMax: 10 })
  await sim.send('t', numbered('m', 32))
  await sim.finish(sim.receive({ invisibleMs: HOUR_MS }))
}

/** Gives `t` this many queues, with one message in each. */
async function fillQueues(sim: SimBroker, queueCount: number): Promise<void> {
  await sim.finish(sim.admin.updateTopic({ name: 't', queueCount }))
  const send = (body: string, queueId: number) => sim.broker.classic.send({ ...message('t', body), queueId })
  await sim.finish(Promise.all(numbered('m', queueCount).map(send)))
}

async function sendDelayed(sim: SimBroker, delayMs: number): Promise<void> {
  const dueMs = sim.broker.now() + delayMs
  await sim.finish(
    Promise.all(numbered('m', 520).map((body) => sim.broker.operations.send(delayed('t', body, dueMs)))),
  )
}

/** Returns the id of their parent topic. */
async function openLiteTopics(sim: SimBroker): Promise<number> {
  await sim.finish(sim.admin.createTopic('parent', LITE, 0))
  const { id } = sim.broker.machine.topic('parent')
  await sim.finish(sim.broker.lite.open(id, numbered('l', 1_030)))
  return id
}

function sumOverQueues(view: MachineView, countOf: (queue: QueueView) => number): number {
  return [...view.queues()].reduce((sum, queue) => sum + countOf(queue), 0)
}
