/**
 * Persists the state machine's tables. Changes are written behind, as one batch with the applied index. No request
 * waits for their durability, because the log is authoritative and is replayed from that index. Reads see the batch in
 * flight.
 *
 * LevelDB does not verify its checksums on reads, so every row that it returns is verified here against the machine's
 * `RowAudit`, which has the checksums in memory. This finds changed, stale and missing rows, whereas a checksum inside
 * the row would find only changed ones. After the first damage the store reports `TablesDamaged`, and nothing more is
 * read or written.
 */
import { broken } from '../../base/assert.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { Clock, Kv, KvRows, KvSnapshot, KvWrite } from '../../base/ports.ts'
import type { IndexedDigest, RowAudit } from '../../base/row-audit.ts'
import type { StateMachine } from '../../base/state-machine.ts'
import { Mutex } from '../../base/tasks/mutex.ts'
import type { Row } from '../snapshot/row-pages.ts'
import { isCorruption, TablesDamaged } from './tables-damaged.ts'
import { withCensus, withDigest } from './verified-scans.ts'

/**
 * The usual flush interval. Rows created and deleted within it, like most claims, are never written, and a hot row is
 * written once. After a crash, this much more of the log is replayed.
 */
const FLUSH_EVERY_MS = 1_000
/** After a large batch, as with thousands of active queues, flushing pauses for this multiple of its duration. */
const PAUSE_FACTOR = 20
/** A smaller batch was slow because of the disk, so a pause would only enlarge the next one. */
const REST_ROWS_MIN = 4_096
const REST_MS_MAX = 10_000
/** Pauses are shortened to keep a batch near this size, because LevelDB holds several copies of it in memory. */
const BATCH_BYTES = 16 * 1024 * 1024
/** The tables are synced at most this often. After a power failure, this much more of the log is replayed. */
const SYNC_EVERY_MS = 5_000
/** Pages kept in memory after a read. */
const CACHED_ROWS_MAX = 2048

/** Rows in chunks. */
export type TableRows = AsyncGenerator<readonly (readonly [key: Uint8Array, value: Uint8Array])[]>

/** A scan in progress. Rule: `changed` holds every key in `(position, end)` that was written since its snapshot. */
interface OpenScan {
  position: string
  readonly end: string
  readonly changed: Set<string>
}

export class TableStore {
  readonly #kv: Kv
  readonly #clock: Clock
  readonly #drain: () => KvWrite[]
  readonly #failed: (error: unknown) => void
  readonly #machine: Pick<StateMachine<unknown>, 'audit' | 'digests'> | undefined
  readonly #scans = new Set<OpenScan>()
  /** Rows of the batch that is being written. */
  #overlay = new Map<string, Uint8Array | null>()
  readonly #cache = new Map<string, Uint8Array>()
  /** Reads in flight, shared by concurrent requests for the same row. */
  readonly #reads = new Map<string, Promise<Uint8Array | undefined>>()
  #timer: (() => void) | null = null
  #pauseMs = FLUSH_EVERY_MS
  /** When the changed rows were last drained. */
  #drainedMono: number
  #writing: Promise<void> | null = null
  readonly #syncs = new Mutex()
  #syncedMono: number
  #closed = false
  #failure: Error | null = null

  /** `drain` returns the machine's changed rows. `failed` is called if the store is corrupt or cannot be written. */
  constructor(
    kv: Kv,
    clock: Clock,
    drain: () => KvWrite[],
    failed: (error: unknown) => void,
    machine?: Pick<StateMachine<unknown>, 'audit' | 'digests'>,
  ) {
    this.#machine = machine
    this.#kv = kv
    this.#clock = clock
    this.#drain = drain
    this.#failed = failed
    this.#syncedMono = clock.mono()
    this.#drainedMono = clock.mono()
  }

