/** The status, history and events of the whole cluster, as one member can gather them. It needs no quorum. */
import { z } from 'zod'
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import type { Signal } from '../../base/signal.ts'
import { json } from '../../routing/calls/codecs.ts'
import { FIELDS_TO_FRAME } from '../../routing/calls/sizes.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import type {
  ClusterEvents,
  ClusterHistory,
  ClusterStatus,
  ListEventsRequest,
  MissingMember,
} from '../../rpc/generated/monitor-types.ts'
import type { GroupFacts } from '../status/status-facts.ts'
import type { Journal } from './journal.ts'
import { JournalCopy } from './journal-copy.ts'
import { MemberCalls, monitorCall, type MonitorLinks, whyNoAnswer } from './member-calls.ts'
import { mergeEvents, mergeTerms } from './merge-events.ts'
import { mergeHistory } from './merge-history.ts'
import { cursorSchema, EVENTS_MAX, excerptSchema, SAMPLE_INTERVAL_MS, SAMPLES_MAX } from './records.ts'
import { sharedResult } from './shared-result.ts'
import { keyOf, type KnownMember, StatusCollector, type StatusSource } from './status-collector.ts'
import { statusReport } from './status-report.ts'

/** How long the answers of the members are cached for further callers. */
export const FRESH_MS = 1_000
/** A member copies the journals of its own group this often, so that a leader's history survives its crash. */
export const COPY_INTERVAL_MS = 15_000
/** The waits before the first copies, which also bring the addresses of the consoles. They end when all members have answered. */
const FIRST_COPIES_MS = [1_000, 2_000, 4_000, 8_000]
const EVENTS_DEFAULT = 200
const ORIGIN = /^https?:\/\/(?:[\w.-]+|\[[\da-f:.]+\]):\d{1,5}$/i

const JOURNAL_CALL = monitorCall(
  'journal',
  73,
  z.object({ cursor: cursorSchema.optional() }),
  json(excerptSchema.extend({ consoleUrl: z.string().regex(ORIGIN).optional().catch(undefined) })),
  FIELDS_TO_FRAME,
)

export interface MonitorOptions {
  /** This member, and all others of its group and of the directory. */
  readonly members: () => { readonly self: KnownMember; readonly others: readonly KnownMember[] }
  readonly links: MonitorLinks
  readonly status: StatusSource
  readonly journal: Pick<Journal, 'after'>
  /** Where the users of the other members' consoles can open that of this member. */
  readonly consoleUrl?: () => string | undefined
  readonly clock: Clock
}

export class Monitor {
  readonly #options: MonitorOptions
  readonly #calls: MemberCalls
  readonly #copies = new Map<string, JournalCopy>()
  readonly #facts: () => Promise<{ readonly groups: readonly GroupFacts[]; readonly timeMs: number }>
  /** These two functions refresh disjoint sets of journal copies, and resolve with the time at which the members were asked. */
  readonly #copyOwnGroup: () => Promise<number>
  readonly #copyOtherGroups: () => Promise<number>

