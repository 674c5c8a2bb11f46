/** What 100,000 subscriptions cost the state machine, against the same readers at the level before the record. */
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { logIndex, logPosition, millis } from '../src/base/brand.ts'
import type { KvWrite } from '../src/base/ports.ts'
import type { Command } from '../src/broker/machine/commands.ts'
import { BrokerMachine, encodeCommand, encodeEntry } from '../src/broker/machine/index.ts'
import { SUBSCRIPTIONS_LEVEL } from '../src/broker/machine/levels.ts'
import { keepersByTopic } from '../src/broker/retention/keepers.ts'
import { median, printFigures } from './report.ts'

const TOPICS = 1_000
const GROUPS = 5_000
const TOPICS_PER_GROUP = 20
const QUEUES = 4
const ROUNDS = 5

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void
const machine = new BrokerMachine()
let position = 0

function apply(commands: readonly Command[]): void {
  const data = Buffer.concat(encodeEntry(millis(1_700_000_000_000), commands.map(encodeCommand)).chunks)
  machine.apply({ index: logIndex(machine.appliedIndex + 1), position: logPosition(position) }, data)
  position += data.byteLength
}

function msOf(work: () => unknown): number {
  const start = performance.now()
  work()
  return performance.now() - start
}

function heapBytes(): number {
  collect()
  return process.memoryUsage().heapUsed
}

function bytesOf(rows: readonly KvWrite[]): number {
  return rows.reduce((sum, { key, value }) => sum + key.byteLength + (value?.byteLength ?? 0), 0)
}

/** The search for the readers of all keeping topics, which each round of retention makes. */
function searchMs(): number {
  return median(Array.from({ length: ROUNDS }, () => msOf(() => keepersByTopic(machine, 1, () => false))))
}

/** The first contact of a new group with a keeping topic. */
function firstContactMs(prefix: string): number {
  const groups = Array.from({ length: ROUNDS }, (_, at) => `${prefix}-${at}`)
  return median(
    groups.map((group) => msOf(() => apply([{ type: 'contact', group, topicId: 1, timeOffsets: [] }]))),
  )
}

apply([{ type: 'activate', level: SUBSCRIPTIONS_LEVEL - 1 }])
const names = Array.from({ length: TOPICS }, (_, at) => `topic-${at}`)
apply(names.map((name) => ({ type: 'createTopic', name, messageType: 1, queueCount: QUEUES })))
for (let at = 0; at < GROUPS; at++) {
  const topicIds = Array.from({ length: TOPICS_PER_GROUP }, (_, next) => 1 + ((at + next) % TOPICS))
  apply(topicIds.map((topicId) => ({ type: 'contact', group: `group-${at}`, topicId, timeOffsets: [] })))
}
// The topics start to keep messages last: at this level, each first contact with a keeping topic visits every group.
const unchanged = { queueCount: null, permission: null, retentionMs: null }
apply(names.map((name) => ({ type: 'updateTopic', name, ...unchanged, keepUnconsumed: true })))
const inferredContactMs = firstContactMs('before')
machine.drain()
const before = { heap: heapBytes(), budget: machine.catalogBytes(), searchMs: searchMs() }
const upgradeMs = msOf(() => apply([{ type: 'activate', level: SUBSCRIPTIONS_LEVEL }]))
const rowBytes = bytesOf(machine.drain())
const { count } = machine.subscriptions
const after = { heap: heapBytes(), searchMs: searchMs() }
printFigures({
  subscriptions: count,
  'upgrade, ms': upgradeMs,
  'heap bytes each': (after.heap - before.heap) / count,
  'budget bytes each': (machine.catalogBytes() - before.budget) / count,
  'row bytes each': rowBytes / count,
  'heap against cursors alone': after.heap / before.heap,
  'search for readers, ms': after.searchMs,
  'search against inference': after.searchMs / before.searchMs,
  'first contact, speed against inference': inferredContactMs / firstContactMs('after'),
})