  /** Schedules a flush. With `isUrgent` it starts immediately, unless a write is in progress. */
  markDirty(isUrgent = false): void {
    if (isUrgent && this.#writing === null && !this.#closed) void this.flush()
    if (this.#timer !== null || this.#closed) return
    this.#timer = this.#clock.timer(this.#pauseMs, () => {
      this.#timer = null
      if (this.#writing === null) void this.flush()
      else this.markDirty()
    })
  }

  /**
   * Writes all changes so far. After a failed batch it writes nothing: that batch's rows are lost, and later rows must
   * not be stored without them.
   */
  async flush(): Promise<void> {
    while (this.#writing !== null) await this.#writing
    if (this.#failure !== null) return
    const began = this.#clock.mono()
    const gatheredMs = began - this.#drainedMono
    const rows = this.#take()
    if (rows.length === 0) return
    const bytes = rows.reduce((sum, { key, value }) => sum + key.byteLength + (value?.byteLength ?? 0), 0)
    await this.#begin(rows)
    const restMs = rows.length < REST_ROWS_MIN ? 0 : PAUSE_FACTOR * (this.#clock.mono() - began)
    const fullMs = (gatheredMs * BATCH_BYTES) / bytes
    this.#pauseMs = Math.max(FLUSH_EVERY_MS, Math.min(restMs, REST_MS_MAX, fullMs))
  }

  /**
   * A point-in-time view of the rows. `captured` is the result of `capture`, called at that same moment. Rejects if the tables
   * could not be written.
   *
   * A full scan is verified against the digest when it ends. A caller that reads ranges must verify them itself.
   */
  async freeze<Captured>(
    capture: () => Captured,
  ): Promise<{ readonly captured: Captured; readonly rows: KvSnapshot }> {
    const frozen = await this.#snapshot(() => ({
      captured: capture(),
      digest: this.#machine?.digests().applied,
    }))
    const { captured, digest } = frozen.captured
    const rows: KvSnapshot = {
      scan: (start, end) => this.#guarded(this.#scanFrozen(frozen.rows, start, end, digest)),
      close: () => frozen.rows.close(),
    }
    return { captured, rows }
  }

  #scanFrozen(rows: KvSnapshot, start: Uint8Array, end: Uint8Array, digest?: IndexedDigest): KvRows {
    const audit = this.#machine?.audit
    const chunks = rows.scan(start, end)
    if (audit === undefined || digest === undefined) return chunks
    const isWhole = Buffer.compare(start, audit.keys.start) <= 0 && Buffer.compare(end, audit.keys.end) >= 0
    return isWhole ? withDigest(chunks, audit.digester(), digest) : chunks
  }

