/**
 * Shares the thread among all scans of a member. A limit per request does not protect Raft: a thousand short scans of
 * cached data run in one turn of the event loop, because awaiting a settled promise does not yield.
 *
 * A turn has two phases, each with half of the budget. In the first, scans start without delay unless their owner already
 * has scans that wait. In the second, after timers and I/O, waiting scans resume. Owners lead that phase in rotation, so
 * an owner's share does not depend on the number of its scans.
 *
 * The budget is `TURN_UNITS` of work, and at most twice `PHASE_MS` of time. The evaluation of one message is never
 * interrupted, so a turn can exceed its budget by that much. Without access control, all clients count as one owner.
 *
 *   if (scheduler.mustWait(owner)) await scheduler.wait(owner) // Any state may have changed.
 *   scheduler.charge(step())
 */
import { appendTo } from './collections.ts'
import type { Clock } from './ports.ts'

/** The budget of a turn. A unit is about the work of visiting one pointer or one node of a tree. */
export const TURN_UNITS = 65_536
/** The cost of reading one row or one small message from memory. */
export const ITEM_UNITS = 8
/** Ends a phase whose units take longer than estimated. */
const PHASE_MS = 4
const RESUMED_PER_TURN_MAX = 128

/** A user's name, which is empty for anonymous clients, or the result of `jobOwner`. */
export type Owner = string

/** Work that the MQTT and AMQP connections of all users wait for. This owner leads every second turn. */
export const CONNECTIONS: Owner = jobOwner('connections')
/** Listings, totals and the metrics page. */
export const ADMINISTRATION: Owner = jobOwner('administration')
/** Searches for messages by id, key, time or text. */
export const QUERIES: Owner = jobOwner('queries')

export class Scheduler {
  /** The most units of one turn. Each of the two phases can exceed its budget by its last step. */
  turnUnitsMax = 0
  /** The units of all completed turns. */
  unitsTotal = 0
  waitingCount = 0
  readonly #clock: Pick<Clock, 'mono'>
  readonly #schedule: (run: () => void) => void
  readonly #phaseUnitsMax: number
  /** In the order of the rotation. An owner keeps its place until the end of the turn in which its queue empties. */
  readonly #waiting = new Map<Owner, (() => void)[]>()
  #phase: 'idle' | 'starting' | 'resuming' = 'idle'
  #phaseUnits = 0
  /** `undefined` before the first step of the phase. */
  #phaseEndMono: number | undefined
  #turnUnits = 0
  #connectionsLead = false
  /** The owners that were resumed in this turn, in order. */
  readonly #resumed = new Set<Owner>()

  /** `schedule` is as for `Turns`: microtasks run between two callbacks, so only one scan resumes at a time. */
  constructor(
    clock: Pick<Clock, 'mono'>,
    schedule: (run: () => void) => void,
    turnUnits: number = TURN_UNITS,
  ) {
    this.#clock = clock
    this.#schedule = schedule
    this.#phaseUnitsMax = turnUnits / 2
  }

  /** Whether a running scan must stop or wait before its next step. */
  get isSpent(): boolean {
    if (this.#phaseUnits >= this.#phaseUnitsMax) return true
    this.#beginTurn()
    const now = this.#clock.mono()
    this.#phaseEndMono ??= now + PHASE_MS
    return now >= this.#phaseEndMono
  }

  /** As `isSpent`, and also true if a step would overtake the waiting scans of its owner. */
  mustWait(owner: Owner): boolean {
    return (this.#phase === 'starting' && this.#waiting.has(owner)) || this.isSpent
  }

  charge(units: number): void {
    this.#beginTurn()
    this.#phaseUnits += units
    this.#turnUnits += units
    this.turnUnitsMax = Math.max(this.turnUnitsMax, this.#turnUnits)
  }

  /** Resolves in a later turn that has budget left. The caller then takes one step without asking again. */
  wait(owner: Owner): Promise<void> {
    return new Promise((resolve) => this.later(owner, resolve))
  }

  /** Takes a synchronous step, now if the budget allows it. */
  run(owner: Owner, step: () => void): void {
    if (this.mustWait(owner)) this.later(owner, step)
    else step()
  }

  /** As `wait`, with a callback. The limits on requests and connections bound the number of waiters. */
  later(owner: Owner, resume: () => void): void {
    this.#beginTurn()
    appendTo(this.#waiting, owner, resume)
    this.waitingCount++
  }

  #beginTurn(): void {
    if (this.#phase !== 'idle') return
    this.#enter('starting')
    this.#schedule(this.#endTurn)
  }

  #enter(phase: 'idle' | 'starting' | 'resuming'): void {
    this.#phase = phase
    this.#phaseUnits = 0
    this.#phaseEndMono = undefined
  }

  readonly #resumeOne = (): void => {
    if (this.#phase !== 'resuming') this.#enter('resuming')
    if (this.isSpent) return
    if (this.#connectionsLead && this.#resumeFirstOf(CONNECTIONS)) return
    for (const owner of this.#waiting.keys()) if (this.#resumeFirstOf(owner)) return
  }

  #resumeFirstOf(owner: Owner): boolean {
    const resume = this.#waiting.get(owner)?.shift()
    if (resume === undefined) return false
    this.waitingCount--
    this.#resumed.add(owner)
    resume()
    return true
  }

  readonly #endTurn = (): void => {
    this.unitsTotal += this.#turnUnits
    this.#turnUnits = 0
    this.#enter('idle')
    if (this.#resumed.size > 0) this.#rotate()
    if (this.waitingCount === 0) return
    for (let n = Math.min(this.waitingCount, RESUMED_PER_TURN_MAX); n > 0; n--)
      this.#schedule(this.#resumeOne)
    this.#beginTurn()
  }

  /** The owner that led the turn moves to the end. An owner that got only the rest of the turn keeps its place. */
  #rotate(): void {
    const [first] = this.#resumed
    for (const owner of this.#resumed) {
      const queue = this.#waiting.get(owner) ?? []
      if (owner === first || queue.length === 0) this.#waiting.delete(owner)
      if (queue.length > 0) this.#waiting.set(owner, queue)
    }
    this.#resumed.clear()
    this.#connectionsLead = first !== CONNECTIONS
  }
}

/** The owner of work that no single user has asked for. No user's name contains a slash. */
export function jobOwner(name: string): Owner {
  return `job/${name}`
}

/** The cost of reading or copying a stored message. */
export function messageUnits(bytes: number): number {
  return ITEM_UNITS + (bytes >>> 10)
}
