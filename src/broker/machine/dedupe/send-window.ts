/**
 * The deduplication window from `LEADER_DEDUPE_LEVEL` on: the messages that were stored recently, in consecutive pages. `apply`
 * only appends to it; the leader looks keys up before it proposes (`broker/dedupe/deduplicator.ts`). A full page leaves
 * memory once it is drained, and only its fingerprints stay. The newest page is never deleted, so that no page number
 * is reused.
 *
 * Repeats are rare, so only the leader spends time on looking for them. The window has its own rows in the tables,
 * although the log holds the same keys. A restart would otherwise read the log of the whole window, which can be
 * gigabytes or may already be deleted.
 */
import type { Millis } from '../../../base/brand.ts'
import { Reader } from '../../../base/bytes.ts'
import { DEDUPE_MS } from '../../../base/limits.ts'
import type { SentMessage } from '../commands.ts'
import { PageSums } from '../queue/page-sums.ts'
import { DigestSum } from '../rows/digest.ts'
import type { RowTracker } from '../rows/rows.ts'
import { Fingerprints } from './fingerprints.ts'
import type { MessageKey } from './message-key.ts'
import {
  readSendPage,
  readSendPageHeader,
  SEND_PAGE_SLOTS,
  SendPage,
  type SendPageHeader,
  sendPageKey,
  type SendSlot,
} from './send-page.ts'

/** How far back duplicates are detected, not counting time without a leader. */
export interface WindowExtent {
  readonly ids: number
  readonly oldestAgeMs: Millis
  /** A duplicate that arrives within this time is guaranteed to be detected. */
  readonly reachMs: Millis
}

export class SendWindow {
  /** The digest sums of the retained pages. */
  readonly sums = new PageSums()
  readonly fingerprints = new Fingerprints(this.sums)
  readonly #rows: RowTracker
  readonly #pagesMax: number
  #newest: SendPage | undefined
  /** Full pages that are not in the tables yet. */
  readonly #undrained = new Map<number, SendPage>()
  /** The `timeWithLeader` of the last message of each page before the newest. */
  readonly #closedMs = new Map<number, number>()

  constructor(rows: RowTracker, idsMax: number) {
    this.#rows = rows
    this.#pagesMax = Math.ceil(idsMax / SEND_PAGE_SLOTS)
  }

  /** Records a message that was stored at `position` with the result `sent`. */
  add(key: MessageKey, sent: SentMessage, position: number, now: Millis): void {
    const page =
      this.#newest === undefined || this.#newest.count === SEND_PAGE_SLOTS ? this.#open() : this.#newest
    page.add(key, sent, position, now)
    this.#rows.touch(page)
    this.fingerprints.add(key, page.number)
  }

