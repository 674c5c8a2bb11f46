/**
 * Instruments the members to count committed commands, and to detect digest mismatches, failing background jobs,
 * busy loops and long turns.
 */
import { assert, InvariantError } from '../../../../src/base/assert.ts'
import { viewOf } from '../../../../src/base/bytes.ts'
import { BrokerError, messageOf } from '../../../../src/base/errors.ts'
import type { JobHealth } from '../../../../src/base/health/job-health.ts'
import type { Broker } from '../../../../src/broker/broker.ts'
import { decodeCommand } from '../../../../src/broker/machine/codec/command-decode.ts'
import { COMMAND_HEADER_BYTES, COMMAND_KINDS } from '../../../../src/broker/machine/codec/command-encode.ts'
import { commandEnd, timesOf } from '../../../../src/broker/machine/codec/entry-codec.ts'
import type { Reply } from '../../../../src/broker/machine/commands.ts'
import type { BrokerMachine } from '../../../../src/broker/machine/index.ts'
import { LEDGER_KINDS } from '../../../../src/broker/machine/ledger/command-codec.ts'
import { isLedgerReply } from '../../../../src/broker/machine/ledger/commands.ts'
import type { MemberClock } from '../../node/member-clock.ts'
import type { Cluster } from '../member/cluster.ts'
import type { ServiceMember } from '../member/member.ts'
import { DISK_RESERVE_BYTES, turnUnitsOf } from '../settings.ts'

/** The name of every kind of command that a log can hold. */
export const KIND_NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries({ ...COMMAND_KINDS, ...LEDGER_KINDS }).map(([name, kind]) => [kind, name]),
)

/** The limit on clock and queue accesses in one simulated second, by all members together. */
const STEPS_PER_SECOND_MAX = 500_000
/** Each of the two phases of a turn can exceed its budget by one step of a scan. */
const STEP_UNITS_MAX = 256
/** A job failure is attributed to a fault or an election within this time of it. */
const FAULT_WINDOW_MS = 3000
/** A job is failing persistently after `count` consecutive failures that span `ms`. */
const FAILING = { count: 3, ms: 10_000 }

export class Watchdog {
  /** The ends of the segments that were compacted. */
  readonly compactedEnds = new Set<number>()
  /** Called when a member has applied a new floor, before it deletes segments. */
  readonly floorListeners: (() => void)[] = []
  readonly #cluster: Cluster
  /** The digest of each cluster id and index at which some member wrote its tables. */
  readonly #digests = new Map<string, string>()
  /** The highest index that any member had applied when a machine was loaded. */
  readonly #replayEnds = new WeakMap<BrokerMachine, number>()
  /** The times of each job's failures since its last success, recorded independently of `JobHealth`. */
  readonly #failures = new WeakMap<JobHealth, number[]>()
  #appliedIndex = 0
  #second = 0
  #steps = 0

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** The highest index that any member has applied. */
  get appliedIndex(): number {
    return this.#appliedIndex
  }

