/**
 * The initial state of a run, as the frames of a backup: the catalog, an empty log and, with the fault `aged`, every
 * counter just below 2^31 or 2^32. The production restore code turns the frames into a data directory.
 */
import { assert } from '../../../../src/base/assert.ts'
import { ledgerIndex, logIndex, logPosition, millis, queueOffset } from '../../../../src/base/brand.ts'
import { Writer } from '../../../../src/base/bytes.ts'
import { QUEUE_PAGE_POINTERS } from '../../../../src/base/limits.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import {
  BrokerMachine,
  encodeCommand,
  type EncodedCommand,
  encodeEntry,
} from '../../../../src/broker/machine/index.ts'
import { NEWEST_LEVEL, SERVED_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { Meta } from '../../../../src/broker/machine/rows/meta.ts'
import { SLOTS_PER_PAGE } from '../../../../src/broker/machine/dedupe/slot-ring.ts'
import { MachineState } from '../../../../src/broker/machine/state.ts'
import { ROW_VERSION, startKey, TABLE_TIMER_ENDS } from '../../../../src/broker/machine/rows/tables.ts'
import { MESSAGE_TYPE_LITE, MESSAGE_TYPE_NORMAL } from '../../../../src/broker/machine/catalog/topics.ts'
import type { BackupFrame, BackupRow } from '../../../../src/dledger/snapshot/backup-frames.ts'
import { encodeLedgerCommand, LedgerMachine } from '../../../../src/broker/machine/ledger/index.ts'
import { Ledger } from '../../../../src/broker/machine/ledger/ledger.ts'
import { WALL_START_MS } from '../../node/member-clock.ts'
import { GROUPS, LANES, LEDGER, LEDGER_ENTRIES_MAX, LITE_TOPIC, TOPICS } from '../clients/catalog.ts'
import { LOG_SHAPE, type ServiceSettings } from '../settings.ts'

/** Topic, group and queue ids are 32 bits wide, and the last 2^24 are reserved, so they only approach 2^32. */
const ID_START_MAX = 2 ** 32 - 2 ** 25

/** The position at which a seed's log starts. */
export function initialPosition({ faults, boundary }: ServiceSettings): number {
  const { segmentBytes } = LOG_SHAPE
  return faults.has('aged') ? boundary - 3 * segmentBytes : segmentBytes
}

export function initialFrames(settings: ServiceSettings): readonly BackupFrame[] {
  /** The initial value of a counter that crosses the boundary after `distance` steps. */
  const before = (distance: number): number =>
    settings.faults.has('aged') ? settings.boundary - distance : 0
  const position = logPosition(initialPosition(settings))
  const state = new MachineState()
  const ledgers = new LedgerMachine(state.rows)
  const machine = new BrokerMachine(state, new Meta(), ledgers)
  const firstId = Math.min(before(4), ID_START_MAX) + 1
  // Classic clients cannot address queues with such numbers, so this is a separate fault.
  const nextQueue = settings.faults.has('agedQueues') ? Math.min(settings.boundary - 4, ID_START_MAX) : 1
  Object.assign(state, { nextTopicId: firstId, nextGroupId: firstId, nextQueue })
  Object.assign(state, { appliedIndex: before(1000), floor: position, rising: position })
  for (const { ring } of [state.dedupe, state.requests]) ring.head = ring.tail = before(SLOTS_PER_PAGE)
  const timerEnds: BackupRow = [
    startKey(new Writer(), TABLE_TIMER_ENDS).done(),
    new Writer()
      .uint8(ROW_VERSION)
      .uint64(before(30) + 1)
      .done(),
  ]
  state.timers.restoreEnds(...timerEnds)

  const level = settings.upgradeMs > 0 ? SERVED_LEVEL : NEWEST_LEVEL
  apply(machine, encodeCommand({ type: 'activate', level }))
  createTopics(machine)
  for (const queue of state.topics.queues.values()) {
    // The queue of a lite topic's parent never holds a message.
    if (queue.queue === machine.topic(LITE_TOPIC.name)?.queues[0]) continue
    queue.minOffset = queue.nextOffset = queueOffset(before(QUEUE_PAGE_POINTERS))
    state.rows.touch(queue)
  }
  createGroups(machine)
  const ledger = ledgers.ledger(LEDGER)
  assert(ledger instanceof Ledger, 'the ledger was created')
  ledger.firstIndex = ledger.nextIndex = ledgerIndex(before(50) + 1)
  ledger.bytesEnd = before(5000)
  state.rows.touch(ledger)

  const written = machine.drain().flatMap(({ key, value }) => (value === null ? [] : [[key, value] as const]))
  const rows = [timerEnds, ...written]
  const { index, digest } = machine.digests().applied
  const term = before(3) + 1
  const identity = { formatVersion: 1, clusterId: 'initial', group: 'simulated', members: [1, 2, 3] }
  const log = {
    segmentBytes: LOG_SHAPE.segmentBytes,
    base: { position, index, term, chain: 1 },
    end: position,
  }
  const manifest = { ...identity, ...log, savedAtMs: WALL_START_MS, appliedIndex: index, term, digest }
  return [
    { type: 'manifest', manifest },
    { type: 'rows', rows },
    { type: 'end', rows: rows.length, logBytes: 0 },
  ]
}

function createTopics(machine: BrokerMachine): void {
  const deadLetters = GROUPS.filter(({ deadLettersOf }) => deadLettersOf !== undefined).map(({ topic }) => ({
    name: topic,
    messageType: MESSAGE_TYPE_NORMAL,
    queueCount: 1,
  }))
  for (const { name, messageType, queueCount } of [...TOPICS, ...deadLetters]) {
    apply(machine, encodeCommand({ type: 'createTopic', name, messageType, queueCount }))
    if (messageType !== MESSAGE_TYPE_LITE) continue
    apply(machine, encodeCommand({ type: 'openLite', topicId: topicIdOf(machine, name), names: LANES }))
  }
  const retention = { entriesMax: LEDGER_ENTRIES_MAX, bytesMax: 1 << 15, ageMsMax: 0, dropOldest: true }
  apply(machine, encodeLedgerCommand({ type: 'createLedger', name: LEDGER, retention }))
}

function createGroups(machine: BrokerMachine): void {
  for (const { name, topic, attemptsMax = 100, fifo = false, start, protocol } of GROUPS) {
    const policy = { ...plainPolicy(attemptsMax), fifo }
    apply(
      machine,
      encodeCommand({ type: 'createGroup', name, start: { from: start ?? 'earliest' }, ...policy }),
    )
    if (protocol === 'classic' || protocol === 'broadcasting') continue
    const topicId = topicIdOf(machine, topic)
    apply(machine, encodeCommand({ type: 'contact', group: name, topicId, timeOffsets: [] }))
  }
}

function topicIdOf(machine: BrokerMachine, name: string): number {
  const topic = machine.topic(name)
  assert(topic !== undefined, 'the topic was created', { name })
  return topic.id
}

function apply(machine: BrokerMachine, command: EncodedCommand): void {
  const entry = Buffer.concat(encodeEntry(millis(WALL_START_MS), [command]).chunks)
  const [reply] = machine.apply({ index: logIndex(machine.appliedIndex + 1), position: machine.floor }, entry)
  assert(reply !== undefined && reply.type !== 'refused', 'the catalog is valid', { reply })
}
