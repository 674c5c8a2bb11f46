/**
 * A group in the node ring: the production code of `src/dledger` on simulated disks, tables, links and clocks.
 * All randomness derives from the seed, so runs are reproducible.
 */
import { InvariantError } from '../../../src/base/assert.ts'
import { nodeId, type NodeId } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import type { Logger } from '../../../src/base/ports.ts'
import { Prng } from '../../../src/base/prng.ts'
import { describeInput, describeReady, type Input, type Ready } from '../../../src/raft/index.ts'
import type { AppendMachine, AppendReply } from '../workloads/append-machine.ts'
import { AppliedChecker } from '../shared/applied.ts'
import { ClientPace } from '../workloads/client-pace.ts'
import type { AppendWorkload } from '../workloads/append-workload.ts'
import { DiskFaults } from './disk-faults.ts'
import { InvariantChecker } from '../shared/invariant-checker.ts'
import { Links } from './links.ts'
import { MemberClock } from './member-clock.ts'
import { countingLogger } from './node-logger.ts'
import { NodeMember } from './node-member.ts'
import { PeerCalls } from './peer-calls.ts'
import { NodeReads } from './node-reads.ts'
import type { NodeSettings } from './node-settings.ts'
import { Scheduler } from '../shared/scheduler.ts'
import { Tally } from '../shared/tally.ts'
import type { Trace } from '../shared/trace.ts'
import type { Action, Outcome } from '../workloads/workload.ts'

const UNIT_US = 10_000
/** The client timeout, after which a client retries, possibly at another member. */
const DEADLINE_US = 8_000_000
/** The maximum delay before a member restarts after a disk fault. */
const RESTART_US = 2_000_000
/** The probability that a client action also starts a read. */
const READ_CHANCE = 0.05

/** The group and its environment. `now` and `at` use units of 10 ms, like the fault schedule. */
export class NodeWorld {
  readonly settings: NodeSettings
  readonly members = new Map<NodeId, NodeMember>()
  /** The initial members. The others may join later. */
  readonly founders: readonly NodeId[]
  readonly links: Links
  readonly checker: InvariantChecker
  readonly #peerCalls: PeerCalls<NodeMember>
  readonly tally = new Tally(() => this.#scheduler.now / 1000)
  readonly #trace: Trace
  readonly #workload: AppendWorkload
  readonly #checker: AppliedChecker<AppendReply, AppendMachine>
  readonly #scheduler = new Scheduler()
  readonly #prng: Prng
  readonly #pace: ClientPace
  readonly #positions: number[] = []
  #proposals = 0
  readonly #calls = new Map<NodeId, Set<(outcome: Outcome<AppendReply>) => void>>()
  readonly #reads = new NodeReads(this.tally, (error) => this.fail(error))
  #isServing = true
  isFaulty = true
  /** The number of client calls that got a reply. */
  answered = 0

  constructor(settings: NodeSettings, workload: AppendWorkload, trace: Trace) {
    this.settings = settings
    this.#workload = workload
    this.#trace = trace
    this.#checker = new AppliedChecker(workload)
    this.#prng = new Prng(settings.seed)
    this.#pace = new ClientPace(settings, UNIT_US, settings.roundMs * 1000)
    const count = settings.nodeCount + settings.spareCount
    const ids = Array.from({ length: count }, (_, at) => nodeId(at + 1))
    this.founders = ids.slice(0, settings.nodeCount)
    const users = {
      isUp: (id: NodeId) => this.#member(id).isUp,
      deliver: (from: NodeId, to: NodeId, body: Uint8Array) => this.#deliver(from, to, body),
      broke: (from: NodeId, to: NodeId) => {
        const member = this.#member(from)
        if (member.isUp) member.server.unreachable(to)
      },
    }
    this.links = new Links(settings, ids, this.#scheduler, users, this.tally, this.#prng.split())
    const { links, members } = this
    this.#peerCalls = new PeerCalls({
      settings,
      scheduler: this.#scheduler,
      links,
      members,
      prng: this.#prng,
    })
    for (const id of ids) this.members.set(id, this.#newMember(id, ids))
    this.checker = new InvariantChecker(this.members)
    for (const member of this.members.values()) member.start()
    for (let client = 0; client < settings.clientCount; client++)
      this.#pause(client, this.#prng.split(), true)
  }

  get now(): number {
    return this.#scheduler.now / UNIT_US
  }

  /** Runs all events up to a time. */
  runTo(end: number): Promise<void> {
    return this.#scheduler.runTo(end * UNIT_US)
  }

  at(time: number, run: () => void): void {
    this.#scheduler.at(time * UNIT_US, run)
  }

  restart(member: NodeMember): void {
    if (!member.isAlive) member.start()
  }

  /** Cuts a member's power. */
  crash(member: NodeMember): void {
    if (!member.isAlive) return
    this.#note(member, [2], () => 'loses its power')
    member.crash()
    this.#ended(member, false)
    this.checker.checkMajority()
  }

  /** Kills the process, which its peers notice immediately. */
  kill(member: NodeMember): void {
    if (!member.isAlive) return
    this.#note(member, [3], () => 'is killed')
    member.kill()
    this.#ended(member, true)
  }

  /** Stops a member gracefully and restarts it. */
  async stop(member: NodeMember): Promise<void> {
    this.#note(member, [8], () => 'is told to stop')
    if (!(await member.stop())) return
    this.#note(member, [9], () => 'has stopped')
    this.#ended(member, true)
    this.at(this.now + 20, () => this.restart(member))
  }

  /** Reports to a member, after a short delay and possibly falsely, that a peer's process has ended. */
  reportGone(member: NodeMember, peer: NodeId): void {
    this.at(this.now + this.#prng.below(40, 1), () => {
      if (member.isUp) member.server.gone(peer)
    })
  }

