/**
 * Rebuilds the state from its rows. Rows come from a disk and may be corrupt in any way. An invalid row is reported
 * and skipped. The digest is computed over the rows as found, so that any changed byte is detected.
 */
import { BytesError, Reader } from '../../../base/bytes.ts'
import { messageOf } from '../../../base/errors.ts'
import type { MachinePart } from '../../../base/state-machine.ts'
import { AMQP_TABLES, amqpReaders } from '../amqp/load-amqp.ts'
import { readBulkOperation } from '../bulk/bulk-operation.ts'
import { readAutomaticGroup } from '../catalog/automatic-groups.ts'
import { restoreQueueMapping } from '../classic/queue-mapping.ts'
import { restorePlacement } from '../cluster/placements.ts'
import { restoreUnowned } from '../retention/unowned.ts'
import {
  finishLanes,
  type FoundRow,
  readClaim,
  readClaimRange,
  readClassicGroup,
  readConsumer,
  readEndedCounts,
  readGroup,
  readMoved,
  readParked,
  readPullOffset,
  readQueue,
  readTopic,
  type RowSink,
} from './load-rows.ts'
import { readForwardRow } from '../forward/load-forwards.ts'
import { finishLite, readLiteSubscription, readLiteTopic } from '../lite/load-lite.ts'
import { MQTT_TABLES, mqttReaders } from '../mqtt/load-mqtt.ts'
import { PageLoader } from '../queue/load-pages.ts'
import type { PageSummary } from '../queue/page-summaries.ts'
import { readLossRow } from '../retention/losses.ts'
import { Meta, type RingEnds, type SavedMeta } from './meta.ts'
import { readEndedEnds, readTransaction } from '../transaction/load-transactions.ts'
import { findRetryTopics } from '../consume/dead-letters/retry-topics.ts'
import { RowList } from './row-list.ts'
import { SendWindowLoader } from '../dedupe/send-window.ts'
import { slotCountOf } from '../dedupe/slot-ring.ts'
import type { RowTracker } from './rows.ts'
import { MachineState, type WindowSizes } from '../state.ts'
import {
  readRowVersion,
  readTable,
  TABLE_AUTOMATIC_GROUP,
  TABLE_BROKER_GROUP,
  TABLE_BULK_OPERATION,
  TABLE_CLAIM,
  TABLE_CLAIM_RANGE,
  TABLE_CLASSIC_GROUP,
  TABLE_COMPACTION,
  TABLE_CONSUMER,
  TABLE_DEDUPE,
  TABLE_DELETED_TOPICS,
  TABLE_ENDED_COUNTS,
  TABLE_ENDED_ENDS,
  TABLE_ENDED_TRANSACTION,
  TABLE_FORKS,
  TABLE_RESENT,
  TABLE_RECALLED,
  TABLE_FORWARD,
  TABLE_GRACE,
  TABLE_GROUP,
  TABLE_LEASE,
  TABLE_LITE_SUBSCRIPTION,
  TABLE_LITE_TOPIC,
  TABLE_LOSS,
  TABLE_META,
  TABLE_MOVED,
  TABLE_NAME_VALUE,
  TABLE_PAGE,
  TABLE_PARKED,
  TABLE_PLACEMENT,
  TABLE_QUEUE_MAPPING,
  TABLE_PULL_OFFSET,
  TABLE_QUEUE,
  TABLE_REDRIVEN,
  TABLE_REQUEST,
  TABLE_SEND_PAGE,
  TABLE_SETTING,
  TABLE_TIMER,
  TABLE_TIMER_ENDS,
  TABLE_TOPIC,
  TABLE_TRANSACTION,
  TABLE_USER,
  TABLE_SUBSCRIPTION,
  TABLE_UNMATCHED,
  TABLE_DELETED_CREATION,
  TABLE_PEER_TOPICS,
  TABLE_UNOWNED,
} from './tables.ts'

