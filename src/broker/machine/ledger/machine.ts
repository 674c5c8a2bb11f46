/**
 * The state machine that applies ledger commands. It is a `MachinePart` of the broker machine, and shares its log,
 * rows, digest, log time and applied index.
 */
import { assert } from '../../../base/assert.ts'
import type { LogPosition, Millis } from '../../../base/brand.ts'
import { BytesError, Reader, viewOf } from '../../../base/bytes.ts'
import { LEDGER_POINTER_BYTES } from '../../../base/limits.ts'
import type { MachinePart } from '../../../base/state-machine.ts'
import { COMMAND_HEADER_BYTES } from '../codec/command-header.ts'
import { decodeAs } from '../codec/declaration.ts'
import type { RowTracker } from '../rows/rows.ts'
import { isRepeat } from './append.ts'
import { LEDGER_COMMANDS_BY_KIND } from './command-codec.ts'
import { type LedgerId, ledgerRefused, type LedgerReply } from './commands.ts'
import { LedgerLoader } from './loader.ts'
import { expiredSnapshots } from './snapshot-leases.ts'
import { LedgerState } from './state.ts'
import { TABLE_LEDGER_META, TABLE_LEDGER_PAGE, TABLE_LEDGER_SNAPSHOT } from './tables.ts'
import type {
  AppendObserver,
  LedgerCounts,
  LedgerPageLocation,
  LedgerPageView,
  LedgersView,
  LedgerView,
} from './view.ts'
import type { WritersView } from './writers.ts'

/** What a page keeps in memory once its pointers are drained. */
const PAGE_MEMORY_BYTES = 300

export class LedgerMachine implements MachinePart, LedgersView {
  readonly #state: LedgerState
  #loader: LedgerLoader | undefined

  /** `rows` belongs to the enclosing broker machine. */
  constructor(rows: RowTracker, keysMax?: number) {
    this.#state = new LedgerState(rows, keysMax)
  }

  setObserver(observer: AppendObserver): void {
    this.#state.observer = observer
  }

  knows(kind: number, version: number): boolean {
    return LEDGER_COMMANDS_BY_KIND[kind]?.versions[version - 1] !== undefined
  }

  ownsTable(table: number): boolean {
    return table >= TABLE_LEDGER_META && table <= TABLE_LEDGER_SNAPSHOT
  }

  begin(now: Millis, expiryTime: Millis, level: number, timeWithLeader: number, setBackMs: number): void {
    this.#state.expiryTime = expiryTime
    this.#state.level = level
    this.#state.now = now
    this.#state.timeWithLeader = timeWithLeader
    this.#state.setBackMs = setBackMs
    this.#state.writers.expire()
    this.#state.keys.expire(now)
    this.#state.keysMoved()
  }

  apply(kind: number, entry: DataView, start: number, end: number, position: LogPosition): LedgerReply {
    const state = this.#state
    const declared = LEDGER_COMMANDS_BY_KIND[kind]
    assert(declared !== undefined, 'an applied command is declared')
    const { apply } = declared
    if (typeof apply !== 'function') return apply.inPlace(state, entry, start, end, position)
    const version = entry.getUint8(start - COMMAND_HEADER_BYTES + 1)
    const body = new Uint8Array(entry.buffer, entry.byteOffset + start, end - start)
    try {
      const command = decodeAs(declared, version, body, state.level)
      // A move parses its body in `apply`, before it changes any state.
      return apply(state, command, position + start, position - entry.byteOffset)
    } catch (error) {
      if (error instanceof BytesError) return ledgerRefused('BAD_REQUEST', error.message)
      throw error
    }
  }

  drained(): void {
    const { accounting } = this.#state
    for (const page of accounting.filled) page.release()
    accounting.filled = []
  }

  addRow(table: number, key: Uint8Array, value: Uint8Array): void {
    this.#loader ??= new LedgerLoader(this.#state)
    this.#loader.add(table, key, value)
  }