  /** Watches one process of a member, before it starts. */
  watch(
    member: ServiceMember,
    { machine, scheduler }: Broker,
    clock: MemberClock,
    jobs: readonly JobHealth[],
  ): void {
    const { clusterId } = member
    this.#replayEnds.set(machine, this.#appliedIndex)
    after(machine, 'apply', (replies, { index }, data) => this.#applied(index, data, replies))
    after(machine, 'apply', () => this.compactedEnds.add(machine.compactedTo))
    let { floor } = machine
    after(machine, 'apply', () => {
      if (machine.floor !== floor) for (const listener of this.floorListeners) listener()
      floor = machine.floor
    })
    after(machine, 'drain', () => this.checkDigest(machine, clusterId))
    // Simulated time does not advance during a promise loop, so only a hook inside the loop can stop it.
    after(machine, 'queue', () => this.#step())
    after(machine, 'pointerInMemory', () => this.#step())
    after(clock, 'mono', () => this.#step())
    after(clock, 'timer', () => this.#step())
    after(scheduler, 'charge', () => this.#checkTurn(scheduler.turnUnitsMax))
    after(scheduler, 'later', () => this.#cluster.tally.add('reached: scan waits for a later turn'))
    for (const job of jobs) {
      after(job, 'failed', (_, error) => this.#cluster.spawn(this.#jobFailed(member, job, error)))
      after(job, 'clear', () => this.#failures.delete(job))
    }
  }

  /** Whether a job has failed repeatedly, for a reason other than lost leadership. */
  keepsFailing(job: JobHealth): boolean {
    const times = this.#failures.get(job) ?? []
    return times.length >= FAILING.count && (times.at(-1) ?? 0) - (times[0] ?? 0) >= FAILING.ms
  }

  /** Whether a machine may still be behind the state that its member had before it restarted. */
  isReplaying(machine: BrokerMachine): boolean {
    return machine.appliedIndex < (this.#replayEnds.get(machine) ?? 0)
  }

  /** Checks that a machine's digest equals that of every other machine at the same index. */
  checkDigest(machine: BrokerMachine, clusterId = ''): void {
    const { index, digest } = machine.digests().applied
    const known = this.#digests.get(`${clusterId}/${index}`) ?? digest
    assert(digest === known, 'machines have equal digests at equal indexes', { index, digest, known })
    this.#digests.set(`${clusterId}/${index}`, digest)
  }

  /** Counts the commands of an entry that were not refused, when the first member applies it. */
  #applied(index: number, data: Uint8Array, replies: readonly Reply[]): void {
    if (index <= this.#appliedIndex) return
    this.#appliedIndex = index
    const view = viewOf(data)
    let at = timesOf(data)?.size
    for (const reply of replies) {
      assert(at !== undefined, 'each reply belongs to a command', { index })
      const { type } = reply.type === 'part' && isLedgerReply(reply.reply) ? reply.reply : reply
      if (type !== 'refused') this.#cluster.tally.add(`committed: ${KIND_NAMES.get(view.getUint8(at))}`)
      const end = commandEnd(view, at)
      for (const part of partsOf(data.subarray(at, end))) this.#cluster.tally.add(`committed: ${part}`)
      at = end
    }
  }

  #checkTurn(units: number): void {
    const unitsMax = turnUnitsOf(this.#cluster.settings) + 2 * STEP_UNITS_MAX
    if (units <= unitsMax) return
    this.#cluster.scheduler.fail(
      new InvariantError('no turn exceeds its budget of work', { units, unitsMax }),
    )
  }

  #step(): void {
    const { scheduler, nowMs } = this.#cluster
    const second = Math.floor(nowMs / 1000)
    this.#steps = second === this.#second ? this.#steps + 1 : 0
    this.#second = second
    if (this.#steps !== STEPS_PER_SECOND_MAX) return
    this.#steps = 0
    const error = new InvariantError('there is no busy loop', { steps: STEPS_PER_SECOND_MAX })
    scheduler.fail(error)
    throw error
  }

  /** Every error counts, including those that `JobHealth` treats as interruptions and does not report. */
  async #jobFailed({ id, directory }: ServiceMember, job: JobHealth, error: unknown): Promise<void> {
    const cluster = this.#cluster
    if (!(error instanceof BrokerError && error.code === 'NOT_LEADER'))
      this.#failures.set(job, [...(this.#failures.get(job) ?? []), cluster.nowMs])
    const sinceMs = cluster.nowMs - FAULT_WINDOW_MS
    if (directory.isCorrupt) return
    // The log may exceed its size limit by the copies of a compaction, which can fill a small disk outside a declared fault.
    const isFilledByCopies =
      this.compactedEnds.size > 1 &&
      directory.disk.capacityBytes - directory.disk.usedBytes < DISK_RESERVE_BYTES
    await cluster.sleep(FAULT_WINDOW_MS)
    if (isFilledByCopies && error instanceof BrokerError && error.code === 'DISK_FULL') return
    assert(!cluster.isFaultFreeSince(sinceMs), 'no job fails without a fault', {
      id,
      name: job.name,
      error: messageOf(error),
    })
  }
}

/** The protocol and the type of each operation or step in a command of MQTT or AMQP. */
function partsOf(encoded: Uint8Array): readonly string[] {
  const [kind = 0, version = 0] = encoded
  if (!/^(mqtt|amqp)/.test(KIND_NAMES.get(kind) ?? '')) return []
  const command = decodeCommand(kind, version, encoded.subarray(COMMAND_HEADER_BYTES))
  if (!('operations' in command || 'steps' in command)) return []
  const protocol = command.type.startsWith('mqtt') ? 'MQTT' : 'AMQP'
  return ('operations' in command ? command.operations : command.steps).map(
    ({ type }) => `${protocol} ${type}`,
  )
}

/** Calls `listener` with the result and the arguments after each call of a method. */
function after<Name extends string, Target extends Record<Name, (...args: never[]) => unknown>>(
  target: Target,
  name: Name,
  listener: (result: ReturnType<Target[Name]>, ...args: Parameters<Target[Name]>) => void,
): void {
  const method = target[name]
  const watched = (...args: Parameters<Target[Name]>): unknown => {
    const result = Reflect.apply(method, target, args) as ReturnType<Target[Name]>
    listener(result, ...args)
    return result
  }
  Object.assign(target, { [name]: watched })
}
