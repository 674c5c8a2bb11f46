/**
 * Simulates the peer transport: for each direction of each pair, a main connection and a side connection on which
 * heartbeats may overtake. Messages arrive in order or not at all. A broken connection loses the messages in flight,
 * notifies the sender and is redialled. The faults `loss`, `duplicates` and `reorder` go beyond what a real connection
 * does, because Raft must tolerate them too.
 */
import type { NodeId } from '../../../src/base/brand.ts'
import type { Prng } from '../../../src/base/prng.ts'
import { taken } from '../../support/taken.ts'
import type { Scheduler } from '../shared/scheduler.ts'
import type { Tally } from '../shared/tally.ts'

/** A blocked connection breaks after this time. */
const SILENCE_US = 2_000_000
/** The retry interval of a blocked connection. */
const RETRY_US = 200_000
const REDIAL_US = 400_000
/** The key offset of side connections, greater than any pair's key. */
const SIDE_CHANNEL = 64 * 64

export interface LinkSettings {
  readonly faults: ReadonlySet<string>
  readonly linkUs: number
}

/** The endpoints of the links. */
export interface LinkUsers {
  isUp(id: NodeId): boolean
  /** Delivers a message. Called only if the receiver is up. */
  deliver(from: NodeId, to: NodeId, body: Uint8Array): void
  /** Reports that messages from `from` to `to` may have been lost. */
  broke(from: NodeId, to: NodeId): void
}

interface Line {
  readonly from: NodeId
  readonly to: NodeId
  /** Whether this is the side connection, whose failure is not reported. */
  readonly isSideChannel: boolean
  isUp: boolean
  /** Messages sent in an earlier epoch are lost. */
  epoch: number
  /** When the last message sent arrives. */
  lastArrival: number
  /** When the connection became blocked. */
  blockedSince: number | null
  waiting: { readonly due: number; readonly body: Uint8Array }[]
}

export class Links {
  readonly #settings: LinkSettings
  readonly #scheduler: Scheduler
  readonly #users: LinkUsers
  readonly #tally: Tally
  readonly #prng: Prng
  readonly #lines = new Map<number, Line>()
  readonly #cut = new Set<number>()
  /** Faults other than cuts occur only while this is set. */
  isFaulty = false

  constructor(
    settings: LinkSettings,
    ids: readonly NodeId[],
    scheduler: Scheduler,
    users: LinkUsers,
    tally: Tally,
    prng: Prng,
  ) {
    this.#settings = settings
    this.#scheduler = scheduler
    this.#users = users
    this.#tally = tally
    this.#prng = prng
    for (const from of ids) {
      for (const to of ids) {
        if (from === to) continue
        for (const isSideChannel of [false, true]) {
          const ends = { from, to, isSideChannel }
          const line = { ...ends, isUp: false, epoch: 0, lastArrival: 0, blockedSince: null, waiting: [] }
          this.#lines.set(keyOf(from, to) + (isSideChannel ? SIDE_CHANNEL : 0), line)
        }
      }
    }
  }

  cut(from: NodeId, to: NodeId): void {
    this.#cut.add(keyOf(from, to))
  }

  heal(): void {
    this.#cut.clear()
  }

  isCut(from: NodeId, to: NodeId): boolean {
    return this.#cut.has(keyOf(from, to))
  }

