/**
 * A simulated group in the core ring: an event queue, members, network, disks, clients and faults. All randomness
 * derives from the seed, so runs are reproducible.
 */
import { assert, broken } from '../../../src/base/assert.ts'
import { nodeId, type NodeId, type Term } from '../../../src/base/brand.ts'
import { Heap } from '../shared/heap.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { LinkVerdicts } from '../../../src/raft/types.ts'
import type { StateMachine } from '../../../src/base/state-machine.ts'
import {
  describeInput,
  describeMessage,
  describeReady,
  isJoint,
  type Input,
  type Ready,
} from '../../../src/raft/index.ts'
import { AppliedChecker } from '../shared/applied.ts'
import { ClientPace } from '../workloads/client-pace.ts'
import { InvariantChecker } from '../shared/invariant-checker.ts'
import { Marks } from '../shared/marks.ts'
import { Member, type MemberState } from './member.ts'
import { Network } from './network.ts'
import type { Packet } from './node.ts'
import { ReadChecker } from './reads.ts'
import type { Settings } from './settings.ts'
import { Tally } from '../shared/tally.ts'
import type { Trace } from '../shared/trace.ts'
import type { ContactedMember, Workload } from '../workloads/workload.ts'
import { checkSingleHistory } from '../shared/single-history.ts'

/** Milliseconds per time unit. */
export const UNIT_MS = 10
/** Entries applied per turn under the `slowApply` fault: in short runs, and at a steady rate. */
const SLOW_APPLY_MAX = [2, 20] as const
/** Machines are compared at this interval of entries, and in short runs also after each step. */
const COMPARE_EVERY = 32
const CLOCK_START_MS = 1_700_000_000_000

/** The group and its environment. Times are in units of `UNIT_MS`. */
export class World<Reply, Machine extends StateMachine<Reply>> {
  readonly settings: Settings
  readonly members = new Map<NodeId, Member<Reply, Machine>>()
  readonly network: Network
  readonly checker: InvariantChecker
  readonly trace: Trace
  readonly linkVerdicts = new Map<NodeId, LinkVerdicts>()
  readonly marks = new Marks()
  readonly #workload: Workload<Reply, Machine>
  readonly #checker: AppliedChecker<Reply, Machine>
  readonly #events = new Heap<() => void>()
  readonly #prng: Prng
  readonly #stuckUntil = new Map<NodeId, number>()
  readonly #writing = new Set<NodeId>()
  readonly #reads = new ReadChecker()
  readonly #pace: ClientPace
  readonly tally = new Tally(() => this.now * UNIT_MS)
  /** The number of client calls that got a reply. */
  answered = 0
  now = 0
  isFaulty = true

