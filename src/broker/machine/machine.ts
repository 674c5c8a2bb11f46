/**
 * The broker's state machine. It is a pure function of committed entries: the same entries produce the same state,
 * rows and replies on every member.
 */
import { assert, unreachable } from '../../base/assert.ts'
import type { LogPosition } from '../../base/brand.ts'
import { BytesError, viewOf } from '../../base/bytes.ts'
import { DIGEST_EVERY_ENTRIES } from '../../base/limits.ts'
import type { KvWrite } from '../../base/ports.ts'
import type { EntryMeta, MachineDigests, MachinePart, StateMachine } from '../../base/state-machine.ts'
import { applyAccess } from './access/apply-access.ts'
import { isAmqpCommand } from './amqp/amqp-codec.ts'
import { applyAmqp } from './amqp/apply-amqp.ts'
import { followCatalog } from './amqp/catalog-changes.ts'
import { bulkStep, interceptForBulk } from './bulk/bulk-operation.ts'
import { contact, createGroup, createTopic, deleteGroup, deleteTopic } from './catalog/catalog-commands.ts'
import { leaveTopic, updateGroup, updateTopic } from './catalog/catalog-updates.ts'
import { removeDangling } from './catalog/dangling.ts'
import { applyCluster } from './cluster/apply-cluster.ts'
import { decodeCommand } from './codec/command-decode.ts'
import { COMMAND_HEADER_BYTES, COMMAND_KINDS, isKnownKind } from './codec/command-encode.ts'
import type { Claim, ClaimInOrder, Command, Reply } from './commands.ts'
import { deadLetter, forwardDead } from './consume/dead-letters.ts'
import { commandEnd, readEntryHeader } from './codec/entry-codec.ts'
import { compact, dropPages, floor, passFloor, trim } from './retention/floor.ts'
import { purge, purgeTimers } from './retention/purge.ts'
import { stateFaults } from './invariants.ts'
import { forward, startForward, stopForward } from './forward/forward.ts'
import { StateLoader } from './rows/loader.ts'
import { dropLite, openLite, syncLite } from './lite/lite.ts'
import { MachineAudit } from './rows/machine-audit.ts'
import { Meta } from './rows/meta.ts'
import type { MachineObserver } from './observer.ts'
import { mergeMoved } from './retention/merge-moved.ts'
import { moveUp } from './retention/move-up.ts'
import { claimInOrder } from './fifo/ordered-claim.ts'
import {
  ack,
  changeInvisible,
  claim,
  claimRepeat,
  expire,
  release,
  releaseClient,
  renew,
} from './consume/pop.ts'
import { updateOffset } from './consume/pull-offset-commands.ts'
import { redrive, redriveSelected } from './consume/redrive.ts'
import { resetOffsets } from './consume/reset-offsets.ts'
import { SET_BACK_LEVEL } from './levels.ts'
import { setTimeBack } from './timer/time-set-back.ts'
import { expireMessages } from './dedupe/duplicates.ts'
import { HeadSizes } from './queue/head-sizes.ts'
import { PageSummaries, type PageSummary } from './queue/page-summaries.ts'
import { appendStaged } from './queue/append-staged.ts'
import { send } from './queue/send.ts'
import type { RowTracker } from './rows/rows.ts'
import { fire, moveTimers, recall } from './timer/timer-commands.ts'
import { MachineState, refused, type WindowSizes } from './state.ts'
import type { Effects } from './view.ts'
import { StateView } from './state-view.ts'
import {
  checkTransactions,
  deferChecks,
  endTransaction,
  moveTransactions,
} from './transaction/transactions.ts'
import { applyClassic } from './classic/apply-classic.ts'
import { setQueueMapping } from './classic/static-topics.ts'
import { noteGroupUse } from './catalog/automatic-groups.ts'
import { reclaimGroups } from './catalog/reclaim-groups.ts'
import { applyMqtt } from './mqtt/apply-mqtt.ts'
import { isMqttCommand } from './mqtt/mqtt-codec.ts'
import { setNameValue } from './names/set-name-value.ts'
import { changeSettings } from './settings/change-settings.ts'

const NOTHING_CLAIMED: Reply = { type: 'claimed', messages: [] }