  /** Dials all connections from and to a member that has started listening. */
  started(id: NodeId): void {
    for (const line of this.#linesOf(id)) if (!line.isUp) this.#redial(line)
  }

  /** Drops the connections of a dead process. Peers notice promptly if `noticed`, or by timeout after power loss. */
  ended(id: NodeId, noticed: boolean): void {
    for (const line of this.#linesOf(id)) {
      const wasUp = line.isUp
      this.#drop(line)
      if (line.from === id || !wasUp) continue
      const after = noticed ? this.#prng.below(2000, 100) : SILENCE_US
      this.#later(line, after, () => this.#notify(line))
    }
  }

  /** Returns false, and sends nothing, if the connection is down. */
  send(from: NodeId, to: NodeId, chunks: readonly Uint8Array[], isSideChannel: boolean): boolean {
    const line = this.#line(from, to, isSideChannel)
    if (!line.isUp) return false
    const body = Buffer.concat(chunks)
    if (this.#happens('breaks', 0.002)) this.#break(line)
    else if (!this.#happens('loss', 0.03)) this.#carry(line, body)
    if (line.isUp && this.#happens('duplicates', 0.05)) this.#carry(line, body)
    return true
  }

  #carry(line: Line, body: Uint8Array): void {
    const slow = this.#happens('delay', 0.05)
    const takes = slow ? this.#prng.below(1_500_000) : this.#prng.below(this.#settings.linkUs + 1, 50)
    const { epoch } = line
    if (this.#happens('reorder', 0.2)) {
      this.#scheduler.at(this.#scheduler.now + takes * 2, () => {
        if (line.epoch === epoch && !this.isCut(line.from, line.to)) this.#deliver(line, body)
      })
      return
    }
    const due = Math.max(this.#scheduler.now + takes, line.lastArrival)
    line.lastArrival = due
    line.waiting.push({ due, body })
    this.#scheduler.at(due, () => {
      if (line.epoch === epoch) this.#pump(line)
    })
  }

  /** Delivers the due messages in order, unless the link is cut. */
  #pump(line: Line): void {
    const { now } = this.#scheduler
    if (this.isCut(line.from, line.to)) {
      if (line.blockedSince === null) {
        line.blockedSince = now
        this.#retry(line)
      }
      return
    }
    line.blockedSince = null
    let count = 0
    while ((line.waiting[count]?.due ?? Number.POSITIVE_INFINITY) <= now) count++
    for (const { body } of line.waiting.splice(0, count)) this.#deliver(line, body)
  }

  #retry(line: Line): void {
    this.#later(line, RETRY_US, () => {
      const since = line.blockedSince
      if (since === null) return
      if (!this.isCut(line.from, line.to)) this.#pump(line)
      else if (this.#scheduler.now - since >= SILENCE_US) this.#break(line)
      else this.#retry(line)
    })
  }

  #deliver(line: Line, body: Uint8Array): void {
    // Copy for each delivery: the message may be duplicated, and the receiver releases the buffer.
    if (this.#users.isUp(line.to)) this.#users.deliver(line.from, line.to, taken([body]))
  }

  #break(line: Line): void {
    this.#tally.add('fault: connection broken')
    this.#drop(line)
    this.#later(line, 50, () => this.#notify(line))
    this.#redial(line)
  }

  /** Notifies the sender that messages in flight may have been lost. */
  #notify({ from, to, isSideChannel }: Line): void {
    if (!isSideChannel) this.#users.broke(from, to)
  }

  #drop(line: Line): void {
    line.isUp = false
    line.epoch++
    line.waiting = []
    line.lastArrival = 0
    line.blockedSince = null
  }

  #redial(line: Line): void {
    this.#later(line, this.#prng.below(REDIAL_US, 1000), () => {
      const { from, to } = line
      if (!this.#users.isUp(from)) return
      if (this.#users.isUp(to) && !this.isCut(from, to) && !this.isCut(to, from)) line.isUp = true
      else this.#redial(line)
    })
  }

  /** Schedules `run`, which is skipped if the connection ends first. */
  #later(line: Line, after: number, run: () => void): void {
    const { epoch } = line
    this.#scheduler.at(this.#scheduler.now + after, () => {
      if (line.epoch === epoch) run()
    })
  }

  #happens(fault: 'breaks' | 'loss' | 'duplicates' | 'reorder' | 'delay', probability: number): boolean {
    if (!this.isFaulty || !this.#settings.faults.has(fault) || !this.#prng.chance(probability)) return false
    if (fault !== 'breaks') this.#tally.add(`fault: message ${NAMES[fault]}`)
    return true
  }

  #linesOf(id: NodeId): Line[] {
    return [...this.#lines.values()].filter((line) => line.from === id || line.to === id)
  }

  #line(from: NodeId, to: NodeId, isSideChannel: boolean): Line {
    const line = this.#lines.get(keyOf(from, to) + (isSideChannel ? SIDE_CHANNEL : 0))
    if (line === undefined) throw new Error(`no link from ${from} to ${to}`)
    return line
  }
}

const NAMES = { loss: 'lost', duplicates: 'doubled', reorder: 'overtaken', delay: 'late' }

function keyOf(from: NodeId, to: NodeId): number {
  return from * 64 + to
}