  /** Ends the fault phase permanently. */
  endFaults(): void {
    this.isFaulty = false
    this.setFaulty(false)
    this.links.heal()
    for (const { disk, diskFaults } of this.members.values()) {
      disk.capacityBytes = Number.MAX_SAFE_INTEGER
      diskFaults.stuckUntil = 0
      diskFaults.failNext = null
    }
  }

  /** Enables or disables the randomly injected faults. */
  setFaulty(isFaulty: boolean): void {
    this.links.isFaulty = isFaulty
    for (const { diskFaults } of this.members.values()) diskFaults.isFaulty = isFaulty
  }

  /** Ends the run as failed. */
  fail(error: unknown): void {
    this.#scheduler.fail(error)
  }

  /** Stops clients from starting new calls. */
  drain(): void {
    this.#isServing = false
  }

  note(member: NodeMember, code: number, line: string): void {
    this.#note(member, [code], () => line)
  }

  #newMember(id: NodeId, ids: readonly NodeId[]): NodeMember {
    const diskFaults: DiskFaults = new DiskFaults(
      this.settings,
      this.#scheduler,
      this.tally,
      this.#prng.split(),
      () => this.#soon(() => this.#crashAndRestart(this.#member(id))),
    )
    const world = {
      settings: this.settings,
      members: ids,
      founders: this.founders,
      logger: this.#logger(id),
      positions: this.#positions,
      newClock: () => new MemberClock(this.#scheduler, this.#clockRate()),
      soon: (run: () => void) => this.#soon(run),
      send: this.links.send.bind(this.links),
      fetch: this.#peerCalls.fetch.bind(this.#peerCalls),
      stateCall: this.#peerCalls.state.bind(this.#peerCalls),
      renewed: (member: NodeMember) => this.#renewed(member),
      started: (member: NodeMember) => this.#started(member),
      stepped: (member: NodeMember, inputs: readonly Input[], ready: Ready) =>
        this.#stepped(member, inputs, ready),
      applied: this.#checker.applied.bind(this.#checker),
      compare: this.#checker.compare.bind(this.#checker),
      stopped: (member: NodeMember) => this.#stopped(member),
      reached: (event: string) => this.tally.add(`reached: ${event}`),
      fail: (error: unknown) => this.#scheduler.fail(error),
    }
    return new NodeMember(id, world, diskFaults, this.#prng.split())
  }

  #soon(run: () => void): void {
    this.#scheduler.at(this.#scheduler.now, run)
  }