  constructor(options: MonitorOptions) {
    const { members, links, journal, clock } = options
    this.#options = options
    this.#calls = new MemberCalls(links, members().self.id, clock)
    this.#calls.serve(JOURNAL_CALL, ({ cursor }) => ({
      ...journal.after(cursor),
      consoleUrl: options.consoleUrl?.(),
    }))
    const collector = new StatusCollector(this.#calls, options.status)
    const collect = async (): Promise<{ groups: readonly GroupFacts[]; timeMs: number }> => {
      const { self, others } = members()
      return { groups: await collector.collect(self, others), timeMs: clock.wall() }
    }
    this.#facts = sharedResult(collect, FRESH_MS, clock)
    this.#copyOwnGroup = sharedResult(() => this.#copy(true), FRESH_MS, clock)
    this.#copyOtherGroups = sharedResult(() => this.#copy(false), FRESH_MS, clock)
  }

  /** Copies the journals of the own group until `signal` aborts. */
  async run(signal: Signal): Promise<void> {
    for (let round = 0; ; round++) {
      const earlyMs = this.#hasHeardOwnGroup() ? undefined : FIRST_COPIES_MS[round]
      await this.#options.clock.sleep(earlyMs ?? COPY_INTERVAL_MS, signal).catch(() => undefined)
      if (signal.aborted) return
      await this.#copyOwnGroup()
    }
  }

  /** `visible` removes from a member's status what the caller may not see. */
  async status(visible: (status: MemberStatus) => MemberStatus): Promise<ClusterStatus> {
    const { groups, timeMs } = await this.#facts()
    const { group, id } = this.#options.members().self
    const report = statusReport(groups, visible)
    const withConsoles = report.groups.map((one) => ({
      ...one,
      members: one.members.map((member) => {
        const consoleUrl = this.#copies.get(keyOf({ group: one.group, id: member.id }))?.consoleUrl
        return consoleUrl === undefined ? member : { ...member, consoleUrl }
      }),
    }))
    return { ...report, groups: withConsoles, observerGroup: group, observerId: id, timeMs }
  }

  async history(sinceMs: number): Promise<ClusterHistory> {
    const { askedMs, copies, missing } = await this.#records()
    return { ...mergeHistory(copies, sinceMs, askedMs), missing }
  }

  /** Throws BAD_REQUEST for a limit above `EVENTS_MAX`. */
  async events({ sinceMs, limit }: ListEventsRequest): Promise<ClusterEvents> {
    if (limit > EVENTS_MAX) throw new BrokerError('BAD_REQUEST', `the limit is at most ${EVENTS_MAX} events`)
    const { copies, missing } = await this.#records()
    const all = mergeEvents(copies).filter(({ timeMs }) => timeMs >= sinceMs)
    const events = all.slice(0, limit || EVENTS_DEFAULT)
    const timeMs = this.#options.clock.wall()
    return { events, truncated: events.length < all.length, terms: mergeTerms(copies), missing, timeMs }
  }

  async #records(): Promise<{ askedMs: number; copies: JournalCopy[]; missing: MissingMember[] }> {
    const askedMs = Math.min(...(await Promise.all([this.#copyOwnGroup(), this.#copyOtherGroups()])))
    const missing = this.#known().flatMap(({ group, id }) => {
      const error = this.#copies.get(keyOf({ group, id }))?.error ?? ''
      return error === '' ? [] : { group, id, error }
    })
    return { askedMs, copies: [...this.#copies.values()], missing }
  }

  async #copy(ownGroup: boolean): Promise<number> {
    const { clock, members } = this.#options
    const { self } = members()
    const known = this.#known()
    const askedMs = clock.wall()
    this.#forgetRemoved(known, askedMs)
    const update = async (member: KnownMember): Promise<void> => {
      const copy = this.#copies.get(keyOf(member)) ?? new JournalCopy(member.group, member.id)
      this.#copies.set(keyOf(member), copy)
      try {
        const reply = await this.#calls.call(member, known, JOURNAL_CALL, { cursor: copy.cursor })
        copy.add(reply, askedMs, clock.wall())
        copy.consoleUrl = reply.consoleUrl
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
        copy.error = whyNoAnswer(error, self)
      }
    }
    await Promise.all(known.filter(({ group }) => (group === self.group) === ownGroup).map(update))
    return askedMs
  }

  /**
   * Deletes the journal copy of a removed member once its samples have expired. The copies of a removed group are deleted at
   * once, because they would leave gaps in the cluster's totals.
   */
  #forgetRemoved(known: readonly KnownMember[], nowMs: number): void {
    for (const [key, copy] of this.#copies) {
      if (known.some((member) => keyOf(member) === key)) continue
      copy.error = 'it was removed'
      const isExpired = nowMs - copy.heardMs > SAMPLES_MAX * SAMPLE_INTERVAL_MS
      if (isExpired || !known.some(({ group }) => group === copy.group)) this.#copies.delete(key)
    }
  }

  #hasHeardOwnGroup(): boolean {
    const { self, others } = this.#options.members()
    return others.every(
      (one) => one.group !== self.group || this.#copies.get(keyOf(one))?.cursor !== undefined,
    )
  }

  #known(): KnownMember[] {
    const { self, others } = this.#options.members()
    return [self, ...others]
  }
}
