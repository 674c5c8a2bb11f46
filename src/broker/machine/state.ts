/**
 * The whole state of the machine. `machine.ts` passes it to the command handlers, which change it. No other code
 * holds a reference to it.
 */
import type { LogIndex, LogPosition, Millis } from '../../base/brand.ts'
import {
  BULK_STEP_COST_MAX,
  DEDUPE_IDS_FIRST_MAX,
  DEDUPE_IDS_MAX,
  IN_FLIGHT_SHARED,
  PARKED_PER_GROUP_TOPIC_MAX,
  RECALLED_SENDS_MAX,
  RESENT_ORIGINS_MAX,
} from '../../base/limits.ts'
import type { MachinePart } from '../../base/state-machine.ts'
import { type MemoryPlan, planMemory } from '../../base/memory/memory-plan.ts'
import { Users } from './access/users.ts'
import { AmqpState } from './amqp/amqp-state.ts'
import type { BulkOperation } from './bulk/bulk-row.ts'
import { Directory } from './cluster/directory.ts'
import { ClaimHeap } from './consume/claims/claim-heap.ts'
import type { GroupId, Refused, Reply, TopicId } from './commands.ts'
import type { ErrorCode } from '../../base/errors.ts'
import type { Claim, ClaimBatch, ClientClaims, Consumer, Range } from './consume/consumer.ts'
import { CompactionRow } from './retention/compaction.ts'
import { Deadlines } from './consume/claims/deadlines.ts'
import { RedrivenOffsets } from './consume/dead-letters/redriven-offsets.ts'
import { Dedupe } from './dedupe/dedupe.ts'
import { DeletedTopics } from './catalog/deleted-topics.ts'
import { UnmatchedCounts } from './retention/unmatched.ts'
import { PeerTopicsTable } from './cluster/peer-topics.ts'
import { DeletedCreations } from './subscription/deleted-creations.ts'
import { Subscriptions } from './subscription/subscriptions.ts'
import { EndedTransactions } from './transaction/ended-transactions.ts'
import { Forwards } from './forward/forwards.ts'
import { LeaseTable } from './lease/leases.ts'
import { GraceRow } from './retention/legacy-grace.ts'
import { isInGrace } from './retention/legacy.ts'
import { inFlightMaxOf } from './consume/claims/group-limits.ts'
import { Groups } from './catalog/groups.ts'
import { FIRST_LEVEL, LIGHT_QUEUES_LEVEL, WIDE_DEDUPE_LEVEL } from './levels.ts'
import { LiteTopics } from './lite/lite-topics.ts'
import type { LossRow } from './retention/losses.ts'
import type { MachineObserver } from './observer.ts'
import { MqttState } from './mqtt/mqtt-state.ts'
import { isLightQueueNumber, LIGHT_QUEUES_END } from './queue/light-queues.ts'
import { ForkTable } from './consume/claims/fork-table.ts'
import { NameValues } from './names/name-values.ts'
import { OpenTransactions } from './transaction/open-transactions.ts'
import { RequestWindow } from './dedupe/request-window.ts'
import { SendWindow } from './dedupe/send-window.ts'
import { OriginSet } from './resend/origin-set.ts'
import { TABLE_RECALLED, TABLE_RESENT } from './rows/tables.ts'
import { RowTracker } from './rows/rows.ts'
import { SettingsTable } from './settings/settings-table.ts'
import { Timers } from './timer/timers.ts'
import { Topics } from './catalog/topics.ts'
import type { Effects, LiteTaken } from './view.ts'

const NO_TOPICS: ReadonlySet<TopicId> = new Set()

