/**
 * Work that the leader commits in several batches, interrupted after the first one. The remainder must be done exactly once: by
 * a job, or else by a repeat of the call, whose outcome must have been unknown. A new step in batches needs a row here. Steps that
 * involve a second broker group or a backup are interrupted in test/cluster/growth and test/ops/topic-restore.
 */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { isolationSetting, TOPIC_OWNER_KEY } from '../../src/base/attributes/settings.ts'
import { utf8 } from '../../src/base/bytes.ts'
import { BrokerError } from '../../src/base/errors.ts'
import {
  BULK_STEP_COST_MAX,
  LEDGER_PAGE_POINTERS,
  LITE_EMPTY_MS,
  PAGES_DROPPED_MAX,
  QUEUE_PAGE_POINTERS,
} from '../../src/base/limits.ts'
import { DAY_MS, HOUR_MS } from '../../src/base/units.ts'
import { encodeAppendBody } from '../../src/broker/api/ledger.ts'
import { GRPC_IDLE_MS } from '../../src/broker/classic/group-protocols.ts'
import { clientHash } from '../../src/broker/consume/client-liveness.ts'
import { ALL_MESSAGES } from '../../src/broker/filter/tag-filter.ts'
import { ForwardAdmin } from '../../src/broker/forward/forward-admin.ts'
import type { ReceiveRequest, SendRequest } from '../../src/broker/leader-port.ts'
import { COMMAND_KINDS } from '../../src/broker/machine/codec/command-encode.ts'
import type { Receipt } from '../../src/broker/machine/commands.ts'
import { encodeCommand } from '../../src/broker/machine/index.ts'
import { LEDGER_KINDS } from '../../src/broker/machine/ledger/command-codec.ts'
import type { MachineView } from '../../src/broker/machine/machine-view.ts'
import type { QueueView } from '../../src/broker/machine/view.ts'
import { SettingsOperations } from '../../src/broker/settings/settings-operations.ts'
import { TopicOwners } from '../../src/broker/settings/topic-owners.ts'
import { recordDeletions } from '../../src/broker/subscription/deletions.ts'
import { CONFIG_DEFAULTS } from '../../src/config/config.ts'
import { LedgerLeader } from '../../src/frontends/ledger/ledger-leader.ts'
import { MqttAdmin } from '../../src/frontends/mqtt/admin/mqtt-admin.ts'
import {
  delayed,
  groupRequest,
  half,
  message,
  requestKey,
  SimBroker,
} from '../support/simulated/sim-broker.ts'
import { storedFor } from '../support/stored.ts'
import { fillQueue, stateOf } from './machine/support/aged.ts'
import { connectOf, subscribeOf } from './machine/support/mqtt-scene.ts'
import { AmqpWorld } from './support/amqp-world.ts'
import { MqttWorld, publishOf, SIGNAL } from './support/mqtt-world.ts'
import { movedMessages, numbered, SEGMENT_BYTES } from './support/retention-world.ts'

interface Step {
  /** The command of each batch. */
  readonly batch: keyof typeof KINDS
  readonly segmentBytes?: number
  /** Creates more than one batch of work. Topic `t` exists, with one queue. */
  readonly prepare: (sim: SimBroker) => Promise<unknown>
  /** Absent for the work of a job. */
  readonly call?: (sim: SimBroker) => Promise<unknown>
  /** The time after which a job finds the work. */
  readonly dueMs?: number
  /** Whether a job completes the call. */
  readonly isResumed?: true
  /** No user sees the outcome of the call, or the effect of a batch. */
  readonly isInternal?: true
  /** The amount of work that remains. */
  readonly left: (view: MachineView, sim: SimBroker) => number
  /** The number of messages that all queues have received in the end. */
  readonly stored?: number
}