  /** Deletes the full pages whose messages have all expired. Called once for each entry. */
  expire(now: Millis): void {
    let end = this.sums.first ?? 0
    while ((this.#closedMs.get(end) ?? now) + DEDUPE_MS <= now) end++
    this.#dropBelow(end)
  }

  /** The slots of a page; `undefined` if it is only in the tables. */
  slotsInMemory(page: number): SendSlot[] | undefined {
    return (this.#newest?.number === page ? this.#newest : this.#undrained.get(page))?.slots()
  }

  /** It counts whole pages, so `ids` includes up to 127 expired messages, and the age is that of the first page's end. */
  extent(now: Millis): WindowExtent {
    const { first = 0, count } = this.sums
    const newest = this.#newest
    if (newest === undefined || newest.newestMs + DEDUPE_MS <= now)
      return { ids: 0, oldestAgeMs: 0 as Millis, reachMs: DEDUPE_MS as Millis }
    const oldestAgeMs = (now - (this.#closedMs.get(first) ?? newest.newestMs)) as Millis
    return {
      ids: (count - 1) * SEND_PAGE_SLOTS + newest.count,
      oldestAgeMs,
      reachMs: count === this.#pagesMax ? oldestAgeMs : (DEDUPE_MS as Millis),
    }
  }

  /** Violated invariants, as sentences. */
  faults(): string[] {
    const pages = [...this.#undrained.values(), ...(this.#newest === undefined ? [] : [this.#newest])]
    const isKnown = (page: SendPage): boolean =>
      page.slots().every(({ key }) => this.fingerprints.pagesOf(key).includes(page.number))
    return pages.every(isKnown) ? [] : ['every message of the send window has a fingerprint']
  }

  /** Restores the pages that a `SendWindowLoader` found, in ascending order. Returns the problems. */
  restore(pages: readonly FoundPage[], newestValue: Uint8Array): string[] {
    const last = pages.at(-1)
    if (last === undefined) return []
    const isWhole = (page: FoundPage, at: number): boolean =>
      page === last || (page.count === SEND_PAGE_SLOTS && pages[at + 1]?.number === page.number + 1)
    if (pages.length > this.#pagesMax || !pages.every(isWhole))
      return ['the send window has missing or extra pages']
    for (const { number, newestMs, sum } of pages.slice(0, -1)) {
      this.sums.add(number, sum)
      this.#rows.restoreSum(sum)
      this.#closedMs.set(number, newestMs)
    }
    this.sums.add(last.number)
    this.#newest = new SendPage(last.number, this.sums, this.#undrained)
    this.#newest.fill(newestValue)
    this.#rows.restore(this.#newest, sendPageKey(last.number), newestValue)
    return []
  }

  #open(): SendPage {
    const full = this.#newest
    if (full !== undefined) {
      this.#closedMs.set(full.number, full.newestMs)
      if (full.changed || full.pendingAt >= 0) this.#undrained.set(full.number, full)
    }
    const page = new SendPage(full === undefined ? 0 : full.number + 1, this.sums, this.#undrained)
    this.#newest = page
    this.sums.add(page.number)
    this.#dropBelow(page.number + 1 - this.#pagesMax)
    return page
  }

  #dropBelow(end: number): void {
    const { first = end } = this.sums
    if (end <= first) return
    const keys: Uint8Array[] = []
    const undrained: SendPage[] = []
    for (let number = first; number < end; number++) {
      keys.push(sendPageKey(number))
      const page = this.#undrained.get(number)
      if (page !== undefined) undrained.push(page)
      this.#undrained.delete(number)
      this.#closedMs.delete(number)
    }
    this.#rows.removeMany(this.sums.dropBelow(end), undrained, keys)
    this.fingerprints.sweep(end - first)
  }
}

interface FoundPage extends SendPageHeader {
  readonly number: number
  readonly sum: DigestSum
}

/** Accepts the pages of a window in any order, and keeps the bytes of only the newest. */
export class SendWindowLoader {
  readonly #window: SendWindow
  readonly #isDryRun: boolean
  readonly #pages: FoundPage[] = []
  #newest = { number: -1, value: new Uint8Array(0) }

  /** A dry run does not read the slots. */
  constructor(window: SendWindow, isDryRun: boolean) {
    this.#window = window
    this.#isDryRun = isDryRun
  }

  /** Throws `BytesError`. */
  add(key: Uint8Array, value: Uint8Array): void {
    const reader = new Reader(key, 2)
    const number = reader.uint64()
    reader.end()
    const header = readSendPageHeader(value)
    if (!this.#isDryRun)
      for (const slot of readSendPage(value)) this.#window.fingerprints.add(slot.key, number)
    const sum = new DigestSum()
    sum.addRow(key, value)
    this.#pages.push({ ...header, number, sum })
    if (number > this.#newest.number) this.#newest = { number, value: new Uint8Array(value) }
  }

  /** Returns the problems found. */
  finish(): string[] {
    return this.#window.restore(
      this.#pages.sort((one, other) => one.number - other.number),
      this.#newest.value,
    )
  }
}