  #clockRate(): number {
    if (!this.settings.faults.has('drift')) return 1
    this.tally.add('fault: clock that runs fast or slow')
    return this.#prng.below(131, 70) / 100
  }

  #started(member: NodeMember): void {
    const { lastIndex, term } = member.status()
    this.#note(member, [1, lastIndex, term], () => `starts with ${lastIndex} entries in term ${term}`)
    if (member.machine.appliedIndex > 0 && member.machine.appliedIndex < lastIndex) {
      this.tally.add('reached: tables behind the log at a start')
    }
    this.checker.started(member)
    this.links.started(member.id)
  }

  #stepped(member: NodeMember, inputs: readonly Input[], ready: Ready): void {
    const { commitIndex, applyTo, send, write, roleChange } = ready
    this.#note(member, [4, inputs.length, commitIndex, applyTo, send.length, write?.id ?? 0], () =>
      [...inputs.map(describeInput), ...describeReady(ready)].join(' | '),
    )
    // The process ends with a step that installs a snapshot, and the step's messages are never sent.
    if (write !== null && write.restore !== null) return
    if (write !== null && write.truncateFrom !== null) this.tally.add('reached: conflict repaired')
    if (roleChange?.role === 'leader') this.tally.add('reached: leader elected')
    for (let index = this.#positions.length + 1; index <= commitIndex; index++) {
      this.#positions.push(member.positionOf(index))
    }
    this.checker.stepped(member, ready, send)
  }

  /** Ends the process of a member whose disk failed, and schedules its restart. */
  #stopped(member: NodeMember): void {
    this.#note(member, [5], () => 'stops, since its disk failed')
    this.tally.add(
      member.isFull ? 'reached: member stopped by a full disk' : 'reached: member stopped by its disk',
    )
    member.kill()
    this.#ended(member, true)
    this.#restartLater(member)
  }

  #crashAndRestart(member: NodeMember): void {
    if (!member.isAlive) return
    this.crash(member)
    this.#restartLater(member)
  }

  #restartLater(member: NodeMember): void {
    this.#scheduler.at(this.#scheduler.now + this.#prng.below(RESTART_US), () => this.restart(member))
  }

  /** Handles the end of a process: its callers get `unknown`, and its peers are notified. */
  #ended(member: NodeMember, noticed: boolean): void {
    this.links.ended(member.id, noticed)
    const calls = this.#calls.get(member.id)
    this.#calls.delete(member.id)
    for (const end of calls ?? []) end({ type: 'unknown' })
    if (!noticed || !this.settings.faults.has('gone')) return
    for (const other of this.members.values()) if (other !== member) this.reportGone(other, member.id)
  }

  #deliver(from: NodeId, to: NodeId, body: Uint8Array): void {
    this.#note(
      this.#member(to),
      [10, from, body.byteLength],
      () => `gets ${body.byteLength} bytes of ${from}`,
    )
    this.#member(to).server.received(from, body)
  }

  /** Restarts a member that has received a snapshot transfer. */
  #renewed(member: NodeMember): void {
    this.#note(member, [12], () => 'has taken a state')
    this.tally.add('reached: state taken')
    this.#soon(() => {
      if (!member.isUp) return
      member.kill()
      this.#ended(member, true)
      this.restart(member)
    })
  }

  /** Schedules a client's next action. */
  #pause(client: number, prng: Prng, served: boolean): void {
    const time = this.#pace.next(client, this.#scheduler.now, served, prng)
    this.#scheduler.at(time, () => this.#act(client, prng))
  }

  #act(client: number, prng: Prng): void {
    if (!this.#isServing) return
    const up = [...this.members.values()].filter((member) => member.isUp)
    const leading = up.filter((member) => member.leads)
    // Sometimes a client contacts a member that is not the leader.
    const asked = prng.chance(leading.length > 0 ? 0.05 : 0.2) ? up : leading
    const member = asked[prng.below(asked.length)]
    if (member === undefined) {
      this.#pause(client, prng, false)
      return
    }
    if (prng.chance(READ_CHANCE)) this.#reads.begin(member, prng.pick(up))
    const mono = this.#scheduler.now / 1000
    const { machine } = member
    const view = { member: member.id, term: member.head().term, machine, mono, wall: mono }
    const action = this.#workload.act(client, view, prng)
    this.#note(member, [6, client], () => `is asked by client ${client}`)
    this.#ask(member, action, (outcome) => {
      this.#note(member, [7, client, outcome.type.length], () => `told client ${client}: ${outcome.type}`)
      if (outcome.type === 'applied') {
        this.answered++
        this.#reads.acknowledged(outcome.replies[0]?.place ?? 0)
      }
      action.done(outcome)
      this.#pause(client, prng, outcome.type === 'applied')
    })
  }

  /** Proposes an action. `done` is called once: on the reply, when the process ends, or on timeout. */
  #ask(
    member: NodeMember,
    { data }: Action<AppendReply>,
    done: (outcome: Outcome<AppendReply>) => void,
  ): void {
    const calls = this.#calls.get(member.id) ?? new Set()
    this.#calls.set(member.id, calls)
    const end = (outcome: Outcome<AppendReply>): void => {
      if (calls.delete(end)) done(outcome)
    }
    calls.add(end)
    this.#scheduler.at(this.#scheduler.now + DEADLINE_US, () => end({ type: 'unknown' }))
    const startsSegment = ++this.#proposals % this.settings.proposalsPerClose === 0
    if (startsSegment && member.leads) this.tally.add('reached: segment closed early')
    member.server.propose({ size: data.byteLength, chunks: [data], startsSegment }).then(
      ({ index, reply }) => end({ type: 'applied', index, replies: [reply] }),
      (error: unknown) => {
        const isNone = error instanceof BrokerError && error.outcome === 'none'
        end({ type: isNone ? 'none' : 'unknown' })
      },
    )
  }

  #logger(id: NodeId): Logger {
    return countingLogger(this.tally, (phrase, facts) => {
      const { isCorrupt, diskFaults } = this.#member(id)
      const isHealthy = !isCorrupt && !diskFaults.failed
      if (phrase === 'record damaged' && isHealthy)
        this.fail(new InvariantError('a sound disk is not damaged', facts))
      this.#note(this.#member(id), [11, phrase.length], () => `warns: ${phrase} ${JSON.stringify(facts)}`)
    })
  }

  #member(id: NodeId): NodeMember {
    const member = this.members.get(id)
    if (member === undefined) throw new Error(`there is no member ${id}`)
    return member
  }

  #note(member: NodeMember, numbers: readonly number[], line: () => string): void {
    this.#trace.note([this.#scheduler.now, member.id, ...numbers], () => {
      return `${(this.#scheduler.now / 1e6).toFixed(6)} s member ${member.id} ${line()}`
    })
  }
}