const OPTIONS = { tickMs: 250 }
const KINDS = { ...COMMAND_KINDS, deleteLedger: LEDGER_KINDS.deleteLedger }
const RETENTION_MS = CONFIG_DEFAULTS.retention.hours * HOUR_MS
/** They fit one segment, and are moved in two batches. */
const LARGE_BODIES = numbered('m', 4).map((body) => body.padEnd(24_000, '.'))
const MIXED = 127
const LITE = 5

const BULK = {
  batch: 'bulkStep',
  prepare: holdMessages,
  isResumed: true,
  left: (view) => view.inFlightInAll,
} as const

/** The floor passes the first segment only when all that it holds has been moved. */
const COMPACTION = {
  segmentBytes: SEGMENT_BYTES,
  call: ({ broker }) => broker.retention.compaction.step({ ignoreLagging: false, target: SEGMENT_BYTES }),
  isInternal: true,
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
    left: queuedMessages,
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
  'the early delivery of retries': {
    batch: 'changeInvisible',
    prepare: (sim) => failMessages(sim, 520),
    call: ({ broker }) => broker.makeDue('t'),
    left: (view) => [...view.waitingRetries(view.group('g').id)].length,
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
      await retain(sim, 60_000)
      await sim.run(50_000, 2_000)
    },
    left: (view) => view.mqtt.retained.size,
  },
  'the deletion of retained MQTT messages': {
    batch: 'mqttMaintain',
    prepare: (sim) => retain(sim, undefined),
    call: ({ broker }) => new MqttAdmin(broker, 'g').run('DeleteRetained', { filter: '#', dryRun: false }),
    left: (view) => view.mqtt.retained.size,
  },
  'the expiry of MQTT sessions': {
    batch: 'mqttMaintain',
    prepare: async (sim) => {
      const world = MqttWorld.on(sim, 0)
      await world.submit(...numbered('c', 130).map((id) => connectOf(id, { sessionExpiryMs: 2_000 })))
      const connections = [...world.mqtt.byConnection.keys()]
      await world.submit(
        ...connections.map((connection) => ({ type: 'close', connection, discardsWill: true })),
      )
    },
    left: (view) => view.mqtt.sessions.size,
  },
  'the trim of MQTT filters': {
    batch: 'trim',
    prepare: async (sim) => {
      const world = MqttWorld.on(sim, 0)
      const connection = await world.connect('s')
      // Each bit of the number decides whether a level is a wildcard.
      const filterOf = (bits: number) =>
        [0, 1, 2, 3, 4, 5].map((at) => ((bits >> at) & 1 ? '+' : 'a')).join('/')
      await world.submit(
        ...Array.from({ length: 40 }, (_, bits) => subscribeOf(connection, filterOf(bits), { qos: 0 })),
      )
      await world.publish(filterOf(0), numbered('m', 128))
      await world.close(connection)
    },
    left: (view) => [...view.mqtt.filters.values()].filter(({ queue }) => queue.minOffset < 128).length,
  },
  'the end of the AMQP connections of lost members': {
    batch: 'amqpMaintain',
    prepare: async (sim) => {
      for (const member of ['g/1', 'g/2']) await AmqpWorld.on(sim, member).open()
    },
    left: (view) => view.amqp.connections.size,
  },
  'the trim of expired messages': {
    batch: 'trim',
    prepare: (sim) => fillQueues(sim, 40),
    dueMs: RETENTION_MS + HOUR_MS,
    left: queuedMessages,
  },
  'the trim of a topic with a retention of its own': {
    batch: 'trim',
    prepare: async (sim) => {
      await fillQueues(sim, 40)
      await sim.finish(sim.admin.updateTopic({ name: 't', retentionMs: HOUR_MS }))
    },
    left: queuedMessages,
  },
  'the deletion of trimmed pages': {
    batch: 'dropPages',
    prepare: async (sim) => {
      fillQueue(sim.broker.machine, 1, PAGES_DROPPED_MAX + 2)
      await trim(sim, (PAGES_DROPPED_MAX + 1) * QUEUE_PAGE_POINTERS)
    },
    left: (view) => PAGES_DROPPED_MAX + 1 - view.queue(1).firstPage,
  },
  'the end of expired messages that a keeping group holds': {
    batch: 'endStranded',
    segmentBytes: SEGMENT_BYTES,
    prepare: async (sim) => {
      await sim.finish(sim.admin.updateTopic({ name: 't', queueCount: 2, keepUnconsumed: true }))
      for (const queueId of [0, 1]) {
        const request = storedNow(sim, `m${queueId}`, { MESSAGE_TTL_MS: '60000' })
        await sim.finish(sim.broker.classic.send({ ...request, queueId }))
      }
      await sim.finish(sim.receive({ invisibleMs: 12 * HOUR_MS }))
      await trim(sim, 1)
      await closeSegment(sim)
      await setHours(sim, 1)
    },
    dueMs: 2 * HOUR_MS,
    left: (view) => view.inFlightInAll,
  },
  'the move of messages': {
    ...COMPACTION,
    batch: 'moveUp',
    isResumed: true,
    prepare: async (sim) => {
      await sendLarge(sim)
      await closeSegment(sim)
    },
    left: (view) => LARGE_BODIES.length - movedMessages(view) + segmentsToPass(view),
  },
  'the move of open transactions': {
    ...COMPACTION,
    batch: 'moveTransactions',
    isResumed: true,
    prepare: async (sim) => {
      for (const body of LARGE_BODIES) await sim.finish(sim.broker.operations.send(half('t', body)))
      await closeSegment(sim)
    },
    left: (view) => Math.max(0, SEGMENT_BYTES - view.lowestPinned('transactions')) + segmentsToPass(view),
  },
  'the move of retained MQTT messages': {
    ...COMPACTION,
    batch: 'mqttMaintain',
    prepare: async (sim) => {
      const world = MqttWorld.on(sim, 0)
      const connection = await world.connect('p')
      for (const body of LARGE_BODIES)
        await world.submit(publishOf(connection, body.slice(0, 2), body, { isRetained: true }))
      await closeSegment(sim)
    },
    left: (view) => Math.max(0, SEGMENT_BYTES - view.lowestPinned('mqtt')) + segmentsToPass(view),
  },
  'the merge of moved rows into their pages': {
    batch: 'mergeMoved',
    prepare: async (sim) => {
      await fillQueues(sim, 40)
      const { machine, reader, log } = sim.broker
      const items = machine.topic('t').queues.map(async (queue) => {
        const pointer = await reader.pointer(queue, 0)
        return { queue, offset: 0, position: pointer.position, stored: await reader.message(pointer) }
      })
      await sim.finish(
        log.propose(encodeCommand({ type: 'moveUp', items: await sim.finish(Promise.all(items)) })),
      )
    },
    left: (view) => view.movedCount,
  },
  'the transfer of retries to classic consumers': {
    batch: 'requeue',
    prepare: async (sim) => {
      await claimMessages(sim, 260)
      await sim.run(GRPC_IDLE_MS, 1_000)
      const place = { group: 'g', topic: 't', queueId: 0, offset: 260 }
      await sim.finish(
        sim.broker.classic.pull({
          ...place,
          filter: ALL_MESSAGES,
          messagesMax: 1,
          pollUntilMono: 0,
          signal: SIGNAL,
        }),
      )
    },
    left: (view) => view.inFlightInAll,
    stored: 2 * 260,
  },
  'the release of the claims of a client': {
    batch: 'releaseClient',
    isInternal: true,
    prepare: (sim) => claimMessages(sim, BULK_STEP_COST_MAX + 1, { invisibleMs: HOUR_MS }),
    call: ({ broker }) => broker.operations.terminate('client', 'g'),
    left: (view) => view.heldBy(clientHash('client'), null, Number.POSITIVE_INFINITY).length,
  },
  'a forward': {
    batch: 'forward',
    prepare: async (sim) => {
      await sim.finish(sim.admin.createTopic('copy', MIXED, 1))
      await sendLarge(sim)
      // The forward starts when the clock next moves.
      void new ForwardAdmin(sim.broker.machine, sim.broker.log).start({
        from: 't',
        to: 'copy',
        start: 'earliest',
      })
    },
    left: (view) => LARGE_BODIES.length - view.queue(view.topic('copy').queues[0]).nextOffset,
    stored: 2 * LARGE_BODIES.length,
  },
  'the deletion of a ledger': {
    batch: 'deleteLedger',
    prepare: fillLedger,
    call: (sim) =>
      ledgerLeader(sim).run({ type: 'command', command: { type: 'deleteLedger', name: 'l' } }, 0),
    left: (_, { ledgers }) => ledgers.ledger('l')?.pageCount ?? 0,
  },
}

