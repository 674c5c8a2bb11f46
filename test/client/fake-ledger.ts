/** One ledger in memory. It knows no idempotency keys, as if each had expired before its retry. */
import { BrokerError } from '../../src/base/errors.ts'
import { LedgerHandle } from '../../src/client/ledger/ledger.ts'
import { settle } from '../support/simulated/manual-clock.ts'
import { type Call, dropped, fakeGroup } from './fake-group.ts'

export class FakeLedger {
  /** Includes the trimmed entries. */
  entries: { index: number; appendedAtMs: number; body: Uint8Array }[] = []
  /** Includes the replaced snapshots. */
  snapshots: { index: number; appendedAtMs: number; bytes: number; checksum: number; data: Buffer }[] = []
  firstIndex = 1
  createdAtMs = 1
  retention = { entriesMax: 2 ** 26, bytesMax: 2 ** 30, ageMsMax: 0, whenFull: 0 }
  timeMs = 1
  #generation = 0
  readonly #uploads = new Map<string, Uint8Array[]>()

  /** A client. Its `link` can stall its reads, and decides how a unary call reaches the ledger. */
  client() {
    const link = { isStalled: false, carry: (_call: Call, run: () => unknown): unknown => run() }
    const group = fakeGroup((call) =>
      call.name === 'Read' ? this.#read(call, link) : link.carry(call, () => this[call.name](call.request)),
    )
    return { ...group, link, ledger: new LedgerHandle(group.connection, 'l') }
  }

  breakStreams(): void {
    this.#generation++
  }

  /** Restores a backup that ends at `lastIndex`. */
  fork(lastIndex: number): void {
    this.entries.length = lastIndex
    this.snapshots = this.snapshots.filter(({ index }) => index <= lastIndex)
    this.firstIndex = Math.min(this.firstIndex, this.snapshots.at(-1)?.index ?? 1)
    this.breakStreams()
  }

  Status() {
    const { firstIndex, createdAtMs, retention, entries } = this
    const lastAppendedAtMs = entries.slice(firstIndex - 1).at(-1)?.appendedAtMs ?? 0
    return {
      firstIndex,
      createdAtMs,
      retention,
      lastIndex: entries.length,
      lastAppendedAtMs,
      snapshot: this.snapshots.at(-1),
    }
  }

  Append({ entries: [body], createdAtMs = 0 }) {
    if (createdAtMs !== 0 && createdAtMs !== this.createdAtMs)
      throw new BrokerError('LEDGER_NOT_FOUND', 'no such ledger')
    const index = this.entries.length + 1
    if (index - this.firstIndex >= this.retention.entriesMax) throw new BrokerError('LIMIT_REACHED', 'full')
    this.entries.push({ index, appendedAtMs: ++this.timeMs, body })
    return { firstIndex: index, lastIndex: index, appendedAtMs: this.timeMs }
  }

  Trim({ firstIndex }) {
    this.firstIndex = Math.max(this.firstIndex, firstIndex)
  }

  SaveSnapshot({ uploadId, index, appendedAtMs, data: chunk = Buffer.alloc(0), checksum }) {
    if (index <= (this.snapshots.at(-1)?.index ?? 0)) throw new BrokerError('CONDITION_FAILED', 'not newer')
    this.#checkEntry(index, appendedAtMs)
    const chunks = [...(this.#uploads.get(uploadId) ?? []), chunk]
    this.#uploads.set(uploadId, chunks)
    if (checksum === undefined) return
    const data = Buffer.concat(chunks)
    this.snapshots.push({ index, appendedAtMs, bytes: data.length, checksum, data })
  }

  LoadSnapshot({ offset = 0 }) {
    const snapshot = this.snapshots.at(-1)
    return { snapshot, data: snapshot?.data.subarray(offset, offset + 2 ** 20) }
  }

  async #read({ request, options, take }: Call, link: { isStalled: boolean }): Promise<void> {
    const generation = this.#generation
    let next = request.fromIndex ?? this.firstIndex
    if (request.previousAppendedAtMs !== null) this.#checkEntry(next - 1, request.previousAppendedAtMs)
    for (; !options.signal.aborted; await settle()) {
      if (link.isStalled) continue
      if (generation !== this.#generation) throw dropped()
      if (next < this.firstIndex) throw new BrokerError('INDEX_OUT_OF_RANGE', 'trimmed')
      const entries = this.entries.slice(next - 1)
      next += entries.length
      if (entries.length > 0) await take({ entries })
    }
  }

  #checkEntry(index: number, appendedAtMs: number): void {
    if (index >= this.firstIndex && this.entries[index - 1]?.appendedAtMs !== appendedAtMs)
      throw new BrokerError('LEDGER_FORKED', 'forked')
  }
}