/** Rebuilds a machine from its table rows. */
export interface MachineLoader {
  /** Adds one row, in any order. Retained bytes are copied. Throws `UnknownVersionError`. */
  add(key: Uint8Array, value: Uint8Array): void
  /** Adds a summary instead of the pages that it covers. */
  addSummary(summary: PageSummary): void
  /** Returns the machine and the problems found in the rows: none if it is exactly the machine that was written. */
  finish(): { readonly machine: BrokerMachine; readonly problems: readonly string[] }
}

/** The broker as a state machine, and the view of it that the shell reads. */
export class BrokerMachine extends StateView implements StateMachine<Reply> {
  readonly audit: MachineAudit
  readonly pageSummaries: PageSummaries
  readonly headSizes: HeadSizes
  readonly #meta: Meta
  readonly #part: MachinePart | null
  #savedIndex: number
  #observer: MachineObserver | undefined

  /**
   * Without arguments, creates an empty machine. `part` is another machine in the same log that shares the rows of
   * `state`.
   */
  constructor(
    state: MachineState = new MachineState(),
    meta: Meta = new Meta(),
    part: MachinePart | null = null,
  ) {
    super(state)
    this.#meta = meta
    this.#part = part
    this.audit = new MachineAudit(state, part)
    this.pageSummaries = new PageSummaries(state.topics.queues)
    this.headSizes = new HeadSizes(state.topics.unmeasured)
    if (part !== null) {
      state.neededByPart = () => part.neededFrom()
      state.retainedByPart = () => part.retainedBytes
      state.memoryOfPart = () => part.memoryBytes
    }
    this.#savedIndex = state.appliedIndex
  }

  /** A machine with windows below the production limits, so that tests can fill them. */
  static withWindows(sizes: WindowSizes): BrokerMachine {
    return new BrokerMachine(new MachineState(sizes))
  }

  /**
   * Starts to rebuild a machine from its table rows; no rows yield an empty machine. `makePart` creates another
   * machine in the same log.
   */
  static loader(
    sizes: WindowSizes = {},
    makePart: ((rows: RowTracker) => MachinePart) | null = null,
  ): MachineLoader {
    const loader = new StateLoader(sizes, makePart)
    return {
      add: (key, value) => loader.add(key, value),
      addSummary: (summary) => loader.addSummary(summary),
      finish: () => {
        const { state, meta, part, problems } = loader.finish()
        return { machine: new BrokerMachine(state, meta, part), problems }
      },
    }
  }

  get appliedIndex(): EntryMeta['index'] {
    return this.state.appliedIndex
  }

  get floor(): LogPosition {
    return this.state.floor
  }

  get isDrainDue(): boolean {
    return this.state.timers.isDrainDue || this.state.rows.isDrainDue
  }

  get hasDeferredWrites(): boolean {
    return this.state.rows.hasDeferredDeletes
  }

  /** Reports the changes of the entries that are applied from now on. */
  setObserver(observer: MachineObserver): void {
    this.#observer = observer
  }

  /** The sizes that follow this member's memory limit. None affects the replicated state. */
  get memory(): Pick<MachineState, 'inFlightShared' | 'plan' | 'dedupe' | 'sends'> {
    return this.state
  }

  apply(meta: EntryMeta, data: Uint8Array): readonly Reply[] {
    const { state } = this
    assert(meta.index === state.appliedIndex + 1, 'entries are applied in order', {
      index: meta.index,
      applied: state.appliedIndex,
    })
    state.observer = this.#observer?.observes(meta.index) === true ? this.#observer : undefined
    const replies = data.byteLength === 0 ? [] : this.#applyEntry(meta.position, data)
    state.appliedIndex = meta.index
    if (meta.index % DIGEST_EVERY_ENTRIES === 0) {
      this.#settle()
      this.#meta.addDigestSample(state)
    } else state.rows.settleIfMany()
    return replies
  }

