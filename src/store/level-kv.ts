/**
 * The `Kv` port on LevelDB. Batches are atomic but not synced individually. A crash may lose the newest ones, always as
 * a whole suffix (level-log.ts), and the log is then replayed from the applied index stored in the tables.
 */
import { mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { Level } from 'level'
import { assert } from '../base/assert.ts'
import { BrokerError, messageOf } from '../base/errors.ts'
import type { Kv, KvRows, KvSnapshot, KvWrite } from '../base/ports.ts'
import { hasCode } from './has-code.ts'
import { cutAtGap, syncLogs } from './level-log.ts'
import { Semaphore } from './semaphore.ts'
import { TableVerifier, type TableVerifierOptions } from './table-verifier.ts'

/** Limits concurrent LevelDB calls, because each occupies a libuv thread. */
const CALLS_MAX = 4
/** The rows and bytes that a scan fetches at a time. */
const SCAN_ROWS = 512
const SCAN_BYTES = 1024 * 1024

/** The largest batch that is passed as an array. Larger ones are chained. */
const LIST_ROWS_MAX = 4_096
/** Rows chained between yields. Must exceed a busy member's changes per turn, or each batch outgrows the last. */
const BATCH_ROWS = 16_384

/**
 * LevelDB's minimum: 64 table files and 10 others. It maps each open table file, and the pages that it has read count
 * as resident memory. With its defaults of 1,000 files of 2 MiB, that grows with the store up to 2 GiB.
 */
const OPEN_FILES_MAX = 74
/** Also LevelDB's minimum. Larger files of an existing store remain until a compaction replaces them. */
const TABLE_FILE_BYTES = 1024 * 1024

const BINARY = { keyEncoding: 'view', valueEncoding: 'view' } as const

export class LevelKv implements Kv {
  readonly #path: string
  readonly #level: Level<Uint8Array, Uint8Array>
  readonly #verifier: TableVerifier
  readonly #calls = new Semaphore(CALLS_MAX)

  private constructor(path: string, level: Level<Uint8Array, Uint8Array>, verifier: TableVerifier) {
    this.#path = path
    this.#verifier = verifier
    this.#level = level
  }

  /**
   * Opens or creates the tables in the directory `path`. Throws FOLDER_REFUSED if another process has them open,
   * DATA_DAMAGED if a file is corrupt or missing, and STORAGE_FAILED otherwise. With `eagerBytes`, corruption in an
   * older file may be detected only later (table-verifier.ts); every call then throws DATA_DAMAGED.
   */
  static async open(path: string, { eagerBytes, rest }: TableVerifierOptions = {}): Promise<LevelKv> {
    try {
      await mkdir(path, { recursive: true, mode: 0o700 })
      const verifier = await TableVerifier.open(path, eagerBytes)
      await cutAtGap(path)
      // Constructed only now, because the constructor starts opening the database.
      const level = new Level<Uint8Array, Uint8Array>(path, {
        ...BINARY,
        maxOpenFiles: OPEN_FILES_MAX,
        maxFileSize: TABLE_FILE_BYTES,
      })
      await level.open()
      await verifier.start(rest)
      return new LevelKv(path, level, verifier)
    } catch (error) {
      throw openError(path, error)
    }
  }

  /** Deletes the store in the directory `path`, which must be closed. Throws STORAGE_FAILED. */
  static async destroy(path: string): Promise<void> {
    try {
      // Keep the directory, which may be a mount point. Delete CURRENT first, so a crash leaves no partial store.
      const names = await readdir(path).catch((error: unknown) =>
        hasCode(error, 'ENOENT') ? [] : Promise.reject(error),
      )
      // On a disk of its own, the directory also holds its share of the data that was set aside.
      const own = names.filter((name) => !name.startsWith('before-'))
      for (const name of ['CURRENT', ...own]) await rm(join(path, name), { force: true, recursive: true })
    } catch (cause) {
      throw new BrokerError(
        'STORAGE_FAILED',
        `The tables in ${path} could not be deleted: ${messageOf(cause)}`,
        { cause },
      )
    }
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    if (this.#verifier.hasDeferred) await this.#cover(key, key)
    return this.#call('read', () => this.#level.get(key, BINARY))
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    for (const key of keys) if (this.#verifier.hasDeferred) await this.#cover(key, key)
    return this.#call('read', () => this.#level.getMany([...keys], BINARY))
  }

  /**
   * The library retains a chained batch's native memory until the next full GC, and V8 does not account for it. So only
   * large batches are chained: they take three times as long to pass as an array, and trigger full GCs themselves.
   */
  async batch(writes: readonly KvWrite[]): Promise<void> {
    await this.#call('written', () =>
      writes.length > LIST_ROWS_MAX ? this.#chain(writes) : this.#list(writes),
    )
  }

  #list(writes: readonly KvWrite[]): Promise<void> {
    return this.#level.batch(
      writes.map(({ key, value }) => (value === null ? { type: 'del', key } : { type: 'put', key, value })),
    )
  }

  /** Builds the batch in slices, yielding to the event loop between them. */
  async #chain(writes: readonly KvWrite[]): Promise<void> {
    const batch = this.#level.batch()
    for (const [at, { key, value }] of writes.entries()) {
      if (at % BATCH_ROWS === BATCH_ROWS - 1) await setImmediate()
      if (value === null) batch.del(key)
      else batch.put(key, value)
    }
    await batch.write({ sync: false })
  }

  async sync(): Promise<void> {
    await this.#call('written', () => syncLogs(this.#path))
  }

  scan(start: Uint8Array, end: Uint8Array): KvRows {
    return this.#scan(start, end, {})
  }

  snapshot(): KvSnapshot {
    const snapshot = this.#level.snapshot()
    return {
      scan: (start, end) => this.#scan(start, end, { snapshot }),
      close: () => snapshot.close(),
    }
  }

  async *#scan(
    start: Uint8Array,
    end: Uint8Array,
    from: { readonly snapshot?: ReturnType<Level['snapshot']> },
  ): AsyncGenerator<readonly (readonly [key: Uint8Array, value: Uint8Array])[]> {
    const iterator = this.#level.iterator({
      gte: start,
      lt: end,
      highWaterMarkBytes: SCAN_BYTES,
      ...BINARY,
      ...from,
    })
    try {
      // The iterator is created first, so that it sees the rows as of now.
      if (this.#verifier.hasDeferred) await this.#cover(start, end)
      for (;;) {
        const rows = await this.#call('read', () => iterator.nextv(SCAN_ROWS))
        if (rows.length === 0) return
        yield rows
      }
    } finally {
      await iterator.close()
    }
  }

  async compact(start: Uint8Array, end: Uint8Array): Promise<void> {
    // LevelDB may abort the process if it compacts a damaged file.
    if (this.#verifier.hasDeferred) await this.#cover(start, end)
    const level: object = this.#level
    assert(canCompact(level), 'on Node, `level` is LevelDB')
    await this.#call('compacted', () => level.compactRange(start, end))
  }

  async close(): Promise<void> {
    await this.#level.close()
    await this.#verifier.close()
  }

  #cover(first: Uint8Array, last: Uint8Array): Promise<void> {
    return this.#verifier.cover(first, last).catch((error: unknown) => this.#fail('read', error))
  }

  async #call<T>(what: string, work: () => Promise<T>): Promise<T> {
    try {
      this.#verifier.check()
      return await this.#calls.run(work)
    } catch (error) {
      return this.#fail(what, error)
    }
  }

  #fail(what: string, error: unknown): never {
    const message = `The tables could not be ${what}: ${messageOf(error)}`
    const isDamaged = isCorrupt(error) || (what === 'read' && /Input\/output error/.test(messageOf(error)))
    throw new BrokerError(isDamaged ? 'DATA_DAMAGED' : 'STORAGE_FAILED', message, {
      outcome: 'unknown',
      cause: error,
    })
  }
}

/** The types of `level` omit the methods that its browser version lacks. */
function canCompact(
  level: object,
): level is { compactRange(start: Uint8Array, end: Uint8Array): Promise<void> } {
  return 'compactRange' in level
}

/** LevelDB reports a file that is missing, or shorter than its manifest states, as an I/O error. */
function isCorrupt(error: unknown): boolean {
  return (
    hasCode(error, 'ENOENT') ||
    /Corruption:|Invalid argument|IO error: .*No such file or directory/.test(messageOf(error))
  )
}

function openError(path: string, error: unknown): BrokerError {
  const cause = error instanceof Error && error.cause !== undefined ? error.cause : error
  const code = typeof cause === 'object' && cause !== null && 'code' in cause ? cause.code : undefined
  const message = messageOf(cause)
  if (code === 'LEVEL_LOCKED') {
    return new BrokerError('FOLDER_REFUSED', `The tables in ${path} are open in another process.`, { cause })
  }
  const damaged = isCorrupt(cause) || hasCode(cause, 'EIO')
  return new BrokerError(
    damaged ? 'DATA_DAMAGED' : 'STORAGE_FAILED',
    `The tables in ${path} do not open: ${message}`,
    {
      cause,
    },
  )
}