  constructor(settings: Settings, workload: Workload<Reply, Machine>, trace: Trace) {
    this.settings = settings
    this.trace = trace
    this.#workload = workload
    this.#checker = new AppliedChecker(workload)
    this.#prng = new Prng(settings.seed)
    this.#pace = new ClientPace(settings, 1, 1)
    this.network = new Network(this.#prng.split(), settings, this.tally)
    const { nodeCount, spareCount } = settings
    const all = Array.from({ length: nodeCount + spareCount }, (_, at) => nodeId(at + 1))
    const founders = all.slice(0, nodeCount)
    for (const id of all) {
      // A joining member starts without a configuration and learns it from the leader.
      const options = { ...settings, id, voters: id <= nodeCount ? founders : [] }
      const member: Member<Reply, Machine> = new Member(options, workload, (index, data, replies) => {
        this.#checker.applied(index, data, replies)
        if (index % COMPARE_EVERY === 0) this.#checker.compare(member.machine)
      })
      this.members.set(id, member)
    }
    this.checker = new InvariantChecker(new Map([...this.members].map(([id, member]) => [id, member.node])))
    for (const member of this.members.values()) this.start(member)
    for (let client = 0; client < settings.clientCount; client++)
      this.#pause(client, this.#prng.split(), true)
  }

  /** Runs all events up to a time. */
  runTo(end: number): void {
    for (;;) {
      const key = this.#events.peekKey()
      if (key === undefined || key > end) break
      this.now = key
      this.#events.pop()?.()
    }
    this.now = end
  }

  at(time: number, run: () => void): void {
    this.#events.push(Math.max(time, this.now), run)
  }

  start(member: Member<Reply, Machine>): void {
    member.start(this.#prng.uint32())
    this.#note(member, [1], () => 'starts')
    this.checker.started(member.node)
    const skew = this.settings.faults.has('skew') ? this.#prng.below(4, -3) : 0
    if (skew !== 0) this.tally.add('fault: clock that runs fast or slow')
    this.#tick(member, member.node.raft, this.settings.tickUnits + skew)
    this.#turnSoon(member)
  }

  crash(member: Member<Reply, Machine>): void {
    this.#note(member, [2], () => 'crashes')
    this.#stuckUntil.delete(member.id)
    this.#writing.delete(member.id)
    member.crash(this.#prng)
    if (this.settings.faults.has('damagedTail')) this.#damageTail(member)
    if (this.settings.faults.has('gone')) {
      for (const other of this.members.values()) if (other !== member) this.reportGone(other, member.id)
    }
    this.checker.checkMajority()
  }

  /** Sometimes damages the tail of a log, but never the last copy of an entry or an entry in the durable tables. */
  #damageTail({ id, node, tables }: Member<Reply, Machine>): void {
    if (this.#prng.chance(0.5)) return
    const wanted = this.#prng.below(5)
    const others = [...this.members.values()].filter((member) => member.id !== id)
    const { entries } = node.disk
    let count = 0
    while (count < wanted && node.disk.lastIndex() - count > tables.flushedIndex) {
      const entry = entries[entries.length - count - 1]
      if (entry === undefined) break
      if (!others.some(({ node: { disk } }) => disk.holds(entry.index, entry.term))) break
      count++
    }
    node.disk.damageTail(count)
    this.tally.add('fault: damaged tail')
  }

  /** Stalls a member's disk until the given time. */
  stick(member: Member<Reply, Machine>, until: number): void {
    this.#note(member, [3, until], () => `has a disk that stands still until ${until}`)
    this.#stuckUntil.set(member.id, until)
  }

  /** Reports to a member, after a short delay and possibly falsely, that a peer's process has ended. */
  reportGone(member: Member<Reply, Machine>, peer: NodeId): void {
    if (!member.node.isUp) return
    const incarnation = member.node.raft
    this.at(this.now + this.#prng.below(40, 1), () => {
      if (!member.node.isUp || member.node.raft !== incarnation) return
      member.put({ type: 'gone', peer })
      this.#turnSoon(member)
    })
  }

  /** Ends the fault phase permanently. */
  endFaults(): void {
    this.isFaulty = false
    this.network.isFaulty = false
    this.network.heal()
    this.linkVerdicts.clear()
    this.#stuckUntil.clear()
  }

  /** Compares each running machine's digest with those recorded at the same index. */
  compareAll(): void {
    for (const member of this.members.values()) if (member.node.isUp) this.#checker.compare(member.machine)
  }

  /** Queues an input for a member and schedules its turn. */
  give(member: Member<Reply, Machine>, input: Input): void {
    member.put(input)
    this.#turnSoon(member)
  }

  /** Compacts part of a member's log. */
  forget(member: Member<Reply, Machine>, prng: Prng): void {
    member.forget(prng)
    this.#turnSoon(member)
  }

  #tick(member: Member<Reply, Machine>, incarnation: unknown, every: number): void {
    this.at(this.now + every, () => {
      if (!member.node.isUp || member.node.raft !== incarnation) return
      this.#tick(member, incarnation, every)
      const links = this.linkVerdicts.get(member.id)
      member.put({ type: 'tick', links, isBehind: member.unapplied > this.settings.behindEntries })
      this.#turnSoon(member)
    })
  }

  #turnSoon(member: Member<Reply, Machine>): void {
    if (member.turnDue) return
    member.turnDue = true
    const { gatherUnits, steady } = this.settings
    const incarnation = member.node.raft
    const least = steady === null ? 0 : 1 // Batch the simultaneous requests of steady-rate clients into one step.
    const gather = gatherUnits <= least ? least : this.#prng.below(gatherUnits, least)
    this.at(this.now + gather, () => {
      if (member.node.isUp && member.node.raft === incarnation) this.#turn(member)
    })
  }

