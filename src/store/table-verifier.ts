/**
 * Decides when the table files of a LevelDB store are verified (level-tables.ts), so that opening takes the same time
 * whatever the size of the store. The newest files are verified before LevelDB opens. Each other file is verified before
 * the first read of its keys, or else in the background.
 *
 * A compaction can still reach a damaged file first, and LevelDB may then abort the process. That must not repeat: files
 * are deferred only if the empty file DEFER exists, and it is absent while any are deferred. So after such a crash all
 * files are verified before LevelDB opens.
 */
import { unlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { hasCode } from './has-code.ts'
import { liveTables, type TableFile, verifyTableFile } from './level-tables.ts'

const MARKER = 'DEFER'
/** After each file, background verification pauses for this multiple of the time that the file took. */
const REST_FACTOR = 9

export interface TableVerifierOptions {
  /** The bytes of the newest files that are verified before LevelDB opens; all files if not given. */
  readonly eagerBytes?: number
  /** Replaces the pause before each file of the background verification. Rejects when the signal aborts. */
  readonly rest?: (ms: number, signal: AbortSignal) => Promise<void>
}

/** For the start of a member. A store of up to 16 MiB is verified as a whole. */
export const DEFER_OLDER_FILES: TableVerifierOptions = { eagerBytes: 16 * 1024 * 1024 }

/** Damage is reported as LevelDB reports it: by an error whose message begins with `Corruption:`. */
export class TableVerifier {
  readonly #folder: string
  /** The files that are not verified yet, each with its verification if one is in progress. */
  readonly #deferred = new Map<TableFile, Promise<void> | undefined>()
  readonly #stop = new AbortController()
  #running: Promise<void> = Promise.resolve()
  #damage: Error | undefined

  private constructor(folder: string) {
    this.#folder = folder
  }

  /** Verifies the files that cannot be deferred, and rejects if one is damaged. No process may have the store open. */
  static async open(folder: string, eagerBytes = Number.POSITIVE_INFINITY): Promise<TableVerifier> {
    const verifier = new TableVerifier(folder)
    const mayDefer = await removeMarker(folder)
    let bytes = 0
    for (const file of await liveTables(folder)) {
      bytes += file.size
      if (mayDefer && bytes > eagerBytes) verifier.#deferred.set(file, undefined)
      else if ((await verifyTableFile(folder, file)) !== 'intact') throw corruption(file)
    }
    return verifier
  }

  /** Begins to verify the deferred files. LevelDB has opened the store, so none of them was missing. */
  async start(rest: TableVerifierOptions['rest'] = sleep): Promise<void> {
    if (this.#deferred.size === 0) await this.#writeMarker()
    // Damage is kept in `#damage`. After another failure, a file is verified when it is read.
    else this.#running = this.#run(rest).catch(() => undefined)
  }

  /** Throws once damage was found. */
  check(): void {
    if (this.#damage !== undefined) throw this.#damage
  }

  /** Whether `cover` has anything to do. */
  get hasDeferred(): boolean {
    return this.#deferred.size > 0
  }

  /** Verifies the deferred files that may hold keys from `first` to `last`. */
  async cover(first: Uint8Array, last: Uint8Array): Promise<void> {
    for (const file of this.#deferred.keys()) {
      if (file.firstKey.compare(last) <= 0 && file.lastKey.compare(first) >= 0) await this.#verify(file)
    }
  }

  /** LevelDB has closed the store. Since it did not abort, the next start may defer files again. */
  async close(): Promise<void> {
    if (this.#stop.signal.aborted) return
    this.#stop.abort()
    await this.#running
    if (this.#damage === undefined) await this.#writeMarker()
  }

  async #run(rest: NonNullable<TableVerifierOptions['rest']>): Promise<void> {
    let tookMs = 0
    for (const file of this.#deferred.keys()) {
      await rest(REST_FACTOR * tookMs, this.#stop.signal)
      const began = performance.now()
      await this.#verify(file)
      tookMs = performance.now() - began
    }
    if (this.#damage === undefined) await this.#writeMarker()
  }

  async #verify(file: TableFile): Promise<void> {
    if (!this.#deferred.has(file)) return
    const verifying = this.#deferred.get(file) ?? this.#read(file)
    this.#deferred.set(file, verifying)
    await verifying
  }

  async #read(file: TableFile): Promise<void> {
    try {
      // A missing file was replaced by a compaction. If not, LevelDB reports it.
      if ((await verifyTableFile(this.#folder, file)) === 'damaged') this.#damage ??= corruption(file)
      this.check()
      this.#deferred.delete(file)
    } catch (error) {
      this.#deferred.set(file, undefined)
      throw error
    }
  }

  /** Needs no sync, and may fail: a missing marker costs only time. */
  async #writeMarker(): Promise<void> {
    await writeFile(join(this.#folder, MARKER), '', { mode: 0o600 }).catch(() => undefined)
  }
}

/** Whether the marker existed. The removal needs no sync, because it has to outlast only the process. */
async function removeMarker(folder: string): Promise<boolean> {
  try {
    await unlink(join(folder, MARKER))
    return true
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return false
    throw error
  }
}

function corruption({ name }: TableFile): Error {
  return new Error(`Corruption: table file ${name} is damaged or missing`)
}

function sleep(ms: number, signal: AbortSignal): Promise<void> {
  return setTimeout(ms, undefined, { signal })
}
