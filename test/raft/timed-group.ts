/** Raft cores with the default timeouts on a virtual millisecond clock, each with a disk whose sync time the test sets. */
import { nodeId, type NodeId } from '../../src/base/brand.ts'
import { CONFIG_DEFAULTS } from '../../src/config/config.ts'
import { Prng } from '../../src/base/prng.ts'
import { SYNCS_PER_SAVE } from '../../src/dledger/log/files/meta-store.ts'
import {
  Raft,
  type Entry,
  type Input,
  type OutMessage,
  type RaftOptions,
  type Write,
} from '../../src/raft/index.ts'
import { raftOptions } from './solo.ts'

const { tickMs, heartbeatTicks, electionTicksMin, electionTicksMax } = CONFIG_DEFAULTS.raft

export interface TimedNode {
  readonly id: NodeId
  readonly raft: Pick<Raft, 'step' | 'head'>
  readonly entries: Entry[]
  /** Writes that wait for the disk, which syncs them together as the write lane does. */
  readonly waiting: Write[]
  isWriting: boolean
  isUp: boolean
  /** Draws the duration of one sync. */
  syncMs: () => number
}

export class TimedGroup {
  readonly prng: Prng
  readonly nodes: readonly TimedNode[]
  now = 0
  /** No leader proposes anything. */
  isIdle = false
  readonly #events = new Map<number, (() => void)[]>()

  constructor(
    seed: number,
    open: (options: RaftOptions) => TimedNode['raft'] = (options) => new Raft(options),
  ) {
    this.prng = new Prng(seed)
    const times = { heartbeatTicks, electionTicksMin, electionTicksMax }
    this.nodes = [1, 2, 3].map((id) => ({
      id: nodeId(id),
      raft: open(raftOptions({ id, seed: this.prng.uint32(), inflightCountMax: 64, ...times })),
      entries: [],
      waiting: [],
      isWriting: false,
      isUp: true,
      syncMs: () => 1,
    }))
    for (const node of this.nodes) this.#after(this.prng.below(tickMs), () => this.#tick(node))
  }

  /** The live leader that has committed an entry of its term. */
  get leader(): TimedNode | undefined {
    return this.nodes.find(({ raft, entries, isUp }) => {
      const { role, term, commitIndex } = raft.head()
      return isUp && role === 'leader' && entries[commitIndex - 1]?.term === term
    })
  }

  run(ms: number): void {
    for (const end = this.now + ms; this.now < end; this.now++) {
      for (const event of this.#events.get(this.now) ?? []) event()
      this.#events.delete(this.now)
    }
  }

  /** Runs until a node other than `former` leads. Throws after `msMax`. */
  elect(msMax: number, former?: TimedNode): TimedNode {
    for (const end = this.now + msMax; this.now < end; this.run(5)) {
      const { leader } = this
      if (leader !== undefined && leader !== former) return leader
    }
    throw new Error(`no leader within ${msMax} ms`)
  }

  /** Ends a process. Its peers notice, as they do when a connection is refused. */
  kill(node: TimedNode): void {
    node.isUp = false
    for (const other of this.nodes) this.#step(other, { type: 'gone', peer: node.id })
  }

  /** A leader proposes whenever its disk is idle, so the group is under load unless it is idle. */
  #tick(node: TimedNode): void {
    this.#step(node, { type: 'tick' })
    if (!this.isIdle && !node.isWriting && node === this.leader)
      this.#step(node, { type: 'propose', payloads: [{ size: 100 }] })
    this.#after(tickMs, () => this.#tick(node))
  }

  #step(node: TimedNode, input: Input): void {
    if (!node.isUp) return
    const { write, send } = node.raft.step([input])
    if (write !== null) {
      if (write.truncateFrom !== null) node.entries.length = write.truncateFrom - 1
      node.entries.push(...write.entries)
      node.waiting.push(write)
    }
    this.#write(node)
    for (const { to, message } of send) this.#send(node, to, message)
  }

  #write(node: TimedNode): void {
    const last = node.waiting.at(-1)
    if (node.isWriting || last === undefined) return
    const writes = node.waiting.splice(0)
    let syncs = writes.some(({ hardState }) => hardState !== null) ? SYNCS_PER_SAVE : 0
    if (writes.some(({ truncateFrom }) => truncateFrom !== null)) syncs += 2
    if (writes.some(({ entries }) => entries.length > 0)) syncs++
    let ms = 0
    for (; syncs > 0; syncs--) ms += node.syncMs()
    node.isWriting = true
    this.#after(ms, () => {
      node.isWriting = false
      this.#step(node, { type: 'persisted', write: last.id })
    })
  }

  #send(from: TimedNode, to: NodeId, sent: OutMessage): void {
    const message =
      sent.type === 'append' ? { ...sent, entries: from.entries.slice(sent.first - 1, sent.last) } : sent
    const target = this.nodes[to - 1]
    if (target !== undefined)
      this.#after(1, () => this.#step(target, { type: 'message', from: from.id, message }))
  }

  #after(ms: number, event: () => void): void {
    const events = this.#events.get(this.now + ms)
    if (events === undefined) this.#events.set(this.now + ms, [event])
    else events.push(event)
  }
}
