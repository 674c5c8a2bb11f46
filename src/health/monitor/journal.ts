/** The samples, events and terms of this process. It outlives the reopening of the member, and is bounded. */
import type { Clock } from '../../base/ports.ts'
import type { RoleCause } from '../../raft/role-causes.ts'
import type { RoleChange } from '../../raft/types.ts'
import { type ElectionCause, EVENT_TYPES, type EventType, fillEventText } from './event-types.ts'
import {
  type Cursor,
  EVENTS_MAX,
  type Excerpt,
  type MemberEvent,
  type Sample,
  SAMPLES_MAX,
  type TermRecord,
  TERMS_MAX,
} from './records.ts'

const FIELD_LENGTH_MAX = 300

/** A leader that steps down for these causes has a successor, which is the event. */
const SUPERSEDED_CAUSES: readonly RoleFacts['cause'][] = ['laterTerm', 'leaderHeard']

export interface RoleFacts extends Pick<RoleChange, 'role' | 'reason'> {
  readonly term: number
  readonly leader: number
  readonly cause?: RoleCause | undefined
}

export class Journal {
  readonly #id: string
  readonly #clock: Pick<Clock, 'wall'>
  readonly #samples = new Ring<Sample>(SAMPLES_MAX)
  readonly #events = new Ring<MemberEvent>(EVENTS_MAX)
  readonly #terms: TermRecord[] = []
  #role: RoleFacts = { role: 'follower', term: 0, leader: 0, reason: '' }
  #hasKnownLeader = false
  /** The leaders known since the last sample. */
  readonly #leaders = new Set<number>()

  /** `id` must differ between the processes of a member. */
  constructor(id: string, clock: Pick<Clock, 'wall'>) {
    this.#id = id
    this.#clock = clock
  }

  addSample(figures: Omit<Sample, 'leaders' | 'term'>): void {
    const { leader, term } = this.#role
    this.#samples.push({ ...figures, leaders: [...this.#leaders], term })
    this.#leaders.clear()
    if (leader !== 0) this.#leaders.add(leader)
  }

  addEvent(type: EventType, facts: Readonly<Record<string, string | number>> = {}): void {
    const fields = Object.fromEntries(
      Object.entries(facts).map(([name, value]) => [name, String(value).slice(0, FIELD_LENGTH_MAX)]),
    )
    const { severity, text } = EVENT_TYPES[type]
    this.#events.push({
      timeMs: this.#clock.wall(),
      type,
      severity,
      fields,
      text: fillEventText(text, fields),
    })
  }

  /** Records the terms and election events that follow from a change of this member's role. */
  roleChanged(change: RoleFacts): void {
    const before = this.#role
    this.#role = change
    const { term, leader, role } = change
    const isSameLeader = term === before.term && leader === before.leader
    if (!isSameLeader && before.leader !== 0) this.#leadershipEnded(before, change)
    if (role === 'candidate' && term !== before.term) {
      const cause = change.cause === 'transfer' ? 'transfer' : this.#hasKnownLeader ? 'timeout' : 'startup'
      this.#enterTerm(term, cause)
      if (cause !== 'transfer') this.addEvent('electionStarted', { term })
    }
    if (!isSameLeader && leader !== 0) this.#leaderKnown(change)
  }

  /** What was added after `cursor`; everything if the cursor is that of another journal. */
  after(cursor: Cursor | undefined): Excerpt {
    const own = cursor?.journalId === this.#id ? cursor : undefined
    return {
      nowMs: this.#clock.wall(),
      next: { journalId: this.#id, samples: this.#samples.total, events: this.#events.total },
      samples: this.#samples.after(own?.samples ?? 0),
      events: this.#events.after(own?.events ?? 0),
      terms: this.#terms.map((term) => ({ ...term })),
    }
  }

  #leadershipEnded({ term, leader, role }: RoleFacts, next: RoleFacts): void {
    const record = this.#terms.at(-1)
    if (record?.term === term) record.endMs ??= this.#clock.wall()
    if (role !== 'leader') {
      if (next.term === term) this.addEvent('leaderLost', { leader, term })
    } else if (!SUPERSEDED_CAUSES.includes(next.cause)) {
      this.addEvent('leaderSteppedDown', { term, reason: next.reason })
    }
  }

  #leaderKnown({ term, leader, role }: RoleFacts): void {
    this.#hasKnownLeader = true
    this.#leaders.add(leader)
    const record = this.#enterTerm(term, '')
    record.endMs = undefined
    // A follower that was cut off finds the same leader again.
    if (record.leaderId === leader) return
    record.leaderId = leader
    record.startMs = this.#clock.wall()
    if (role !== 'leader') record.cause = ''
    const { cause } = record
    const type = cause === 'transfer' ? 'leadershipTransferred' : 'leaderElected'
    this.addEvent(type, { leader, term, ...(cause === '' ? {} : { cause }) })
  }

  #enterTerm(term: number, cause: ElectionCause): TermRecord {
    const last = this.#terms.at(-1)
    if (last?.term === term) return last
    const record = { term, leaderId: 0, startMs: this.#clock.wall(), cause }
    if (last !== undefined) last.endMs ??= record.startMs
    if (this.#terms.push(record) > TERMS_MAX) this.#terms.shift()
    return record
  }
}

/** The latest items of a sequence. */
class Ring<Item> {
  /** How many items were ever added. */
  total = 0
  readonly #items: Item[] = []
  readonly #capacity: number

  constructor(capacity: number) {
    this.#capacity = capacity
  }

  push(item: Item): void {
    this.total++
    if (this.#items.push(item) > this.#capacity) this.#items.shift()
  }

  /** The retained items that follow the first `count` of the sequence. */
  after(count: number): Item[] {
    return this.#items.slice(Math.max(0, this.#items.length - (this.total - count)))
  }
}
