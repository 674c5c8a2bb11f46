/**
 * The complete state of the ledger machine. `machine.ts` dispatches commands to the modules that change it.
 *
 * Meta row: u8 version, u8 0, u16 0, u32 next ledger id, u64 head and u64 tail of the ring of keys.
 */
import type { Millis } from '../../../base/brand.ts'
import { BytesError, Reader, type Writer } from '../../../base/bytes.ts'
import { FIRST_LEVEL } from '../levels.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import { ROW_VERSION, startKey } from '../rows/tables.ts'
import type { LedgerId } from './commands.ts'
import { KeyWindow } from './key-window.ts'
import type { Ledger, PageAccounting } from './ledger.ts'
import { CHUNKS_NAME } from './snapshot.ts'
import { TABLE_LEDGER_META } from './tables.ts'
import type { AppendObserver } from './view.ts'
import { Writers } from './writers.ts'

/** The state that all ledgers share. Its row exists once the first ledger has been created. */
export class LedgerMeta extends Row {
  nextId: LedgerId = 1
  keysHead = 0
  keysTail = 0

  /** Decodes the row. Throws `BytesError`. */
  restore(value: Uint8Array): void {
    const reader = new Reader(value, 4)
    const [nextId, head, tail] = [reader.uint32(), reader.uint64(), reader.uint64()]
    reader.end()
    if (nextId === 0) throw new BytesError('invalid ledger id: ids start at 1')
    this.nextId = nextId
    this.keysHead = head
    this.keysTail = tail
  }

  override sizeHint(): number {
    return 26
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_LEDGER_META)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint8(0).uint16(0).uint32(this.nextId)
    into.uint64(this.keysHead).uint64(this.keysTail)
  }
}

export class LedgerState {
  readonly rows: RowTracker
  readonly meta = new LedgerMeta()
  readonly keys: KeyWindow
  readonly writers: Writers
  readonly accounting: PageAccounting
  /** Includes the nameless ledgers that hold the chunks of snapshots. */
  readonly byId = new Map<LedgerId, Ledger>()
  readonly byName = new Map<string, Ledger>()
  /** The format level before the entry that is being applied. */
  level = FIRST_LEVEL
  /** The ledgers that gained or lost entries or a writer since the last `takeChanged`. */
  changed = new Set<LedgerId>()
  /** The time against which ages are measured while the current log entry is applied. */
  expiryTime = 0 as Millis
  /** Log time of the last entry; 0 until one was applied. */
  now = 0 as Millis
  /** The same time without its steps, for leases. */
  timeWithLeader = 0
  /** The sum of all steps back of log time. */
  setBackMs = 0
  observer: AppendObserver | undefined

  /** Tests may lower `keysMax`. It must be the same on all members. */
  constructor(rows: RowTracker, keysMax?: number) {
    this.rows = rows
    this.writers = new Writers(rows, this, (name) => {
      const ledger = this.named(name)
      if (ledger !== undefined) this.changed.add(ledger.id)
    })
    this.keys = new KeyWindow(rows, keysMax)
    this.accounting = { rows, count: 0, entries: 0, bytes: 0, filled: [] }
  }

  named(name: string): Ledger | undefined {
    return this.byName.get(name)
  }

  add(ledger: Ledger): void {
    this.byId.set(ledger.id, ledger)
    if (ledger.name !== CHUNKS_NAME) this.byName.set(ledger.name, ledger)
  }

  delete(ledger: Ledger): void {
    this.byId.delete(ledger.id)
    if (ledger.name === CHUNKS_NAME) return
    this.byName.delete(ledger.name)
    this.writers.ledgerDeleted(ledger.name)
  }

  /** Brings the meta row up to date with the ring of keys. */
  keysMoved(): void {
    const { head, tail } = this.keys.ring
    if (this.meta.keysHead === head && this.meta.keysTail === tail) return
    this.meta.keysHead = head
    this.meta.keysTail = tail
    this.rows.touch(this.meta)
  }
}