const TABLES: ReadonlySet<number> = new Set([
  TABLE_META,
  TABLE_AUTOMATIC_GROUP,
  TABLE_GRACE,
  TABLE_LEASE,
  TABLE_SETTING,
  TABLE_NAME_VALUE,
  TABLE_FORKS,
  TABLE_RESENT,
  TABLE_SUBSCRIPTION,
  TABLE_UNOWNED,
  TABLE_UNMATCHED,
  TABLE_DELETED_CREATION,
  TABLE_PEER_TOPICS,
  TABLE_RECALLED,
  TABLE_LOSS,
  TABLE_ENDED_COUNTS,
  TABLE_TOPIC,
  TABLE_GROUP,
  TABLE_QUEUE,
  TABLE_REDRIVEN,
  TABLE_PAGE,
  TABLE_CONSUMER,
  TABLE_CLAIM,
  TABLE_CLAIM_RANGE,
  TABLE_DEDUPE,
  TABLE_SEND_PAGE,
  TABLE_REQUEST,
  TABLE_MOVED,
  TABLE_COMPACTION,
  TABLE_PARKED,
  TABLE_TIMER,
  TABLE_TIMER_ENDS,
  TABLE_TRANSACTION,
  TABLE_ENDED_TRANSACTION,
  TABLE_ENDED_ENDS,
  TABLE_PULL_OFFSET,
  TABLE_FORWARD,
  TABLE_LITE_TOPIC,
  TABLE_LITE_SUBSCRIPTION,
  TABLE_BULK_OPERATION,
  TABLE_DELETED_TOPICS,
  TABLE_USER,
  TABLE_BROKER_GROUP,
  TABLE_PLACEMENT,
  TABLE_QUEUE_MAPPING,
  TABLE_CLASSIC_GROUP,
  ...MQTT_TABLES,
  ...AMQP_TABLES,
])

/** Problems beyond this many are not listed. */
const PROBLEMS_MAX = 100

/** Rows that one step of `build` reads. */
const STEP_ROWS = 2_048

/** Work that can be paused between its steps. */
type Steps<Result = void> = Generator<undefined, Result, undefined>

/** The result of loading. */
export interface LoadedState {
  readonly state: MachineState
  readonly meta: Meta
  readonly part: MachinePart | null
  /** Empty when the state is exactly the one that was written. */
  readonly problems: readonly string[]
}

/** Accepts rows in any order, then builds the state once. */
export class StateLoader {
  readonly #state: MachineState
  readonly #meta = new Meta()
  readonly #pages: PageLoader
  readonly #sends: SendWindowLoader
  readonly #rows = new Map<number, RowList>()
  readonly #problems: string[] = []
  readonly #part: MachinePart | null
  readonly #isDryRun: boolean
  /** In a dry run: the number of slots in each page of the deduplication window. */
  readonly #dedupePages = new Map<number, number | undefined>()
  #count = 0

  /**
   * `makePart` creates another machine in the same log, whose rows are loaded with these. A dry run finds the same
   * problems and the same digest, but builds neither the deduplication window nor the per-message state of groups, so
   * its state is unusable.
   */
  constructor(
    sizes: WindowSizes = {},
    makePart: ((rows: RowTracker) => MachinePart) | null = null,
    isDryRun = false,
  ) {
    this.#isDryRun = isDryRun
    this.#state = new MachineState(sizes)
    this.#part = makePart === null ? null : makePart(this.#state.rows)
    this.#pages = new PageLoader(this.#state)
    this.#sends = new SendWindowLoader(this.#state.sends, isDryRun)
  }

  /** Adds one row. Retained bytes are copied. Throws `UnknownVersionError` for a row of a newer version. */
  add(key: Uint8Array, value: Uint8Array): void {
    this.#count++
    if (this.#state.timers.restore(key, value)) return
    this.#attempt({ key, value }, () => {
      const table = readTable(new Reader(key))
      if (this.#part?.ownsTable(table) === true) return this.#part.addRow(table, key, value)
      if (!TABLES.has(table)) throw new BytesError('unknown table')
      readRowVersion(new Reader(value), table)
      if (table === TABLE_PAGE) this.#pages.add(key, value)
      else if (table === TABLE_SEND_PAGE) this.#sends.add(key, value)
      else if (table === TABLE_TIMER) throw new BytesError('invalid timer row')
      else if (table === TABLE_TIMER_ENDS) this.#state.timers.restoreEnds(key, value)
      else if (table === TABLE_DEDUPE && this.#isDryRun) this.#countDedupePage(key, value)
      else this.#keep(table, key, value)
    })
  }

  /** Adds a summary instead of the pages that it covers. */
  addSummary(summary: PageSummary): void {
    this.#pages.addSummary(summary)
  }

  #countDedupePage(key: Uint8Array, value: Uint8Array): void {
    this.#dedupePages.set(ringPageNumber(key), slotCountOf(value))
    this.#state.rows.digest.addRow(key, value)
  }