describe.each(Object.entries(STEPS))('%s', (_, step) => {
  test.each(['the same leader', 'the next leader'])('is finished by %s', async (finisher) => {
    const options = { ...OPTIONS, segmentBytes: step.segmentBytes }
    let sim = await SimBroker.start(options)
    onTestFinished(() => sim.finish(sim.broker.close()))
    await sim.finish(sim.admin.createTopic('t', MIXED, 1))
    await step.prepare(sim)
    const left = (): number => step.left(sim.broker.machine, sim)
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
      sim = await SimBroker.start({ ...options, after: sim })
      await sim.run(15_000, 1_000)
    }
    if (step.call !== undefined && step.isResumed !== true) await sim.finish(step.call(sim))
    else await runUntil(sim, () => left() === 0 && sim.broker.machine.bulkOperation === undefined)
    expect([left(), sim.broker.machine.faults()]).toEqual([0, []])
    if (step.stored !== undefined)
      expect(sumOverQueues(sim.broker.machine, ({ nextOffset }) => nextOffset)).toBe(step.stored)
  })
})

test('a call whose first batch is refused in part has an unknown outcome', async () => {
  const sim = await SimBroker.start(OPTIONS)
  onTestFinished(() => sim.finish(sim.broker.close()))
  await sim.finish(sim.admin.createTopic('t', MIXED, 1))
  await failMessages(sim, 2)
  let proposals = 0
  interrupt(sim, 'changeInvisible', () => proposals++ > 0)
  await expect(sim.finish(sim.broker.makeDue('t'))).rejects.toMatchObject({ outcome: 'unknown' })
  expect(await sim.finish(sim.receive())).toHaveLength(1)
})

