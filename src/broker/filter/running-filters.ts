/**
 * The filters with which one consumer group reads one topic. The leader keeps them in memory. Pure.
 *
 * A filter runs from its first use until `FILTER_LIFETIME_MS` after its last, whichever client or protocol uses it. Several
 * filters age only while the group reads. Times are monotonic.
 */
import { assert } from '../../base/assert.ts'
import type { QueueOffset } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { FILTER_LIFETIME_MS, FILTER_PAUSE_AFTER_MS, RUNNING_FILTERS_MAX } from '../../base/limits.ts'
import type { QueueNumber } from '../machine/commands.ts'
import type { FilterText } from '../machine/subscription/subscription-commands.ts'
import { isNamedBy, isSameFilter, isStandIn, type MessageFilter } from './message-filter.ts'
import { parseRecorded } from './parse-filter.ts'

export interface RunningFilter {
  readonly filter: MessageFilter
  /** The receives in progress. Rule: a filter with a receive does not end. */
  callCount: number
  /** The last use, plus the pauses since then. */
  usedMono: number
  /** The last client that has used the filter, for operators. It can be empty. */
  clientId: string
  /** An operator has ended the filter, but classic members still pull with it. It holds up no message. Rule: it is one of several. */
  isWaived: boolean
}

/** A message at which a consumer has stopped, because only another consumer's filter matches it. */
export interface FilterWait {
  readonly offset: QueueOffset
  readonly wantedBy: MessageFilter
}

export class RunningFilters {
  /** Rule: the filters are distinct, and at most `RUNNING_FILTERS_MAX`. */
  all: readonly RunningFilter[] = []
  /** Changes whenever a held pull may be able to continue. */
  revision = 0
  readonly waits = new Map<QueueNumber, FilterWait>()
  /** By client id, the filter that each classic member has last used. It can list members that have left. */
  readonly ofMembers = new Map<string, RunningFilter>()
  /** The group's last read, in any broker group. A read whose filter is refused counts, so that it gets room in the end. */
  readMono = -Infinity
  #skippedUntilMono = -Infinity

  get areSeveral(): boolean {
    return this.all.length > 1
  }

  /** Whether the lifetimes are paused, because the group does not read. If so, takes the pause out of the filters' ages. */
  skipPause(mono: number): boolean {
    const startMono = Math.max(this.readMono + FILTER_PAUSE_AFTER_MS, this.#skippedUntilMono)
    if (!this.areSeveral || mono < startMono || this.all.some(({ callCount }) => callCount > 0)) return false
    for (const running of this.all) running.usedMono += mono - startMono
    this.#skippedUntilMono = mono
    return true
  }

  find(filter: MessageFilter): RunningFilter | undefined {
    for (const running of this.all) if (isSameFilter(running.filter, filter)) return running
    return undefined
  }

  /** Whether some running filter differs from `filter`. */
  hasOtherThan(filter: MessageFilter): boolean {
    for (const running of this.all) if (!isSameFilter(running.filter, filter)) return true
    return false
  }

  /** Throws LIMIT_REACHED unless one more filter fits. */
  requireRoom(): void {
    if (this.all.length < RUNNING_FILTERS_MAX) return
    const text = `a consumer group can use at most ${RUNNING_FILTERS_MAX} different filters for a topic within ${FILTER_LIFETIME_MS / 60_000} minutes`
    throw new BrokerError('LIMIT_REACHED', text)
  }

  /** Starts a filter that is not running, in the place of its stand-ins. Throws LIMIT_REACHED. */
  add(filter: MessageFilter, usedMono: number): RunningFilter {
    this.remove((one) => isStandIn(one.filter) && isNamedBy(filter, one.filter.text))
    this.requireRoom()
    const running = { filter, callCount: 0, usedMono, clientId: '', isWaived: false }
    this.all = [...this.all, running]
    return running
  }

  /** Takes over a use from an earlier leader or another broker group. A filter beyond the limit is left out. */
  adopt(text: FilterText, usedMono: number): void {
    this.readMono = Math.max(this.readMono, usedMono)
    const known = this.named(text)
    if (known !== undefined) known.usedMono = Math.max(known.usedMono, usedMono)
    else if (this.all.length < RUNNING_FILTERS_MAX) this.add(parseRecorded(text), usedMono)
  }

  named(text: FilterText): RunningFilter | undefined {
    return this.all.find(({ filter }) => isNamedBy(filter, text))
  }

  remove(isRemoved: (running: RunningFilter) => boolean): void {
    this.all = this.all.filter((running) => !isRemoved(running))
    if (!this.areSeveral) for (const running of this.all) running.isWaived = false
    for (const [queue, { wantedBy }] of this.waits)
      if (!this.areSeveral || this.find(wantedBy) === undefined) this.waits.delete(queue)
  }

  waive(running: RunningFilter): void {
    assert(this.areSeveral, 'a waived filter is one of several')
    running.isWaived = true
    for (const [queue, { wantedBy }] of this.waits) if (wantedBy === running.filter) this.waits.delete(queue)
  }

  /** A consumer's own filter matches the message, which therefore waits no longer. */
  noteTaken(queue: QueueNumber, offset: QueueOffset): void {
    if (this.waits.get(queue)?.offset === offset) this.waits.delete(queue)
  }

  /** Whether a running filter wants a message that a consumer's own filter has rejected. If so, the message waits. */
  holds(queue: QueueNumber, offset: QueueOffset, matches: (filter: MessageFilter) => boolean): boolean {
    const wantedBy = this.all.find(({ filter, isWaived }) => !isWaived && matches(filter))?.filter
    if (wantedBy !== undefined) this.waits.set(queue, { offset, wantedBy })
    return wantedBy !== undefined
  }

  /** False if the tag hash rules out a match of every filter. */
  mayMatch(tagHash: number): boolean {
    return this.all.some(({ filter }) => filter.mayMatch(tagHash))
  }
}

/** The time since the filter's last use, without the pauses that `skipPause` has taken out. */
export function silentMs({ callCount, usedMono }: RunningFilter, mono: number): number {
  return callCount > 0 ? 0 : Math.max(0, mono - usedMono)
}
