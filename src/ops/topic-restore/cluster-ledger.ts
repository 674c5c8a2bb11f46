/** Reads a ledger of the running cluster, to compare it with exported entries. */
import { hash, randomUUID } from 'node:crypto'
import type { EntryMatches, RunningLedger } from '../../backup/export-lacking-entries.ts'
import type { EntryPlace } from '../../backup/exported-entry.ts'
import type { Kv } from '../../base/ports.ts'
import type { FailoverClient } from '../../client/failover-client.ts'
import type { LedgerCalls, LedgerEntry, LedgerStatus } from '../../rpc/generated/ledger-types.ts'
import { hasCode } from '../../store/has-code.ts'
import { addCount } from './copy-missing.ts'

export type LedgerClient = Pick<FailoverClient<LedgerCalls>, 'call'>
export const LEDGER_CALL = { timeoutMs: 30_000 }

export class ClusterLedger implements RunningLedger {
  readonly firstIndex: number
  readonly lastIndex: number
  readonly retention: LedgerStatus['retention']
  readonly #name: string
  readonly #client: LedgerClient
  /** Counts the entries by digest, because they may not fit in memory. */
  readonly #scratch: Kv

  private constructor(
    { name, firstIndex, lastIndex, retention }: LedgerStatus,
    client: LedgerClient,
    scratch: Kv,
  ) {
    this.firstIndex = firstIndex
    this.lastIndex = lastIndex
    this.retention = retention
    this.#name = name
    this.#client = client
    this.#scratch = scratch
  }

  /** `undefined` if no broker group has the ledger. */
  static async find(ledger: string, client: LedgerClient, scratch: Kv): Promise<ClusterLedger | undefined> {
    try {
      return new ClusterLedger(await client.call('Status', { ledger }, LEDGER_CALL), client, scratch)
    } catch (error) {
      if (hasCode(error, 'LEDGER_NOT_FOUND')) return undefined
      throw error
    }
  }

  async entryAt(index: number): Promise<LedgerEntry | undefined> {
    return (await this.#page(index, index)).find((entry) => entry.index === index)
  }

  async entriesAfter(common: EntryPlace): Promise<EntryMatches> {
    const isShared =
      common.index > 0 && (await this.entryAt(common.index))?.appendedAtMs === common.appendedAtMs
    const prefix = randomUUID()
    const count = (body: Uint8Array, change: number): Promise<boolean> =>
      addCount(this.#scratch, prefix + hash('sha256', body, 'base64'), change)
    const total = { count: 0, bytes: 0 }
    let oldest: LedgerEntry | undefined
    for (let next = isShared ? common.index + 1 : this.firstIndex; next <= this.lastIndex; ) {
      const entries = await this.#page(next, this.lastIndex)
      oldest ??= entries[0]
      for (const { body } of entries) {
        await count(body, 1)
        total.count++
        total.bytes += body.length
      }
      next = (entries.at(-1)?.index ?? this.lastIndex) + 1
    }
    const afterGap = oldest !== undefined && oldest.index > common.index + 1 ? oldest.body : undefined
    return { take: (body) => count(body, -1), afterGap, ...total }
  }

  /** Continues at the oldest entry if retention has deleted `fromIndex`. */
  async #page(fromIndex: number | undefined, toIndex: number): Promise<readonly LedgerEntry[]> {
    try {
      return (await this.#client.call('ReadPage', { ledger: this.#name, fromIndex, toIndex }, LEDGER_CALL))
        .entries
    } catch (error) {
      if (fromIndex === undefined || !hasCode(error, 'INDEX_OUT_OF_RANGE')) throw error
      return this.#page(undefined, toIndex)
    }
  }
}