  drain(): KvWrite[] {
    const { state } = this
    this.#settle()
    const writes = state.rows.take()
    state.timers.drained()
    this.#part?.drained()
    if (state.appliedIndex === this.#savedIndex) return writes
    this.#savedIndex = state.appliedIndex
    writes.push(this.#meta.row(state))
    return writes
  }

  digests(): MachineDigests {
    this.#settle()
    const { appliedIndex, rows } = this.state
    return {
      applied: { index: appliedIndex, digest: rows.digest.text() },
      samples: this.#meta.samples(),
    }
  }

  /** Returns and clears the effects since the last call. */
  takeEffects(): Effects {
    return this.state.takeEffects()
  }

  /** Returns the violated invariants as sentences; any result is a bug. Scans the whole state. */
  faults(): readonly string[] {
    return [...stateFaults(this.state), ...(this.#part?.faults() ?? [])]
  }

  #settle(): void {
    this.state.rows.settle()
    this.#meta.settle(this.state)
  }

  #applyEntry(position: LogPosition, data: Uint8Array): Reply[] {
    const { state } = this
    const header = readEntryHeader(data, this.#part)
    if (header === undefined) return [refused('BAD_REQUEST', 'the bytes are no entry')]
    if (header.setBackMs > state.setBackMs && state.level >= SET_BACK_LEVEL) setTimeBack(state, header)
    if (header.stampMs > state.now) {
      state.passTime(header.stampMs, header.pausedMs)
      state.deadlines.pass(state.timeWithLeader, state.arrived)
    }
    expireMessages(state)
    state.requests.expire(state.timeWithLeader)
    state.ended.expire(state.timeWithLeader)
    this.#part?.begin(state.now, state.expiryTime, state.level)
    const view = viewOf(data)
    const replies: Reply[] = []
    let at = header.size
    for (let i = 0; i < header.commandCount; i++) {
      const end = commandEnd(view, at)
      if (end === undefined) {
        replies.push(refused('BAD_REQUEST', 'the entry ends inside a command'))
        break
      }
      replies.push(this.applyCommand(view, at, end, position))
      at = end
    }
    removeDangling(state)
    return replies
  }

  /** Applies the command in `[start, end)` of an entry, or delegates it to the part that owns it. */
  protected applyCommand(entry: DataView, start: number, end: number, position: LogPosition): Reply {
    const { state } = this
    const kind = entry.getUint8(start)
    const body = start + COMMAND_HEADER_BYTES
    if (kind === COMMAND_KINDS.send) return send(state, entry, body, end, position)
    if (kind === COMMAND_KINDS.sendToQueue) return send(state, entry, body, end, position, true)
    if (!isKnownKind(kind)) {
      assert(this.#part !== null, 'a state machine is registered for this command kind')
      return { type: 'part', reply: this.#part.apply(kind, entry, body, end, position, state.now) }
    }
    const bytes = new Uint8Array(entry.buffer, entry.byteOffset + body, end - body)
    return applyBytes(state, kind, entry.getUint8(start + 1), bytes, position + body)
  }
}

function applyBytes(
  state: MachineState,
  kind: number,
  version: number,
  body: Uint8Array,
  position: number,
): Reply {
  let command: Command
  try {
    command = decodeCommand(kind, version, body, state.level)
  } catch (error) {
    if (error instanceof BytesError) return refused('BAD_REQUEST', error.message)
    throw error
  }
  if (isMqttCommand(command)) return applyMqtt(state, command, position - body.byteOffset)
  if (isAmqpCommand(command)) return applyAmqp(state, command, position - body.byteOffset)
  const reply = interceptForBulk(state, command) ?? applyCommand(state, command, position)
  noteGroupUse(state, command, reply)
  followCatalog(state, command)
  return reply
}

/** A claim that was planned before classic consumers began to pull its topic claims nothing. */
function isPulled({ groups, topics }: MachineState, command: Claim | ClaimInOrder): boolean {
  const group = groups.byId.get(command.groupId)
  if (group?.classic?.isClassic !== true) return false
  if (command.type === 'claimInOrder') return group.isPulled(command.topicId)
  const { parts } = command
  return (
    parts.length === 0 || parts.some(({ queue }) => group.isPulled(topics.queues.get(queue)?.topicId ?? 0))
  )
}

/** `position` is the log position of the command's body. */
function applyCommand(state: MachineState, command: Command, position: number): Reply {
  switch (command.type) {
    case 'createTopic':
      return createTopic(state, command)
    case 'deleteTopic':
      return deleteTopic(state, command)
    case 'createGroup':
      return createGroup(state, command)
    case 'deleteGroup':
      return deleteGroup(state, command)
    case 'updateTopic':
      return updateTopic(state, command)
    case 'contact':
      return contact(state, command)
    case 'claim':
      return isPulled(state, command) ? NOTHING_CLAIMED : claim(state, command)
    case 'claimInOrder':
      return isPulled(state, command) ? NOTHING_CLAIMED : claimInOrder(state, command)
    case 'ack':
      return ack(state, command)
    case 'changeInvisible':
      return changeInvisible(state, command)
    case 'release':
      return release(state, command)
    case 'releaseClient':
      return releaseClient(state, command)
    case 'renew':
      return renew(state, command)
    case 'deadLetter':
      return deadLetter(state, command)
    case 'activate':
      state.raiseLevel(command.level)
      state.mayDangle = true
      return { type: 'done' }
    case 'advance':
    case 'noteRepeats':
      return { type: 'done' }
    case 'floor':
      return floor(state, command)
    case 'passFloor':
      return passFloor(state, command)
    case 'compact':
      return compact(state, command)
    case 'purge':
      return purge(state, command)
    case 'purgeTimers':
      return purgeTimers(state, command)
    case 'trim':
      return trim(state, command)
    case 'moveUp':
      return moveUp(state, command, position)
    case 'mergeMoved':
      return mergeMoved(state, command, position)
    case 'reclaimGroups':
      return reclaimGroups(state, command)
    case 'setLeases':
      state.leases.set(command, state.timeWithLeader)
      return { type: 'done' }
    case 'changeSettings':
      return changeSettings(state, command)
    case 'setNameValue':
      return setNameValue(state, command)
    case 'stageMessages':
      // The messages follow their u32 length.
      return { type: 'staged', position: (position + 4) as LogPosition }
    case 'appendStaged':
      return appendStaged(state, command, position)
    case 'setGrace':
      state.grace.set(state.rows, command)
      return { type: 'done' }
    case 'dropPages':
      return dropPages(state, command)
    case 'fire':
      return fire(state, command)
    case 'recall':
      return recall(state, command)
    case 'moveTimers':
      return moveTimers(state, command, position)
    case 'updateOffset':
      return updateOffset(state, command)
    case 'forwardDead':
      return forwardDead(state, command)
    case 'resetOffsets':
      return resetOffsets(state, command)
    case 'redrive':
      return redrive(state, command)
    case 'redriveSelected':
      return redriveSelected(state, command)
    case 'updateGroup':
      return updateGroup(state, command)
    case 'leaveTopic':
      return leaveTopic(state, command)
    case 'claimRepeat':
      return claimRepeat(state, command)
    case 'expire':
      return expire(state, command)
    case 'endTransaction':
      return endTransaction(state, command, position)
    case 'checkTransactions':
      return checkTransactions(state, command)
    case 'moveTransactions':
      return moveTransactions(state, command, position)
    case 'openLite':
      return openLite(state, command)
    case 'syncLite':
      return syncLite(state, command)
    case 'dropLite':
      return dropLite(state, command)
    case 'startForward':
      return startForward(state, command)
    case 'forward':
      return forward(state, command, position)
    case 'stopForward':
      return stopForward(state, command)
    case 'createUser':
    case 'updateUser':
    case 'deleteUser':
    case 'setPolicy':
    case 'deletePolicy':
      return applyAccess(state, command)
    case 'setBrokerGroup':
    case 'updateBrokerGroup':
    case 'forgetBrokerGroup':
    case 'setPlacement':
      return applyCluster(state, command)
    case 'bulkStep':
      return bulkStep(state, command, (stored) => applyCommand(state, stored, position))
    case 'joinGroup':
    case 'leaveGroup':
    case 'setLocks':
    case 'setProtocol':
    case 'setConsumeMode':
    case 'setPopped':
    case 'commitOffset':
    case 'requeue':
      return applyClassic(state, command, position)
    case 'setQueueMapping':
      return setQueueMapping(state, command)
    case 'deferChecks':
      return deferChecks(state, command)
    case 'send':
    case 'sendToQueue':
    case 'mqttBatch':
    case 'mqttMaintain':
    case 'amqpBatch':
    case 'amqpMaintain':
      return refused('BAD_REQUEST', 'a send is applied where it stands')
    default:
      return unreachable(command)
  }
}