  rowSum(key: Uint8Array): number | undefined {
    assert(key[1] === TABLE_LEDGER_PAGE, 'only the pages of ledgers are read at run time')
    const reader = new Reader(key, 2)
    const ledger = this.#state.byId.get(reader.uint32())
    const firstIndex = reader.uint64()
    const page = ledger?.pageAt(Math.max(firstIndex, ledger.firstIndex))
    return page?.firstIndex === firstIndex ? page.laneA : undefined
  }

  finishRows(): readonly string[] {
    const problems = this.#loader?.finish() ?? []
    this.#loader = undefined
    return problems
  }

  faults(): readonly string[] {
    const { byId, keys, accounting } = this.#state
    const faults = [...keys.faults()]
    let pages = 0
    let bytes = 0
    for (const ledger of byId.values()) {
      faults.push(...ledger.faults())
      pages += ledger.pageCount
      bytes += ledger.bytes
    }
    if (pages !== accounting.count) faults.push('all pages of ledgers are counted')
    if (bytes !== accounting.bytes) faults.push('all bytes of ledgers are counted')
    return [...faults, ...this.#state.writers.faults((name) => this.ledger(name) !== undefined)]
  }

  get writers(): WritersView {
    return this.#state.writers
  }

  ledger(name: string): LedgerView | undefined {
    return this.#state.named(name)
  }

  ledgerById(id: LedgerId): LedgerView | undefined {
    return this.#state.byId.get(id)
  }

  ledgers(): Iterable<LedgerView> {
    return this.#state.byName.values()
  }

  pageAt(id: LedgerId, index: number): LedgerPageView | undefined {
    return this.#state.byId.get(id)?.pageAt(index)
  }

  pageAtTime(id: LedgerId, timeMs: number): LedgerPageView | undefined {
    return this.#state.byId.get(id)?.pageAtTime(timeMs)
  }

  pageAtByte(id: LedgerId, offset: number): LedgerPageView | undefined {
    return this.#state.byId.get(id)?.pageAtByte(offset)
  }

  hasExpiredSnapshots(timeWithLeader: number): boolean {
    for (const ledger of this.#state.byName.values())
      if (expiredSnapshots(ledger, timeWithLeader).length > 0) return true
    return false
  }

  isExpiryDue(now: Millis): boolean {
    for (const ledger of this.#state.byId.values()) if (ledger.isExpiryDue(now)) return true
    return false
  }

  isRepeat(id: LedgerId, head: Uint8Array): boolean {
    return isRepeat(this.#state, id, viewOf(head), this.#state.now)
  }

  neededFrom(): LogPosition | undefined {
    let lowest: LogPosition | undefined
    for (const { neededFrom } of this.#state.byId.values()) {
      if (neededFrom !== undefined && (lowest === undefined || neededFrom < lowest)) lowest = neededFrom
    }
    return lowest
  }

  get counts(): LedgerCounts {
    const { byName, accounting, meta } = this.#state
    return { ledgers: byName.size, ledgerPages: accounting.count, ledgerIds: meta.nextId - 1 }
  }

  get memoryBytes(): number {
    return this.#state.accounting.count * PAGE_MEMORY_BYTES
  }

  get retainedBytes(): number {
    const { entries, bytes } = this.#state.accounting
    return bytes + entries * LEDGER_POINTER_BYTES
  }

  *pagesBelow(position: LogPosition): Generator<LedgerPageLocation> {
    for (const ledger of this.#state.byId.values()) {
      for (const { firstIndex } of ledger.pagesBelow(position)) yield { ledgerId: ledger.id, firstIndex }
    }
  }

  /** Returns and clears the set of ledgers that gained or lost entries since the last call. */
  takeChanged(): ReadonlySet<LedgerId> {
    const { changed } = this.#state
    if (changed.size > 0) this.#state.changed = new Set()
    return changed
  }
}
