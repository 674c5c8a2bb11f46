/**
 * Re-appends, page by page, the ledger entries below the next log floor, regardless of their age, because they were
 * admitted when first appended. It sleeps as long as each proposal took, so it uses the log at most half of the time.
 */
import type { LogPosition } from '../../base/brand.ts'
import { getUint64, setUint64, viewOf } from '../../base/bytes.ts'
import { LEDGER_POINTER_BYTES, MOVED_BYTES_TARGET } from '../../base/limits.ts'
import type { Clock } from '../../base/ports.ts'
import type { Extent, PinMover } from '../retention/floor/pin-movers.ts'
import { EntryReader } from './entry-reader.ts'
import { encodeMove, type PageToMove } from '../machine/ledger/move-codec.ts'
import { pointerAt } from '../machine/ledger/index.ts'
import type { LedgerPageLocation, LedgersView } from '../machine/ledger/view.ts'
import type { ReplicatedLog } from '../replicated-log.ts'

const NEVER = new AbortController().signal

export interface EntryMoverOptions {
  readonly view: LedgersView
  readonly log: ReplicatedLog
  readonly clock: Clock
}

export class EntryMover implements PinMover {
  readonly #options: EntryMoverOptions
  readonly #reader: EntryReader
  #pages: PageToMove[] = []
  #bytes = 0

  constructor(options: EntryMoverOptions) {
    this.#options = options
    this.#reader = new EntryReader(options.view, options.log)
  }

  async moveAbove(target: LogPosition): Promise<void> {
    this.#forget()
    const places = [...this.#options.view.pagesBelow(target)]
    for (const place of places) {
      const page = await this.#read(place, target)
      if (page === undefined) continue
      this.#pages.push(page)
      this.#bytes += page.pointers.byteLength + page.raw.byteLength
      if (this.#bytes >= MOVED_BYTES_TARGET) await this.#propose()
    }
    await this.#propose()
  }

  *extentsBelow(target: LogPosition): Generator<Extent> {
    const { view } = this.#options
    for (const { ledgerId, firstIndex } of view.pagesBelow(target)) {
      const page = view.pageAt(ledgerId, Math.max(view.ledgerById(ledgerId)?.firstIndex ?? 0, firstIndex))
      if (page === undefined) continue
      const size = page.bytes + (page.endIndex - page.firstIndex) * LEDGER_POINTER_BYTES
      yield { position: page.lowestPosition, size }
    }
  }

  /** Reads a page and its retained entries; `undefined` if none of them is below `target` any more. */
  async #read({ ledgerId, firstIndex }: LedgerPageLocation, target: number): Promise<PageToMove | undefined> {
    const { view, log } = this.#options
    const heldFrom = (): number => Math.max(view.ledgerById(ledgerId)?.firstIndex ?? 0, firstIndex)
    const page = view.pageAt(ledgerId, heldFrom())
    if (page?.firstIndex !== firstIndex || page.lowestPosition >= target) return undefined
    const { lowestPosition } = page
    const stored = await this.#reader.pointers(ledgerId, page)
    if (stored === undefined) return undefined
    // A copy, because the row is cached. It can be a `Buffer`, whose `slice` would share its memory.
    const pointers = new Uint8Array(stored)
    const places = viewOf(pointers)
    const count = pointers.byteLength / LEDGER_POINTER_BYTES
    const dead = Math.min(heldFrom() - firstIndex, count)
    let size = 0
    for (let slot = dead; slot < count; slot++) size += pointerAt(stored, slot).size
    const raw = Buffer.allocUnsafe(size)
    let end = 0
    for (let slot = 0; slot < count; slot++) {
      const at = slot * LEDGER_POINTER_BYTES
      const position = getUint64(places, at)
      setUint64(places, at, end)
      const entrySize = places.getUint32(at + 8)
      if (slot < dead || entrySize === 0) continue
      raw.set(log.bytes.cached(position, entrySize) ?? (await log.bytes.read(position, entrySize)), end)
      end += entrySize
    }
    return { ledgerId, firstIndex, lowestPosition, pointers, raw }
  }

  async #propose(): Promise<void> {
    if (this.#pages.length === 0) return
    const { log, clock } = this.#options
    const pages = this.#pages
    this.#forget()
    const startMono = clock.mono()
    await log.propose(encodeMove(pages))
    await clock.sleep(clock.mono() - startMono, NEVER)
  }

  #forget(): void {
    this.#pages = []
    this.#bytes = 0
  }
}