/** The state that follows from the log, and the lookup indexes derived from it. */
export class MachineState {
  /** The index of the last entry applied. */
  appliedIndex = 0 as LogIndex
  /** Log time: the largest timestamp so far. */
  now = 0 as Millis
  /** The total log time without a leader. Rule: it never grows by more than log time does. */
  pausedMs = 0
  /** The total by which log time has been set back. */
  setBackMs = 0
  /** The highest log time before any set-back, and the next timer id at the last one. Those timers may have fired. */
  peak: { readonly timeMs: number; readonly nextTimerId: number } = { timeMs: 0, nextTimerId: 0 }
  /** The log is never read below this position. Rule: floor <= rising. */
  floor = 0 as LogPosition
  /** No new pointer refers to a position below this one. */
  rising = 0 as LogPosition
  /** The next ids to allocate. Rule: none is reused. */
  nextTopicId = 1
  nextGroupId = 1
  nextQueue = 1
  readonly rows = new RowTracker()
  readonly topics = new Topics()
  readonly groups = new Groups()
  readonly subscriptions = new Subscriptions(this.rows, this.groups.byId)
  readonly deletedCreations = new DeletedCreations(this.rows)
  readonly unmatched = new UnmatchedCounts(this.rows)
  readonly dedupe: Dedupe
  readonly sends: SendWindow
  readonly requests: RequestWindow
  readonly timers = new Timers(this.rows)
  readonly transactions = new OpenTransactions()
  readonly ended: EndedTransactions
  readonly lite = new LiteTopics()
  readonly mqtt = new MqttState(this.rows)
  readonly amqp = new AmqpState(this.rows, this.topics, this.groups)
  readonly forwards = new Forwards()
  readonly deletedTopics = new DeletedTopics(this.rows)
  readonly redriven = new RedrivenOffsets(this.rows)
  readonly leases = new LeaseTable(this.rows)
  readonly users = new Users(this.rows)
  readonly settings = new SettingsTable(this.rows)
  readonly nameValues = new NameValues(this.rows)
  readonly forkTable = new ForkTable(this.rows)
  readonly resent = new OriginSet(this.rows, TABLE_RESENT, RESENT_ORIGINS_MAX)
  readonly recalled = new OriginSet(this.rows, TABLE_RECALLED, RECALLED_SENDS_MAX)
  readonly brokerGroups = new Directory(this.rows)
  readonly peerTopics = new PeerTopicsTable(this.rows)
  /** The bulk operation that is running. */
  bulk: BulkOperation | undefined
  readonly grace = new GraceRow()
  readonly compaction = new CompactionRow()
  /** By group id, and the total under `ALL_GROUPS`. */
  readonly losses = new Map<GroupId, LossRow>()

  /** The limit on parked messages for one group in one topic. */
  readonly parkedMax: number
  readonly bulkStepCostMax: number
  /** Only planning depends on it, so members may differ. */
  inFlightShared: number
  /** The sizes of the smallest memory limit in the group. Only planning depends on them. */
  plan: MemoryPlan = planMemory(undefined)

  /** The lowest position that another machine in the same log still needs; `undefined` if none. */
  neededByPart: () => LogPosition | undefined = () => undefined
  /** How many bytes that machine needs. */
  retainedByPart: () => number = () => 0
  /** See `MachinePart.memoryBytes`. */
  memoryOfPart: () => number = () => 0
  applyInPart: MachinePart['apply'] | undefined

  /** The current entry has deleted a queue or a group, or raised the level (`dangling.ts`). */
  mayDangle = false

  /** The positions whose balance is to be asserted at the end of the current entry. */
  readonly changedPositions: Consumer[] = []

  /** Set while applying an entry whose changes must be reported. */
  observer: MachineObserver | undefined

  // Derived state. It is not stored in the tables, and commands use it only to look up stored state.
  /** Bytes of all messages that were moved up. */
  movedBytes = 0
  movedRows = 0
  /** Messages parked for all groups. */
  parked = 0
  /** Messages in flight for all groups. */
  inFlight = 0
  readonly deadlines = new Deadlines()
  readonly exhausted = new ClaimHeap<Claim | Range>()
  /** The exhausted claims that are dead-lettered later (`consume/last-attempt-grace.ts`). They are not in `exhausted`. */
  readonly exhaustedWithGrace = new ClaimHeap<Claim | Range>()
  /** The claims of each client, keyed by the `keyText` of its hash. */
  readonly clients = new Map<string, ClientClaims>()
  /** Keyed by the `keyText` of the request. One element, unless another client reused the key after it expired. */
  readonly batches = new Map<string, ClaimBatch[]>()
  /** Clients that lost a lite topic to another client of their group. The shell notifies them. */
  liteTaken: LiteTaken[] = []
  /** Groups whose classic members or subscriptions changed. */
  consumersChanged: string[] = []
  #arrived = new Set<TopicId>()
  #catalogChanged = false
  #level = FIRST_LEVEL
  /** What `takeEffects` saw last. */
  readonly #taken = { usersVersion: 0, brokerGroupsVersion: 0 }

  /** Tests can shrink the windows. All members must use the same sizes. */
  constructor(sizes: WindowSizes = {}) {
    this.dedupe = new Dedupe(this.rows, sizes.dedupeIdsMax)
    const idsMax = (sizes.dedupeIdsMax ?? DEDUPE_IDS_FIRST_MAX) * (DEDUPE_IDS_MAX / DEDUPE_IDS_FIRST_MAX)
    this.sends = new SendWindow(this.rows, idsMax)
    this.requests = new RequestWindow(this.rows, sizes.requestsMax)
    this.ended = new EndedTransactions(this.rows, sizes.endedTransactionsMax)
    this.parkedMax = sizes.parkedMax ?? PARKED_PER_GROUP_TOPIC_MAX
    this.bulkStepCostMax = sizes.bulkStepCostMax ?? BULK_STEP_COST_MAX
    this.inFlightShared = sizes.inFlightShared ?? IN_FLIGHT_SHARED
  }