/** Refuses the commands of type `batch` once the work has begun. */
function interrupt({ broker: { log } }: SimBroker, batch: Step['batch'], hasBegun: () => boolean) {
  const { propose } = log
  const interruption = { hasHappened: false, end: () => spy.mockRestore() }
  const spy = vi.spyOn(log, 'propose').mockImplementation((command) => {
    if (command.chunks[0][0] !== KINDS[batch] || !hasBegun()) return propose(command)
    interruption.hasHappened = true
    return Promise.reject(new BrokerError('BUSY', 'interrupted'))
  })
  return interruption
}

async function runUntil(sim: SimBroker, holds: () => boolean): Promise<void> {
  for (let seconds = 0; seconds < 60 && !holds(); seconds++) await sim.run(1_000, 1_000)
  expect(holds()).toBe(true)
}

/** Group `g` holds 32 messages, and a bulk step removes 10. */
async function holdMessages(sim: SimBroker): Promise<void> {
  Object.assign(stateOf(sim.broker.machine), { bulkStepCostMax: 10 })
  await sim.send('t', numbered('m', 32))
  await sim.finish(sim.receive({ invisibleMs: HOUR_MS }))
}

/** Group `g` receives this many messages. */
async function claimMessages(
  sim: SimBroker,
  count: number,
  request: Partial<ReceiveRequest> = {},
): Promise<Receipt[]> {
  await sim.send('t', numbered('m', count))
  const receives = Array.from({ length: Math.ceil(count / 32) }, () => sim.receive(request))
  return (await sim.finish(Promise.all(receives))).flat().map(({ receipt }) => receipt)
}

