/** Wires a member's message queries and manages the directory of its message index, which can always be rebuilt. */
import { join } from 'node:path'
import type { LogIndex } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import type { Clock, Kv, Logger } from '../base/ports.ts'
import type { Broker } from '../broker/api/lifecycle.ts'
import type { MessageReader } from '../broker/api/messages.ts'
import { MessageIndex, Queries, WaitingMessages } from '../broker/api/queries.ts'
import { LevelKv } from '../store/level-kv.ts'
import { DEFER_OLDER_FILES } from '../store/table-verifier.ts'
import { QueryAdmin } from './query-admin.ts'
import type { Rebuilds } from '../dledger/tables/rebuilds.ts'

/** Relative to the data directory. */
export const INDEX_FOLDER = 'index'

export interface IndexStore {
  open(path: string): Promise<Kv>
  destroy(path: string): Promise<void>
  /** As in `MessageIndexOptions`. */
  readonly runWords?: number
}

const LEVEL_STORE: IndexStore = {
  open: (path) => LevelKv.open(path, DEFER_OLDER_FILES),
  destroy: (path) => LevelKv.destroy(path),
}

export interface MemberQueriesOptions {
  readonly dataFolder: string
  readonly store?: IndexStore | undefined
  readonly broker: Broker
  /** Asks the leader for the index that a linearizable read starting now must wait for. */
  readonly readIndex: () => Promise<LogIndex>
  readonly rebuilds: Rebuilds
  readonly clock: Clock
  readonly logger: Logger
}

export class MemberQueries {
  readonly index: MessageIndex
  readonly admin: QueryAdmin
  readonly queries: Queries
  readonly waiting: WaitingMessages
  readonly #directory: IndexDirectory
  readonly #stop = new AbortController()
  readonly #running: Promise<void>

  private constructor(
    directory: IndexDirectory,
    index: MessageIndex,
    reader: MessageReader,
    options: MemberQueriesOptions,
  ) {
    this.#directory = directory
    this.index = index
    const { machine, log, matcher, scheduler } = options.broker
    this.queries = new Queries({ view: machine, reader, matcher, index })
    this.waiting = new WaitingMessages({ view: machine, log, reader, scheduler })
    this.admin = new QueryAdmin({
      queries: this.queries,
      waiting: this.waiting,
      view: machine,
      reader,
      readIndex: options.readIndex,
      timeout: (ms) => AbortSignal.timeout(ms),
      waitApplied: (applied, signal) => log.waitApplied(applied, signal),
      bodiesFrom: (position) => log.retained.bodiesFrom(position),
      bodyAround: (position) => log.retained.bodyAround(position),
    })
    this.#running = index.run(this.#stop.signal)
  }

  /** Rebuilds an index that fails to open. Throws STORAGE_FAILED if that fails too. */
  static async open(options: MemberQueriesOptions): Promise<MemberQueries> {
    const { broker, clock, logger } = options
    const directory = new IndexDirectory(options)
    const { reader, scheduler } = broker
    await broker.diskGuard.measuredSpace()
    const applied = (): LogIndex => broker.machine.appliedIndex
    const isDiskScarce = (): boolean => broker.diskGuard.isScarce
    const recreate = (reason: string): Promise<Kv> => directory.recreate(reason)
    const openOn = (kv: Kv): Promise<MessageIndex> =>
      MessageIndex.open({
        kv,
        recreate,
        view: broker.machine,
        reader,
        scheduler,
        applied,
        isDiskScarce,
        ...(options.store?.runWords !== undefined && { runWords: options.store.runWords }),
        freeBytes: () => broker.diskGuard.space.freeBytes,
        clock,
        logger,
      })
    let index: MessageIndex
    try {
      index = await openOn(await directory.open())
    } catch (error) {
      if (!(error instanceof BrokerError) || error.code === 'FOLDER_REFUSED') throw error
      index = await openOn(await recreate(error.message))
    }
    return new MemberQueries(directory, index, reader, options)
  }

  /** Stops the indexing and closes the index. Rule: the log is still open. */
  async close(): Promise<void> {
    this.#stop.abort()
    await this.#running
    await this.#directory.close()
  }
}

/** The LevelDB store of the message index. */
class IndexDirectory {
  readonly #path: string
  readonly #store: IndexStore
  readonly #options: MemberQueriesOptions
  #kv: Kv | undefined

  constructor(options: MemberQueriesOptions) {
    this.#path = join(options.dataFolder, INDEX_FOLDER)
    this.#store = options.store ?? LEVEL_STORE
    this.#options = options
  }

  async open(): Promise<Kv> {
    this.#kv = await this.#store.open(this.#path)
    return this.#kv
  }

  async recreate(reason: string): Promise<Kv> {
    this.#options.logger.warn({ error: reason }, 'rebuilding the message index')
    this.#options.rebuilds.indexCount++
    await this.close()
    await this.#store.destroy(this.#path)
    return this.open()
  }

  async close(): Promise<void> {
    await this.#kv?.close()
    this.#kv = undefined
  }
}
