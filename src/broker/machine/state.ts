/**
 * The whole state of the machine. The files with the commands change it; `machine.ts` feeds it; nobody else
 * holds a reference to it.
 */
import type { LogIndex, LogPosition, Millis } from '../../base/brand.ts'
import { BULK_STEP_COST_MAX, IN_FLIGHT_CROWD, PARKED_PER_GROUP_TOPIC_MAX } from '../../base/limits.ts'
import { Users } from './access/users.ts'
import type { BulkOperation } from './bulk/bulk-row.ts'
import { Directory } from './cluster/directory.ts'
import { ClaimHeap } from './consume/claim-heap.ts'
import type { GroupId, Refused, TopicId } from './commands.ts'
import type { ErrorCode } from '../../base/errors.ts'
import type { Claim, ClaimBatch, ClientClaims } from './consume/consumer.ts'
import { Deadlines } from './consume/deadlines.ts'
import { Dedupe } from './dedupe/dedupe.ts'
import { DeletedTopics } from './catalog/deleted-topics.ts'
import { EndedTransactions } from './transaction/ended-transactions.ts'
import { Forwards } from './forward/forwards.ts'
import { LeaseTable } from './lease/leases.ts'
import { GraceRow, isExpirySuspended } from './retention/grace.ts'
import { inFlightMaxOf } from './consume/group-limits.ts'
import { Groups } from './catalog/groups.ts'
import { FIRST_LEVEL, RETENTION_LEVEL, WIDE_DEDUPE_LEVEL } from './levels.ts'
import { LiteTopics } from './lite/lite-topics.ts'
import type { LossRow } from './retention/losses.ts'
import type { MachineObserver } from './observer.ts'
import { OpenTransactions } from './transaction/open-transactions.ts'
import { RequestWindow } from './dedupe/request-window.ts'
import { RowLedger } from './rows/rows.ts'
import { Timers } from './timer/timers.ts'
import { Topics } from './catalog/topics.ts'
import type { Effects, LiteTaken } from './view.ts'

/** Everything that follows from the log, and what is derived from it to find things fast. */
export class MachineState {
  /** The index of the last entry applied. */
  appliedIndex = 0 as LogIndex
  /** Log time: the largest stamp so far. */
  now = 0 as Millis
  /** How much of log time nobody led. Rule: it never grows more than log time does. */
  pausedMs = 0
  /** The sum of all steps back of log time. */
  setBackMs = 0
  /** The latest log time before any step back, and the next timer id at the last one: those timers may have fired. */
  peak: { readonly timeMs: number; readonly nextTimerId: number } = { timeMs: 0, nextTimerId: 0 }
  /** Below it nothing of the log is read. Rule: floor <= rising. */
  floor = 0 as LogPosition
  /** No new pointer leads below it. */
  rising = 0 as LogPosition
  /** The next numbers to give out. Rule: none is given out twice. */
  nextTopicId = 1
  nextGroupId = 1
  nextQueue = 1
  readonly rows = new RowLedger()
  readonly topics = new Topics()
  readonly groups = new Groups()
  readonly dedupe: Dedupe
  readonly requests: RequestWindow
  readonly timers = new Timers(this.rows)
  readonly transactions = new OpenTransactions()
  readonly ended: EndedTransactions
  readonly lite = new LiteTopics()
  readonly forwards = new Forwards()
  readonly deletedTopics = new DeletedTopics(this.rows)
  readonly leases = new LeaseTable(this.rows)
  readonly users = new Users(this.rows)
  readonly brokerGroups = new Directory(this.rows)
  /** The bulk operation that is running. */
  bulk: BulkOperation | undefined
  readonly grace = new GraceRow()
  /** By group id, and the total under `ALL_GROUPS`. */
  readonly losses = new Map<GroupId, LossRow>()

  /** Messages that may be parked for a group in a topic. */
  readonly parkedMax: number
  readonly bulkStepCostMax: number
  /** Only planning depends on it, so members may differ. */
  inFlightCrowd: number

  /** The lowest position that another machine in the same log still needs; `undefined`: none. */
  neededByPart: () => LogPosition | undefined = () => undefined
  /** How many bytes it needs. */
  keptByPart: () => number = () => 0

  /** The current entry has deleted a queue or a group, or raised the level (`dangling.ts`). */
  mayDangle = false

  /** Set while an entry is applied whose changes are to be reported. */
  observer: MachineObserver | undefined

