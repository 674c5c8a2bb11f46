/** This member's copy of a member's journal. It keeps what that member forgets when its process ends. */
import {
  type Cursor,
  EVENTS_MAX,
  type Excerpt,
  type MemberEvent,
  type MemberRecords,
  type Sample,
  SAMPLE_INTERVAL_MS,
  SAMPLES_MAX,
  type TermRecord,
  TERMS_MAX,
} from './records.ts'

export class JournalCopy implements MemberRecords {
  readonly group: string
  readonly id: number
  readonly samples = new Map<number, Sample>()
  events: readonly MemberEvent[] = []
  cursor: Cursor | undefined
  /** When the member last answered. */
  heardMs = 0
  /** Why the member did not answer the last call; empty if it did. */
  error = ''
  /** From the last answer, so that a member that is cut off can still link to the console. */
  consoleUrl: string | undefined
  #earlierTerms: readonly TermRecord[] = []
  #currentTerms: readonly TermRecord[] = []
  #skewMs = 0

  constructor(group: string, id: number) {
    this.group = group
    this.id = id
  }

  get terms(): readonly TermRecord[] {
    return [...this.#earlierTerms, ...(this.error === '' ? this.#currentTerms : this.#endedTerms())]
  }

  /** Adds an excerpt that was requested at `askedMs` and arrived at `answeredMs`, and converts it to this member's time. */
  add(excerpt: Excerpt, askedMs: number, answeredMs: number): void {
    const { nowMs, next, samples, events, terms } = excerpt
    if (next.journalId !== this.cursor?.journalId) {
      this.#earlierTerms = [...this.#earlierTerms, ...this.#endedTerms()].slice(-TERMS_MAX)
    }
    // The member read its clock between `askedMs` and `answeredMs`. The skew estimate moves only enough to fit that interval.
    const skewMs = Math.min(Math.max(this.#skewMs, askedMs - nowMs), answeredMs - nowMs)
    const slotSkewMs = Math.round(skewMs / SAMPLE_INTERVAL_MS) * SAMPLE_INTERVAL_MS
    for (const sample of samples) {
      const timeMs = sample.timeMs + slotSkewMs
      this.samples.set(timeMs, { ...sample, timeMs })
    }
    for (const timeMs of this.samples.keys()) {
      if (this.samples.size <= SAMPLES_MAX) break
      this.samples.delete(timeMs)
    }
    const shifted = events.map((event) => ({ ...event, timeMs: event.timeMs + skewMs }))
    this.events = [...this.events, ...shifted].slice(-EVENTS_MAX)
    this.#currentTerms = terms.map(({ startMs, endMs, ...term }) => ({
      ...term,
      startMs: startMs + skewMs,
      endMs: endMs === undefined ? undefined : endMs + skewMs,
    }))
    this.#skewMs = skewMs
    this.cursor = next
    this.heardMs = answeredMs
    this.error = ''
  }

  /** The member's terms, with an open term closed at the time of its last answer, since nothing later is known. */
  #endedTerms(): TermRecord[] {
    return this.#currentTerms.map((term) => ({ ...term, endMs: term.endMs ?? this.heardMs }))
  }
}