  #turn(member: Member<Reply, Machine>): void {
    const { stepped, inputs } = member.turn()
    const { ready, packets } = stepped
    this.#note(member, [4, inputs.length, ready.commitIndex, ready.applyTo, packets.length], () =>
      [...inputs.map(describeInput), ...describeReady({ ...ready, send: [] })].join(' | '),
    )
    this.checker.stepped(member.node, ready, packets)
    this.#mark(ready, inputs)
    this.#reads.ended(ready)
    for (const packet of packets) {
      if (packet.message.type === 'installSnapshot')
        this.#sendState(packet.from, packet.to, packet.message.term)
      else this.#send(packet)
    }
    if (ready.write !== null && this.#crashesAtWrite()) {
      this.crash(member)
      this.at(this.now + this.#prng.below(400, 20), () => this.restart(member))
      return
    }
    if (ready.write !== null) this.#writeSoon(member)
    const isSlow = this.isFaulty && this.settings.faults.has('slowApply')
    const slowMax = SLOW_APPLY_MAX[this.settings.steady === null ? 0 : 1]
    const isBehind = member.apply(isSlow ? slowMax : 1000)
    if (isSlow && isBehind) this.tally.add('fault: slow machine')
    if (this.settings.steady === null) this.#checker.compare(member.machine)
    if (isBehind) this.#turnSoon(member)
  }

  /** Records coverage marks. */
  #mark(ready: Ready, inputs: readonly Input[]): void {
    const { write, changes, transfers, configuration, roleChange } = ready
    if (write !== null && write.truncateFrom !== null) this.marks.hit('conflict repaired')
    if (configuration !== null && isJoint(configuration.configuration)) this.marks.hit('change begun')
    const isCut = write !== null && write.truncateFrom !== null && configuration !== null
    if (isCut && configuration.index < (write.truncateFrom ?? 0)) this.marks.hit('configuration cut')
    for (const { type } of changes) {
      if (type === 'changed') this.marks.hit(this.network.isWhole ? 'change done' : 'change under fault')
      if (type === 'abandoned') this.marks.hit('change abandoned')
      if (type === 'unknown') this.marks.hit('change handed on')
    }
    if (inputs.some(({ type }) => type === 'forget')) this.marks.hit('log forgotten')
    const isOffered = inputs.some(
      (input) => input.type === 'message' && input.message.type === 'installSnapshot',
    )
    if (isOffered)
      this.marks.hit(write !== null && write.restore !== null ? 'state taken' : 'state passed over')
    if (ready.reads.length > 0) this.marks.hit('read')
    if (ready.readsRefused.length > 0) this.marks.hit('read refused')
    // These disks lose confirmed writes only detectably, which puts the node in doubt.
    checkSingleHistory(ready.roleChange)
    assert(ready.losses.length === 0, 'no peer is thought to have lost what it has', { losses: ready.losses })
    for (const { type } of transfers) if (type === 'givenUp') this.marks.hit('transfer given up')
    if (roleChange?.reason === 'the leader hands over to this node') this.marks.hit('transfer done')
    if (roleChange?.reason === 'this node was removed') this.marks.hit('leader removed')
  }

  restart(member: Member<Reply, Machine>): void {
    if (!member.node.isUp) this.start(member)
  }

  #crashesAtWrite(): boolean {
    if (!this.isFaulty || !this.settings.faults.has('crashAtWrite') || !this.#prng.chance(0.01)) return false
    this.tally.add('fault: crash at write')
    return true
  }

  #send(packet: Packet): void {
    const { from, to, message } = packet
    const arrivals = this.network.arrivals(packet, this.now)
    this.#note(this.#member(from), [5, to, message.term, arrivals.length], () => {
      const fate = arrivals.length === 0 ? ' (lost)' : arrivals.length === 2 ? ' (twice)' : ''
      return `to ${to}${fate}: ${describeMessage(message)}`
    })
    if (arrivals.length === 0) this.#lost(packet)
    for (const arrival of arrivals) {
      this.at(arrival, () => {
        const member = this.#member(to)
        if (!member.node.isUp || this.network.isCut(from, to)) return
        member.put({ type: 'message', from, message })
        this.#turnSoon(member)
      })
    }
  }

  /** Sends a snapshot out of band. It takes time, and arrives completely or not at all. */
  #sendState(from: NodeId, to: NodeId, term: Term): void {
    const [sender, receiver] = [this.#member(from), this.#member(to)]
    const state = sender.state()
    const incarnation = sender.node.raft
    this.marks.hit('state sent')
    this.at(this.now + this.#prng.below(120, 5), () => {
      const isLost = this.network.isCut(from, to) || (this.isFaulty && this.#prng.chance(0.2))
      const ok = !isLost && receiver.node.isUp
      if (ok) this.#offer(receiver, from, term, state)
      this.at(this.now + this.#prng.below(20, 1), () => {
        if (!sender.node.isUp || sender.node.raft !== incarnation) return
        this.give(sender, { type: 'snapshotReported', peer: to, index: state.mark.index, ok })
      })
    })
  }

  /** Under the `duplicates` fault, the snapshot may arrive again after the log has advanced past it. */
  #offer(receiver: Member<Reply, Machine>, from: NodeId, term: Term, state: MemberState): void {
    receiver.offer(from, term, state)
    this.#turnSoon(receiver)
    if (!this.settings.faults.has('duplicates') || !this.#prng.chance(0.3)) return
    const incarnation = receiver.node.raft
    this.at(this.now + this.#prng.below(200, 1), () => {
      if (receiver.node.isUp && receiver.node.raft === incarnation) this.#offer(receiver, from, term, state)
    })
  }

  /** Sometimes notifies the sender that its connection broke. */
  #lost({ from, to }: Packet): void {
    if (!this.settings.faults.has('unreachable') || !this.#prng.chance(0.3)) return
    const member = this.#member(from)
    const incarnation = member.node.raft
    this.at(this.now + this.#prng.below(50, 1), () => {
      if (!member.node.isUp || member.node.raft !== incarnation) return
      this.tally.add('fault: report of an unreachable peer')
      member.put({ type: 'unreachable', peer: to })
      this.#turnSoon(member)
    })
  }

  #writeSoon(member: Member<Reply, Machine>): void {
    if (this.#writing.has(member.id)) return
    this.#writing.add(member.id)
    const slow = this.isFaulty && this.settings.faults.has('slowDisk') && this.#prng.chance(0.3)
    if (slow) this.tally.add('fault: slow disk')
    const stuck = this.#stuckUntil.get(member.id) ?? 0
    const done = Math.max(this.now, stuck) + this.#prng.below(slow ? 120 : 4, 1)
    const incarnation = member.node.raft
    this.at(done, () => {
      if (!member.node.isUp || member.node.raft !== incarnation) return
      this.#writing.delete(member.id)
      // One sync completes some or all of the pending writes.
      const count = this.#prng.below(member.node.disk.pendingCount + 1, 1)
      let write = 0
      for (let at = 0; at < count; at++) write = member.node.disk.completeNext()
      member.put({ type: 'persisted', write })
      this.#turnSoon(member)
      if (member.node.disk.pendingCount > 0) this.#writeSoon(member)
    })
  }

  /** Schedules a client's next action. */
  #pause(client: number, prng: Prng, served: boolean): void {
    this.at(this.#pace.next(client, this.now, served, prng), () => this.#act(client, prng))
  }

  #act(client: number, prng: Prng): void {
    const up = [...this.members.values()].filter((member) => member.node.isUp)
    const leading = up.filter((member) => member.leads)
    const member = leading.length > 0 && prng.chance(0.95) ? prng.pick(leading) : up[prng.below(up.length)]
    const readChance = this.settings.steady === null ? 0.3 : 0.05
    for (const one of up) if (prng.chance(readChance) && one.node.head().role === 'leader') this.#read(one)
    const action = member === undefined ? null : this.#workload.act(client, this.#ask(member), prng)
    if (member === undefined || action === null) {
      this.#pause(client, prng, false)
      return
    }
    this.#note(member, [6, client, action.data.byteLength], () => `gets a proposal of client ${client}`)
    member.propose({
      data: action.data,
      done: (outcome) => {
        this.#note(member, [7, client, outcome.type.length], () => `tells client ${client}: ${outcome.type}`)
        if (outcome.type === 'applied') this.answered++
        action.done(outcome)
        this.#pause(client, prng, outcome.type === 'applied')
      },
    })
    this.#turnSoon(member)
  }

  /** Reads at a member that considers itself the leader. Two members may do so, but only one may answer. */
  #read(member: Member<Reply, Machine>): void {
    this.give(member, { type: 'readIndex', ids: [this.#reads.begin(this.checker.committedCount)] })
  }

  /**
   * A client's view of a member. `wall` is its estimate of the majority's time (`broker/clock/agreed-time.ts`).
   * Under the `skew` fault, it differs between members by 150 ms per member id.
   */
  #ask(member: Member<Reply, Machine>): ContactedMember<Machine> {
    const skew = this.settings.faults.has('skew') ? member.id * 150 : 0
    const mono = this.now * UNIT_MS
    const { term } = member.node.head()
    return { member: member.id, term, machine: member.machine, mono, wall: CLOCK_START_MS + skew + mono }
  }

  #member(id: NodeId): Member<Reply, Machine> {
    return this.members.get(id) ?? broken('packets go between members', { id })
  }

  #note(member: Member<Reply, Machine>, numbers: readonly number[], line: () => string): void {
    this.trace.note([this.now, member.id, ...numbers], () => `${this.now} node ${member.id} ${line()}`)
  }
}