  // Derived: not in the tables, and no command depends on it but to find what the tables hold.
  /** Bytes of all messages that were moved up. */
  movedBytes = 0
  /** Messages parked for all groups. */
  parked = 0
  /** Messages in flight for all groups. */
  inFlight = 0
  readonly deadlines = new Deadlines()
  readonly exhausted = new ClaimHeap<Claim>()
  /** Who holds what, by client hash as text of a character a byte. */
  readonly clients = new Map<string, ClientClaims>()
  /** By request, likewise. A list of one, unless another client used the key when it was forgotten. */
  readonly batches = new Map<string, ClaimBatch[]>()
  /** Who lost a lite topic to another client of its group, for the shell to tell. */
  liteTaken: LiteTaken[] = []
  /** Groups whose classic members or subscriptions changed. */
  consumersChanged: string[] = []
  #arrived = new Set<TopicId>()
  #catalogChanged = false
  #marks = 0
  #level = FIRST_LEVEL

  /** The sizes of the windows can be made small for tests; all members must have the same. */
  constructor(sizes: WindowSizes = {}) {
    this.dedupe = new Dedupe(this.rows, sizes.dedupeIdsMax)
    this.requests = new RequestWindow(this.rows, sizes.requestsMax)
    this.ended = new EndedTransactions(this.rows, sizes.endedTransactionsMax)
    this.parkedMax = sizes.parkedMax ?? PARKED_PER_GROUP_TOPIC_MAX
    this.bulkStepCostMax = sizes.bulkStepCostMax ?? BULK_STEP_COST_MAX
    this.inFlightCrowd = sizes.inFlightCrowd ?? IN_FLIGHT_CROWD
  }

  /** See `MachineView.inFlightMax`. `own`: what the group has in flight. */
  inFlightMax(own: number): number {
    return inFlightMaxOf({ capacity: this.inFlightCrowd, total: this.inFlight, own })
  }

  /** The time against which ages are measured: log time, or 0 during a grace period. */
  get expiryTime(): Millis {
    const isSuspended =
      this.#level >= RETENTION_LEVEL && isExpirySuspended(this.grace, this.ledNow, this.pausedMs)
    return isSuspended ? (0 as Millis) : this.now
  }

  /** The level of formats that the members have agreed on. */
  get level(): number {
    return this.#level
  }

  /** The members have agreed on a level. It never goes down. */
  raiseLevel(level: number): void {
    this.#level = Math.max(this.#level, level)
    if (this.#level >= WIDE_DEDUPE_LEVEL) this.dedupe.widen()
  }

  /** A number that no claim is marked with. */
  nextMark(): number {
    return ++this.#marks
  }

  /**
   * Log time without the time in which nobody led. Claims and the windows of repeats go by it: while nobody leads no
   * client can acknowledge or repeat anything. It never goes back, even when log time does.
   */
  get ledNow(): Millis {
    return (this.now + this.setBackMs - this.pausedMs) as Millis
  }

  /** Log time is now `now`, and nobody led for `pausedMs` of it. */
  passTime(now: Millis, pausedMs: number): void {
    this.pausedMs = Math.max(this.pausedMs, Math.min(pausedMs, this.pausedMs + now - this.now))
    this.now = now
  }

  get arrived(): Set<TopicId> {
    return this.#arrived
  }

  /** Topics or groups were made, changed or deleted. */
  catalogMoved(): void {
    this.#catalogChanged = true
  }

  takeEffects(): Effects {
    const effects: Effects = {
      arrived: this.#arrived,
      catalogChanged: this.#catalogChanged,
      timersMade: this.timers.takeMade(),
      liteTaken: this.liteTaken,
      consumersChanged: this.consumersChanged,
    }
    this.consumersChanged = []
    this.liteTaken = []
    this.#arrived = new Set()
    this.#catalogChanged = false
    return effects
  }
}

/** How much the windows hold. Left out: the limits of the system. */
export interface WindowSizes {
  readonly dedupeIdsMax?: number
  readonly requestsMax?: number
  readonly endedTransactionsMax?: number
  readonly parkedMax?: number
  readonly inFlightCrowd?: number
  readonly bulkStepCostMax?: number
}

/** The answer of a command that changed nothing. */
export function refused(code: ErrorCode, message: string): Refused {
  return { type: 'refused', code, message }
}

/** Bytes as text of a character a byte, to find things by them in a map. */
export function keyText(bytes: Uint8Array): string {
  // A spread would go through the iterator of the bytes, which takes several times as long.
  return Reflect.apply(String.fromCharCode, undefined, bytes) as string
}