  #keep(table: number, key: Uint8Array, value: Uint8Array): void {
    const rows = this.#rows.get(table) ?? new RowList()
    this.#rows.set(table, rows)
    rows.add(key, value)
  }

  /** Builds the state from all rows that were added. */
  finish(): LoadedState {
    const steps = this.build()
    for (;;) {
      const step = steps.next()
      if (step.done === true) return step.value
    }
  }

  /** Like `finish`, but in steps. */
  *build(): Steps<LoadedState> {
    const state = this.#state
    const meta = this.#loadMeta()
    const sink: RowSink = { state, queues: new Map(), isDryRun: this.#isDryRun }
    yield* this.#each(TABLE_QUEUE, (row) => readQueue(sink, row))
    yield* this.#each(TABLE_TOPIC, (row) => readTopic(sink, row))
    yield* this.#each(TABLE_LITE_TOPIC, (row) => readLiteTopic(sink, row))
    for (const [table, read] of [...mqttReaders(sink), ...amqpReaders(sink)])
      yield* this.#eachSorted(table, read)
    for (const queue of sink.queues.keys()) {
      if (!state.topics.queues.has(queue)) this.#problem('a queue has no topic')
    }
    this.#problems.push(...this.#pages.finish(sink.queues))
    yield* this.#each(TABLE_GROUP, (row) => readGroup(sink, row))
    yield* this.#each(TABLE_CLASSIC_GROUP, (row) => readClassicGroup(sink, row))
    yield* this.#each(TABLE_AUTOMATIC_GROUP, ({ key, value }) => readAutomaticGroup(state, key, value))
    findRetryTopics(state)
    yield* this.#each(TABLE_CONSUMER, (row) => readConsumer(sink, row))
    // In-flight messages must be inserted in offset order, whatever order the rows arrived in.
    yield* this.#eachSorted(TABLE_CLAIM_RANGE, (row) => readClaimRange(sink, row))
    yield* this.#eachSorted(TABLE_CLAIM, (row) => readClaim(sink, row))
    yield* this.#each(TABLE_ENDED_COUNTS, (row) => readEndedCounts(sink, row))
    yield* this.#each(TABLE_MOVED, (row) => readMoved(sink, row))
    yield* this.#each(TABLE_COMPACTION, ({ key, value }) => state.compaction.restore(state.rows, key, value))
    yield* this.#each(TABLE_PULL_OFFSET, (row) => readPullOffset(sink, row))
    yield* this.#eachSorted(TABLE_PARKED, (row) => readParked(sink, row))
    finishLanes(sink)
    yield* this.#each(TABLE_LITE_SUBSCRIPTION, (row) => readLiteSubscription(sink, row))
    finishLite(sink)
    yield* this.#each(TABLE_TRANSACTION, (row) => readTransaction(state, row))
    yield* this.#each(TABLE_FORWARD, (row) => readForwardRow(state, row))
    yield* this.#each(TABLE_DELETED_TOPICS, ({ key, value }) => state.deletedTopics.restore(key, value))
    yield* this.#each(TABLE_SUBSCRIPTION, ({ key, value }) => state.subscriptions.restore(key, value))
    yield* this.#each(TABLE_DELETED_CREATION, ({ key, value }) => state.deletedCreations.restore(key, value))
    yield* this.#each(TABLE_PEER_TOPICS, ({ key, value }) => state.peerTopics.restore(key, value))
    yield* this.#each(TABLE_UNOWNED, (row) => restoreUnowned(state.rows, sink.queues, row))
    yield* this.#each(TABLE_UNMATCHED, ({ key, value }) => state.unmatched.restore(key, value))
    yield* this.#each(TABLE_REDRIVEN, ({ key, value }) => state.redriven.restore(key, value))
    yield* this.#each(TABLE_BULK_OPERATION, ({ key, value }) => {
      state.bulk = readBulkOperation(value)
      state.rows.restore(state.bulk, key, value)
    })
    yield* this.#each(TABLE_GRACE, ({ key, value }) => state.grace.restore(state.rows, key, value))
    yield* this.#each(TABLE_LEASE, ({ key, value }) => state.leases.restore(key, value))
    yield* this.#each(TABLE_LOSS, ({ key, value }) => readLossRow(state, key, value))
    yield* this.#each(TABLE_USER, ({ key, value }) => state.users.restore(key, value))
    yield* this.#each(TABLE_SETTING, ({ key, value }) => state.settings.restore(key, value))
    yield* this.#each(TABLE_NAME_VALUE, ({ key, value }) => state.nameValues.restore(key, value))
    yield* this.#each(TABLE_RESENT, ({ key, value }) => state.resent.restore(key, value))
    yield* this.#each(TABLE_RECALLED, ({ key, value }) => state.recalled.restore(key, value))
    yield* this.#each(TABLE_FORKS, ({ key, value }) => state.forkTable.restore(key, value))
    yield* this.#each(TABLE_BROKER_GROUP, ({ key, value }) => state.brokerGroups.restore(key, value))
    yield* this.#each(TABLE_PLACEMENT, (row) => restorePlacement(state.rows, state.topics.byId, row))
    yield* this.#each(TABLE_QUEUE_MAPPING, (row) => restoreQueueMapping(state.rows, state.topics.byId, row))
    yield* this.#loadRings(meta)
    this.#problems.push(...this.#sends.finish())
    if (this.#part !== null) this.#problems.push(...this.#part.finishRows())
    this.#compareDigest(meta)
    return { state, meta: this.#meta, part: this.#part, problems: this.#problems.slice(0, PROBLEMS_MAX) }
  }

  #loadMeta(): SavedMeta | undefined {
    const row = this.#rows.get(TABLE_META)?.take().next().value
    if (row === undefined || row.key.byteLength !== 2) {
      if (this.#count > 0) this.#problem('there are rows but no meta row')
      return undefined
    }
    try {
      return this.#meta.restore(this.#state, row.value)
    } catch (error) {
      if (!(error instanceof BytesError)) throw error
      this.#problem(error.message)
      return undefined
    }
  }

  *#loadRings(meta: SavedMeta | undefined): Steps {
    const state = this.#state
    const none: RingEnds = { head: 0, tail: 0 }
    const { dedupe, requests, ended } = state
    let endedEnds: RingEnds = none
    yield* this.#each(TABLE_ENDED_ENDS, (row) => {
      endedEnds = readEndedEnds(state, row)
    })
    for (const [window, table, ends] of [
      [dedupe, TABLE_DEDUPE, meta?.dedupe ?? none],
      [requests, TABLE_REQUEST, meta?.requests ?? none],
      [ended, TABLE_ENDED_TRANSACTION, endedEnds],
    ] as const) {
      if (window === dedupe && this.#isDryRun) {
        this.#problems.push(...dedupe.ring.check(ends.head, ends.tail, this.#dedupePages))
        continue
      }
      const pages = new Map<number, Uint8Array>()
      yield* this.#each(table, ({ key, value }) => {
        pages.set(ringPageNumber(key), value)
      })
      for (const problem of window.ring.restore(ends.head, ends.tail, pages)) this.#problem(problem)
      window.reindex()
    }
  }

  #compareDigest(meta: SavedMeta | undefined): void {
    if (meta === undefined) return
    const { a, b } = this.#state.rows.digest
    if (meta.a !== a || meta.b !== b) this.#problem('the rows have another digest than the one written')
  }

  #each(table: number, read: (row: FoundRow) => void): Steps {
    return this.#read(this.#rows.get(table)?.take() ?? [], read)
  }

  /** In key order. A dry run keeps nothing that depends on the order. */
  #eachSorted(table: number, read: (row: FoundRow) => void): Steps {
    if (this.#isDryRun) return this.#each(table, read)
    const rows = [...(this.#rows.get(table)?.take() ?? [])]
    return this.#read(
      rows.sort((one, other) => compareBytes(one.key, other.key)),
      read,
    )
  }

  *#read(rows: Iterable<FoundRow>, read: (row: FoundRow) => void): Steps {
    let count = 0
    for (const row of rows) {
      this.#attempt(row, () => read(row))
      if (++count % STEP_ROWS === 0) yield
    }
  }

  /** Runs `read`. An invalid row is reported as a problem and added to the digest as found. */
  #attempt(row: FoundRow, read: () => void): void {
    try {
      read()
    } catch (error) {
      if (!(error instanceof BytesError)) throw error
      this.#problem(messageOf(error))
      this.#state.rows.digest.addRow(row.key, row.value)
    }
  }

  #problem(problem: string): void {
    this.#problems.push(problem)
  }
}

function ringPageNumber(key: Uint8Array): number {
  const reader = new Reader(key, 2)
  const page = reader.uint64()
  reader.end()
  return page
}

function compareBytes(one: Uint8Array, other: Uint8Array): number {
  for (let i = 0; i < one.byteLength && i < other.byteLength; i++) {
    const difference = (one[i] as number) - (other[i] as number)
    if (difference !== 0) return difference
  }
  return one.byteLength - other.byteLength
}