  /** `taken` is called with the snapshot, before the next batch can begin. */
  async #snapshot<Captured>(
    capture: () => Captured,
    taken?: () => void,
  ): Promise<{ readonly captured: Captured; readonly rows: KvSnapshot }> {
    while (this.#writing !== null) await this.#writing
    this.#throwIfFailed()
    const changed = this.#take()
    const captured = capture()
    let rows: KvSnapshot | undefined
    await this.#begin(changed, () => {
      rows = this.#kv.snapshot()
      taken?.()
    })
    if (rows === undefined) this.#throwIfFailed()
    return { captured, rows: rows ?? broken('flushed rows are readable') }
  }

  #take(): KvWrite[] {
    this.#drainedMono = this.#clock.mono()
    return this.#drain()
  }

  async #begin(rows: readonly KvWrite[], written?: () => void): Promise<void> {
    for (const row of rows) {
      const key = keyText(row.key)
      this.#overlay.set(key, row.value)
      this.#cache.delete(key)
      this.#reads.delete(key)
      for (const scan of this.#scans) if (key > scan.position && key < scan.end) scan.changed.add(key)
    }
    this.#writing = this.#write(rows, written)
    await this.#writing
  }

  /** As `flush`, and resolves when all of it is on the disk. Rejects when the tables could not be written. */
  async flushDurably(): Promise<void> {
    await this.flush()
    await this.#sync()
    if (this.#failure !== null) throw this.#failure
  }

  /** Syncs are serialized, because the kernel reports a write error only once and a concurrent sync would miss it. */
  #sync(): Promise<void> {
    this.#syncedMono = this.#clock.mono()
    return this.#syncs.run(() => this.#kv.sync().catch((error: unknown) => this.#fail(error)))
  }

  async #write(rows: readonly KvWrite[], written: () => void = () => undefined): Promise<void> {
    try {
      await this.#kv.batch(rows)
      written()
      if (this.#clock.mono() - this.#syncedMono >= SYNC_EVERY_MS) void this.#sync()
    } catch (error) {
      this.#fail(error)
    } finally {
      this.#overlay = new Map()
      this.#writing = null
    }
  }

  #fail(error: unknown): void {
    if (this.#failure !== null) return
    const message = `the tables could not be written: ${messageOf(error)}`
    if (error instanceof TablesDamaged) this.#failure = error
    else if (isCorruption(error)) this.#failure = new TablesDamaged(error.message, error)
    else this.#failure = new BrokerError('STORAGE_FAILED', message, { cause: error })
    this.#failed(this.#failure)
  }

  /** Damage is reported to readers as CLOSED: another member can serve the same request. */
  #throwIfFailed(): void {
    const cause = this.#failure
    if (cause instanceof TablesDamaged)
      throw new BrokerError('CLOSED', 'this member rebuilds its damaged tables; try again', { cause })
    if (cause !== null) throw cause
  }

  #readFailed(error: unknown): never {
    if (isCorruption(error)) {
      this.#fail(error)
      this.#throwIfFailed()
    }
    throw error
  }

  async *#guarded(chunks: KvRows): TableRows {
    try {
      yield* chunks
    } catch (error) {
      this.#readFailed(error)
    }
  }

  /** A row from the batch in flight or from the read cache. `null`: it is being deleted. */
  cached(key: Uint8Array): Uint8Array | null | undefined {
    const text = keyText(key)
    const unflushed = this.#overlay.get(text)
    return unflushed === undefined ? this.#cache.get(text) : unflushed
  }

  /** A row, from memory or from the disk; `null` when there is none. Rejects with CLOSED when it is damaged. */
  async get(key: Uint8Array): Promise<Uint8Array | null> {
    const inMemory = this.cached(key)
    if (inMemory !== undefined) return inMemory
    const text = keyText(key)
    const row = await (this.#reads.get(text) ?? this.#read(text, key))
    const changedMeanwhile = this.cached(key)
    if (changedMeanwhile !== undefined) return changedMeanwhile
    return row ?? null
  }

  /** Reads and verifies a row, and caches it unless it changed meanwhile. */
  #read(text: string, key: Uint8Array): Promise<Uint8Array | undefined> {
    const isNewest = (): boolean => this.#reads.get(text) === read
    const read: Promise<Uint8Array | undefined> = this.#kv
      .get(key)
      .then(async (row) => {
        const verdict = this.#machine?.audit?.check(key, row) ?? 'intact'
        if (verdict === 'obsolete') return undefined
        if (verdict === 'intact') {
          if (row !== undefined && isNewest()) this.#keep(text, row)
          return row
        }
        // The machine may be ahead of the store. Then this flush, or one since the read began, writes the key.
        await this.flush()
        this.#throwIfFailed()
        if (!isNewest()) return (await this.get(key)) ?? undefined
        throw rowDamaged(key, row === undefined ? 'is missing' : 'does not match its checksum')
      })
      .catch((error: unknown) => this.#readFailed(error))
      .finally(() => {
        if (isNewest()) this.#reads.delete(text)
      })
    this.#reads.set(text, read)
    return read
  }

  #keep(text: string, row: Uint8Array): void {
    this.#cache.set(text, row)
    if (this.#cache.size <= CACHED_ROWS_MAX) return
    for (const oldest of this.#cache.keys()) {
      this.#cache.delete(oldest)
      break
    }
  }

  /**
   * The rows with `start <= key < end` in key order, as of the call or later. A row that changes during the scan may be
   * omitted. Rejects with CLOSED if a row is corrupt or missing.
   */
  async *scan(start: Uint8Array, end: Uint8Array): TableRows {
    const audit = this.#machine?.audit
    if (audit === undefined) await this.flush()
    yield* this.#guarded(
      audit === undefined ? this.#kv.scan(start, end) : this.#scanVerified(audit, start, end),
    )
  }

  async *#scanVerified(audit: RowAudit, start: Uint8Array, end: Uint8Array): TableRows {
    const scan: OpenScan = { position: '', end: keyText(end), changed: new Set() }
    const { captured: census, rows: snapshot } = await this.#snapshot(
      () => audit.census(start),
      () => this.#scans.add(scan),
    )
    try {
      for await (const rows of withCensus(snapshot, start, end, census)) {
        yield await this.#intactRows(audit, scan, rows)
      }
    } finally {
      this.#scans.delete(scan)
      await snapshot.close()
    }
  }

  /** A row that fails the machine's audit is corrupt, unless it changed after the scan's snapshot. */
  async #intactRows(audit: RowAudit, scan: OpenScan, rows: readonly Row[]): Promise<readonly Row[]> {
    const intact: Row[] = []
    const suspects: Uint8Array[] = []
    for (const row of rows) {
      if (audit.check(row[0], row[1]) === 'intact') intact.push(row)
      else suspects.push(row[0])
    }
    const isUnexplained = (key: Uint8Array): boolean => !scan.changed.has(keyText(key))
    if (suspects.some(isUnexplained)) await this.flush()
    this.#throwIfFailed()
    const damaged = suspects.find(isUnexplained)
    if (damaged !== undefined) throw rowDamaged(damaged, 'does not match its checksum')
    const last = rows.at(-1)
    if (last !== undefined) scan.position = keyText(last[0])
    return intact
  }

  /** Flushes the remaining changes and closes the store. */
  async close(): Promise<void> {
    this.#closed = true
    this.#timer?.()
    this.#timer = null
    await this.flush()
    await this.#syncs.settled()
    await this.#kv.close()
  }
}

function rowDamaged(key: Uint8Array, what: string): TablesDamaged {
  return new TablesDamaged(`row ${Buffer.from(key).toString('hex')} ${what}`)
}

function keyText(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1')
}
