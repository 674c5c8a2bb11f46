/** Rebuilds the snapshots of ledgers from their rows. */
import { decoded, U32 } from '../../../base/encoding/layout.ts'
import type { LedgerId } from './commands.ts'
import { CHUNKS_NAME, Snapshot, SNAPSHOT_FIELDS, type SnapshotFields } from './snapshot.ts'
import type { LedgerState } from './state.ts'

const KEY_START = 2

interface SnapshotRow {
  readonly fields: SnapshotFields
  readonly key: Uint8Array
  readonly value: Uint8Array
}

export class SnapshotLoader {
  readonly #byChunksId = new Map<LedgerId, SnapshotRow>()

  /** Throws `BytesError`. */
  add(key: Uint8Array, value: Uint8Array): void {
    const fields = decoded(SNAPSHOT_FIELDS, value, 1)
    const row = { fields, key: new Uint8Array(key), value: new Uint8Array(value) }
    this.#byChunksId.set(decoded(U32, key, KEY_START), row)
  }

  /** Gives the snapshots to the ledgers, which must be loaded. Returns the inconsistencies that it finds. */
  finish(state: LedgerState): string[] {
    const problems: string[] = []
    for (const [chunksId, { fields, key, value }] of this.#byChunksId) {
      const [owner, chunks] = [state.byId.get(fields.ownerId), state.byId.get(chunksId)]
      if (owner === undefined || chunks?.name !== CHUNKS_NAME) {
        problems.push('a snapshot lacks its ledger or its chunks')
        continue
      }
      const snapshot: Snapshot = Object.assign(new Snapshot(chunks, fields), fields)
      state.rows.restore(snapshot, key, value)
      owner.adopt(snapshot)
    }
    for (const { id, name } of state.byId.values())
      if (name === CHUNKS_NAME && !this.#byChunksId.has(id)) problems.push('chunks have no snapshot')
    return problems
  }
}