/** This many messages wait an hour for their retry. */
async function failMessages(sim: SimBroker, count: number): Promise<void> {
  const fail = (receipt: Receipt) =>
    sim.broker.log.propose(
      encodeCommand({ type: 'changeInvisible', request: requestKey(), receipt, invisibleMs: HOUR_MS }),
    )
  await sim.finish(Promise.all((await claimMessages(sim, count)).map(fail)))
}

/** A send to `t` whose age and time to live count from now. */
function storedNow(sim: SimBroker, body: string, properties: Record<string, string> = {}): SendRequest {
  const stored = storedFor({ messageId: body.slice(0, 8) }, properties, body, sim.broker.storeTime())
  return { ...message('t', ''), messages: [stored], bytes: stored.byteLength }
}

async function sendLarge(sim: SimBroker): Promise<void> {
  for (const body of LARGE_BODIES) await sim.finish(sim.broker.operations.send(storedNow(sim, body)))
}

/** Trims every queue of `t`. */
function trim(sim: SimBroker, minOffset: number): Promise<unknown> {
  const queues = sim.broker.machine.topic('t').queues.map((queue) => ({ queue, minOffset }))
  return sim.finish(sim.broker.log.propose(encodeCommand({ type: 'trim', queues })))
}

/** Retains 130 MQTT messages. */
async function retain(sim: SimBroker, expiryMs: number | undefined): Promise<void> {
  const world = MqttWorld.on(sim, 0)
  const connection = await world.connect('p')
  await world.submit(
    ...numbered('r', 130).map((name) => publishOf(connection, name, 'x', { isRetained: true, expiryMs })),
  )
}

/** Fills the first segment with messages that are purged. */
async function closeSegment(sim: SimBroker): Promise<void> {
  await sim.finish(sim.admin.createTopic('fill', MIXED, 1))
  while (sim.broker.log.retained.span.end < SEGMENT_BYTES + 5_000)
    await sim.send('fill', [`${sim.clock.mono()}`.padEnd(20_000)])
  await sim.finish(sim.broker.retention.purge.run('fill'))
}

function segmentsToPass({ floors }: MachineView): number {
  return floors.position < SEGMENT_BYTES ? 1 : 0
}

function setHours(sim: SimBroker, value: number): Promise<unknown> {
  const change = { scope: 'group', name: '', key: 'retention.hours', value } as const
  return sim.finish(new SettingsOperations(sim.broker).change(requestKey(), [change], true))
}

function ledgerLeader({ ledgers, broker: { log, admission, repeats } }: SimBroker): LedgerLeader {
  const term = (): number => log.role.term
  return new LedgerLeader({ view: ledgers, log, admission, repeats, term, requireCurrentWriters() {} })
}

/** Ledger `l` gets more pages than one command deletes. */
async function fillLedger(sim: SimBroker): Promise<void> {
  const leader = ledgerLeader(sim)
  const retention = { entriesMax: 1 << 20, bytesMax: 1 << 26, ageMsMax: 0, dropOldest: false }
  await sim.finish(
    leader.run({ type: 'command', command: { type: 'createLedger', name: 'l', retention } }, 0),
  )
  const count = 4 * LEDGER_PAGE_POINTERS
  const places = Array.from({ length: count }, (_, at) => [at, 1]).flat()
  const body = encodeAppendBody({ expectedLast: null, key: null }, places, [utf8('e'.repeat(count))], count)
  const append = () => leader.run({ type: 'append', ledger: 'l', body, byteLength: body.size }, 0)
  await sim.finish(Promise.all(Array.from({ length: PAGES_DROPPED_MAX / 4 + 1 }, append)))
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

function queuedMessages(view: MachineView): number {
  return sumOverQueues(view, ({ minOffset, nextOffset }) => nextOffset - minOffset)
}

function sumOverQueues(view: MachineView, countOf: (queue: QueueView) => number): number {
  return [...view.queues()].reduce((sum, queue) => sum + countOf(queue), 0)
}