  /** See `MachineView.inFlightMax`. `own` is the group's number of in-flight messages. */
  inFlightMax(own: number): number {
    return inFlightMaxOf({ capacity: this.inFlightShared, total: this.inFlight, own })
  }

  /** The time against which ages are measured: log time, or 0 during the grace period of an older level. */
  get expiryTime(): Millis {
    return isInGrace(this) ? (0 as Millis) : this.now
  }

  /** The format level that the members have agreed on. */
  get level(): number {
    return this.#level
  }

  /** Records a newly agreed level. The level never decreases. */
  raiseLevel(level: number): void {
    this.#level = Math.max(this.#level, level)
    if (this.#level >= WIDE_DEDUPE_LEVEL) this.dedupe.widen()
  }

  /** The number of a new queue of a topic. */
  takeQueueNumber(): number {
    if (this.#level >= LIGHT_QUEUES_LEVEL && isLightQueueNumber(this.nextQueue))
      this.nextQueue = LIGHT_QUEUES_END
    return this.nextQueue++
  }

  /**
   * A clock that stops during outages: log time minus the time without a leader. Claims and the deduplication windows use it, because no client
   * can acknowledge or retry without a leader. It is monotonic, even when log time is set back.
   */
  get timeWithLeader(): Millis {
    return (this.now + this.setBackMs - this.pausedMs) as Millis
  }

  /** Advances log time to `now`. `pausedMs` is the total time without a leader. */
  passTime(now: Millis, pausedMs: number): void {
    this.pausedMs = Math.max(this.pausedMs, Math.min(pausedMs, this.pausedMs + now - this.now))
    this.now = now
  }

  get arrived(): Set<TopicId> {
    return this.#arrived
  }

  get isCompacting(): boolean {
    return this.rising > this.floor && this.rising === this.compaction.position
  }

  /** Records that topics, groups or settings were created, changed or deleted. */
  markCatalogChanged(): void {
    this.#catalogChanged = true
  }

  /** False if no claim has a deadline or has used up its attempts. */
  get mayHaveDeadlines(): boolean {
    return !this.deadlines.isEmpty || this.exhausted.size > 0 || this.exhaustedWithGrace.size > 0
  }

  takeEffects(): Effects {
    const taken = this.#taken
    const usersVersion = this.users.version
    const effects: Effects = {
      arrived: this.#arrived.size > 0 ? this.#arrived : NO_TOPICS,
      catalogChanged: this.#catalogChanged,
      usersChanged: usersVersion !== taken.usersVersion,
      brokerGroupsChanged: this.brokerGroups.version !== taken.brokerGroupsVersion,
      timersAdded: this.timers.takeAdded(),
      liteTaken: this.liteTaken,
      consumersChanged: this.consumersChanged,
      mqttChanged: this.mqtt.takeChanged(),
      amqpChanged: this.amqp.takeChanged(this.#arrived),
      mayHaveDeadlines: this.mayHaveDeadlines,
      hasForwards: this.forwards.all.size > 0,
      hasUnmeasuredSizes: this.topics.unmeasured.size > 0,
    }
    taken.usersVersion = usersVersion
    taken.brokerGroupsVersion = this.brokerGroups.version
    this.consumersChanged = []
    this.liteTaken = []
    if (this.#arrived.size > 0) this.#arrived = new Set()
    this.#catalogChanged = false
    return effects
  }
}

/** The capacities of the windows. They default to the production limits. */
export interface WindowSizes {
  /** The capacity at the first level. It is four times as large from `WIDE_DEDUPE_LEVEL` on. */
  readonly dedupeIdsMax?: number
  readonly requestsMax?: number
  readonly endedTransactionsMax?: number
  readonly parkedMax?: number
  readonly inFlightShared?: number
  readonly bulkStepCostMax?: number
}

export const DONE: Reply = { type: 'done' }

/** The reply to a command that changed nothing. */
export function refused(code: ErrorCode, message: string): Refused {
  return { type: 'refused', code, message }
}

/** Converts bytes to a string with one character per byte, for use as a map key. */
export function keyText(bytes: Uint8Array): string {
  // A spread would use the array's iterator, which is several times slower.
  return Reflect.apply(String.fromCharCode, undefined, bytes) as string
}
