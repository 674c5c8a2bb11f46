/** The ledger handle of the public client. */
import { randomUUID } from 'node:crypto'
import { z } from 'zod'
import { BATCH_BYTES_MAX } from '../base/limits.ts'
import type { Draft } from '../rpc/draft.ts'
import { WhenFull } from '../rpc/generated/dledger-enums.ts'
import type { LedgerCalls } from '../rpc/generated/ledger-types.ts'
import type {
  AppendOptions,
  AppendResult,
  CallOptions,
  Ledger,
  LedgerEntry,
  LedgerRetention,
  LedgerStatus,
  ReadOptions,
} from './api.ts'
import { BYTES, CALL_OPTIONS, parseArgument, signalOf } from './arguments.ts'
import type { Connection } from './connection.ts'
import { readLedger } from './ledger-stream.ts'

const INDEX = z.int().min(1)
const RETENTION = z.strictObject({
  entriesMax: z.int().min(1).optional(),
  bytesMax: z.int().min(1).optional(),
  ageMsMax: z.int().min(1).optional(),
  whenFull: z.enum(['refuse', 'dropOldest']).optional(),
})
const ENTRIES = z
  .array(BYTES)
  .refine(
    (entries) => entries.reduce((sum, entry) => sum + entry.byteLength, 0) <= BATCH_BYTES_MAX,
    `expected at most ${BATCH_BYTES_MAX} bytes`,
  )
const APPEND_OPTIONS = CALL_OPTIONS.extend({
  expectedLastIndex: z.int().min(0).optional(),
  idempotencyKey: z
    .string()
    .min(1)
    .default(() => randomUUID()),
})
const READ_OPTIONS = CALL_OPTIONS.extend({
  from: z
    .union([INDEX, z.date(), z.literal('end')], { error: 'expected an index, a Date or "end"' })
    .optional(),
  after: z.object({ index: INDEX, appendedAt: z.date() }).optional(),
  to: INDEX.optional(),
}).refine(({ from, after }) => from === undefined || after === undefined, 'expected either from or after')

export class LedgerHandle implements Ledger {
  readonly name: string
  readonly #connection: Connection

  constructor(connection: Connection, name: string) {
    this.name = parseArgument('name', z.string().min(1), name)
    this.#connection = connection
  }

  async create(retention: LedgerRetention = {}, options?: CallOptions): Promise<void> {
    const { whenFull: policy, ...limits } = parseArgument('retention', RETENTION, retention)
    const whenFull = policy === 'dropOldest' ? WhenFull.WHEN_FULL_DROP_OLDEST : WhenFull.WHEN_FULL_REFUSE
    await this.#call(
      'CreateLedger',
      { name: this.name, retention: { ...limits, whenFull } },
      signalOf(options),
    )
  }

  async append(
    entries: readonly (string | Uint8Array)[],
    options: AppendOptions = {},
  ): Promise<AppendResult> {
    const { signal, ...conditions } = parseArgument('options', APPEND_OPTIONS, options)
    const request = { ledger: this.name, entries: parseArgument('entries', ENTRIES, entries), ...conditions }
    const { firstIndex, lastIndex, appendedAtMs } = await this.#call('Append', request, signal)
    return { firstIndex, lastIndex, appendedAt: new Date(appendedAtMs) }
  }

  read(options: ReadOptions = {}): AsyncIterableIterator<LedgerEntry> {
    return readLedger(this.#connection, this.name, parseArgument('options', READ_OPTIONS, options), false)
  }

  tail(options: ReadOptions = {}): AsyncIterableIterator<LedgerEntry> {
    return readLedger(this.#connection, this.name, parseArgument('options', READ_OPTIONS, options), true)
  }

  async status(options?: CallOptions): Promise<LedgerStatus> {
    const status = await this.#call('Status', { ledger: this.name }, signalOf(options))
    const { firstIndex, lastIndex, bytes } = status
    return { firstIndex, lastIndex, bytes, createdAt: new Date(status.createdAtMs) }
  }

  async trim(firstIndex: number, options?: CallOptions): Promise<void> {
    const request = { ledger: this.name, firstIndex: parseArgument('firstIndex', INDEX, firstIndex) }
    await this.#call('Trim', request, signalOf(options))
  }

  #call<Name extends keyof LedgerCalls>(
    name: Name,
    request: Draft<LedgerCalls[Name]['request']>,
    signal: AbortSignal | undefined,
  ): Promise<LedgerCalls[Name]['response']> {
    return this.#connection.run(
      { signal, allowsBackup: name === 'Append' || name === 'Status' },
      ({ ledger }, options) => ledger.call(name, request, options),
    )
  }
}
