/** A client that appends to small ledgers, updates and trims them, and saves, loads and discards their snapshots, with mistakes. */
import { crc32 } from 'node:zlib'
import type { Prng } from '../../../../src/base/prng.ts'
import type {
  LedgerCommand,
  LedgerReply,
  Retention,
  SaveSnapshot,
} from '../../../../src/broker/machine/ledger/commands.ts'
import type { LedgersView, LedgerView } from '../../../../src/broker/machine/ledger/view.ts'

export type SnapshotCall =
  LedgerCommand | { readonly type: 'append'; readonly ledgerId: number; readonly texts: readonly string[] }

/** The intended data of an upload. The id determines it, so the oracle need not trust the chunks. */
export function contentOf(uploadId: string): Buffer {
  return Buffer.from(`<${uploadId}>`.repeat(crc32(uploadId) % 5))
}

export class SnapshotClient {
  readonly #number: number
  #count = 0
  /** By name, the creation time that this client last saw. */
  readonly #createdAt = new Map<string, number>()
  /** The remaining calls of an upload, a load or an update. A call without an answer is repeated. */
  #planned: SnapshotCall[] = []

  constructor(number: number) {
    this.#number = number
  }

  next(ledgers: LedgersView, prng: Prng): SnapshotCall {
    if (this.#planned.length === 0 || prng.chance(0.05)) this.#planned = this.#plan(ledgers, prng)
    return this.#planned[0] as SnapshotCall
  }

  answered(call: SnapshotCall, reply: LedgerReply): void {
    this.#planned = reply.type === 'refused' ? [] : this.#planned.slice(1)
    if (call.type === 'updateLedger' && call.dryRun && reply.type === 'updated')
      this.#planned = [{ ...call, dryRun: false, firstIndexMax: reply.firstIndex }]
  }

  #plan(ledgers: LedgersView, prng: Prng): SnapshotCall[] {
    const name = prng.pick(['one', 'two'])
    const ledger = ledgers.ledger(name)
    if (ledger === undefined) return [{ type: 'createLedger', name, retention: drawRetention(prng) }]
    const roll = prng.below(100)
    if (roll < 3) {
      const { index = 1, savedAtMs = 0 } = ledger.snapshots[0] ?? {}
      const named = { index, savedAtMs: prng.chance(0.9) ? savedAtMs : savedAtMs + 1 }
      return [{ type: 'discardSnapshot', name, ...named, token: 0, allowLoss: prng.chance(0.3) }]
    }
    if (roll < 6) {
      const uploadId = (ledger.uploads[0] ?? ledger.snapshot)?.uploadId ?? 'unknown'
      return [{ type: 'abortSnapshot', name, uploadId }]
    }
    if (roll < 50) {
      const texts = Array.from({ length: prng.below(5, 1) }, () => this.#unique())
      return [{ type: 'append', ledgerId: ledger.id, texts }]
    }
    if (roll < 67) return this.#upload(ledger, prng)
    if (roll < 72)
      return [0, ledger.snapshots[0]?.index ?? 1].map((index) => ({ type: 'holdSnapshot', name, index }))
    if (roll < 85) {
      const firstIndex = prng.below(ledger.nextIndex + 1, ledger.firstIndex)
      if (!this.#createdAt.has(name) || prng.chance(0.3)) this.#createdAt.set(name, ledger.createdAt)
      const createdAtMs = prng.chance(0.5) ? this.#createdAt.get(name) : 0
      return [{ type: 'trimLedger', name, firstIndex, discardSnapshot: prng.chance(0.15), createdAtMs }]
    }
    if (roll < 95) {
      const limits = Object.fromEntries(Object.entries(drawRetention(prng)).filter(() => prng.chance(0.6)))
      return [{ type: 'updateLedger', name, limits, firstIndexMax: 0, dryRun: prng.chance(0.7) }]
    }
    return [prng.chance(0.9) ? { type: 'expireLedgers' } : { type: 'deleteLedger', name }]
  }

  /** Some chunks are repeated, left out or damaged. */
  #upload({ id, nextIndex }: LedgerView, prng: Prng): SaveSnapshot[] {
    const uploadId = this.#unique()
    const content = contentOf(uploadId)
    const index = Math.max(1, nextIndex - prng.below(6))
    const common = { type: 'saveSnapshot', ledgerId: id, uploadId, index, appendedAtMs: 1, token: 0 } as const
    const size = prng.below(20, 6)
    const chunks: SaveSnapshot[] = []
    for (let offset = 0; offset <= content.length; offset += size) {
      const data = Buffer.from(content.subarray(offset, offset + size))
      if (prng.chance(0.03)) data.fill('?')
      const chunk = { ...common, offset, data, checksum: data.length < size ? crc32(content) : undefined }
      if (prng.chance(0.97)) chunks.push(chunk)
      if (prng.chance(0.1) || (chunks.length === 0 && data.length < size)) chunks.push(chunk)
    }
    return chunks
  }

  #unique(): string {
    return `${this.#number}-${++this.#count}`
  }
}

function drawRetention(prng: Prng): Retention {
  return {
    entriesMax: prng.pick([5, 30, 1_000]),
    bytesMax: prng.pick([64, 300, 1 << 30]),
    ageMsMax: prng.pick([0, 0, 5_000]),
    dropOldest: prng.chance(0.6),
  }
}
