/**
 * The `Kv` port on LevelDB. Batches are atomic and not synced by themselves: after a crash the newest may be missing,
 * always as a whole suffix (level-log.ts), and the log is applied again from the index that the tables tell.
 */
import { mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { Level } from 'level'
import { BrokerError, messageOf } from '../base/errors.ts'
import type { Kv, KvRows, KvSnapshot, KvWrite } from '../base/ports.ts'
import { hasCode } from './has-code.ts'
import { cutAtGap, syncLogs } from './level-log.ts'
import { Semaphore } from './semaphore.ts'
import { TableVerifier, type TableVerifierOptions } from './table-verifier.ts'

/** Calls to LevelDB at the same time: each takes a thread of libuv. */
const CALLS_MAX = 4
/** Rows and bytes that a scan fetches at once. */
const SCAN_ROWS = 512
const SCAN_BYTES = 1024 * 1024

/** Rows that are handed over as a list. */
const LIST_ROWS_MAX = 4_096
/** A part of a chained batch: more rows than a busy member changes in one turn, or each batch is larger than the last. */
const BATCH_ROWS = 16_384

/**
 * The least that LevelDB takes: 64 table files and 10 others. It maps each open table file, and what it has read of
 * them is resident memory. With its defaults of 1,000 files of 2 MiB, that grows with the store up to 2 GiB.
 */
const OPEN_FILES_MAX = 74
/** Also the least that LevelDB takes. Larger files of an existing store stay until a compaction replaces them. */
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
   * Opens or makes the tables in the folder `path`. Throws FOLDER_REFUSED when another process has them open,
   * DATA_DAMAGED when a file is damaged or missing, STORAGE_FAILED otherwise. With `eagerBytes`, damage of an older file
   * may be found only later (table-verifier.ts): every call then throws DATA_DAMAGED.
   */
  static async open(path: string, { eagerBytes, rest }: TableVerifierOptions = {}): Promise<LevelKv> {
    try {
      await mkdir(path, { recursive: true, mode: 0o700 })
      const verifier = await TableVerifier.open(path, eagerBytes)
      await cutAtGap(path)
      // Made only now: it begins to open by itself.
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
      // The directory stays, since it may be a mount point. Without CURRENT, a crash leaves no store with a part of the files.
      const names = await readdir(path).catch((error: unknown) =>
        hasCode(error, 'ENOENT') ? [] : Promise.reject(error),
      )
      for (const name of ['CURRENT', ...names]) await rm(join(path, name), { force: true, recursive: true })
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

  /**
   * The library keeps the bytes of a chained batch until the next full collection, and V8 knows nothing of them. So that is
   * only for many rows, which take three times as long to hand over as a list, and cause such collections themselves.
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

  /** Handed over in parts, so that others have their turn. */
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
      // The iterator is created first, so that its rows are those of this moment.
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

/** LevelDB reports a file that is missing, or shorter than its manifest says, as an I/O error. */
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
