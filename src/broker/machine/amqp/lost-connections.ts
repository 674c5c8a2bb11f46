/**
 * The connections that ended without the client's `close` within the deduplication window. Only their sends can have been
 * left unanswered, so only those can be resent. Forgetting a connection early can store a message twice, and loses none.
 */
import { assert } from '../../../base/assert.ts'
import { utf8 } from '../../../base/bytes.ts'
import { crc32 } from '../../../base/crc32.ts'
import { NUMBER, struct } from '../../../base/encoding/layout.ts'
import { DEDUPE_MS } from '../../../base/limits.ts'
import { NumberedRow, type NumberedTable } from '../rows/numbered-row.ts'
import type { RowTracker } from '../rows/rows.ts'
import { TABLE_AMQP_LOST } from '../rows/tables.ts'
import type { Connection } from './amqp-rows.ts'

export const LOST_CONNECTIONS_MAX = 8_192
export const LOST_PER_CLIENT_MAX = 16

interface LostFields {
  readonly connection: number
  /** The CRC-32 of the container id, a NUL and the user. */
  readonly client: number
  /** When the connection was lost, on the `timeWithLeader` clock. */
  readonly lostMs: number
}

type LostRow = NumberedRow<LostFields>

export const LOST: NumberedTable<LostFields> = {
  number: TABLE_AMQP_LOST,
  layout: struct({ connection: NUMBER, client: NUMBER, lostMs: NUMBER }),
}

export class LostConnections {
  /** Rule: `#all` and the lists of `#byClient` are ordered by row id, and so by the time of the loss. */
  readonly #all = new Set<LostRow>()
  readonly #byClient = new Map<number, LostRow[]>()
  readonly #rows: RowTracker

  constructor(rows: RowTracker) {
    this.#rows = rows
  }

  /** The ids of the lost connections that had the container id and the user of `connection`. */
  ofSameClient(connection: Connection): number[] {
    if (this.#all.size === 0) return []
    return this.#byClient.get(clientOf(connection))?.map(({ fields }) => fields.connection) ?? []
  }

  record(id: number, connection: Connection, timeWithLeader: number): void {
    const client = clientOf(connection)
    const displaced = this.#byClient.get(client)?.at(-LOST_PER_CLIENT_MAX)
    if (displaced !== undefined) this.#removeOldestOfClient(displaced)
    this.#rows.touch(this.add(id, { connection: connection.id, client, lostMs: timeWithLeader }))
    this.expire(timeWithLeader)
  }

  /** Indexes a row without marking it as changed, because the loader also calls this method. */
  add(id: number, fields: LostFields): LostRow {
    const row = new NumberedRow(LOST, id, fields)
    this.#all.add(row)
    this.#byClient.set(fields.client, [...(this.#byClient.get(fields.client) ?? []), row])
    return row
  }

  expire(timeWithLeader: number): void {
    for (const row of this.#all) {
      if (this.#all.size <= LOST_CONNECTIONS_MAX && row.fields.lostMs + DEDUPE_MS > timeWithLeader) return
      this.#removeOldestOfClient(row)
    }
  }

  #removeOldestOfClient(row: LostRow): void {
    const ofClient = this.#byClient.get(row.fields.client) ?? []
    assert(ofClient.shift() === row, 'the lost connections of a client are forgotten in order')
    if (ofClient.length === 0) this.#byClient.delete(row.fields.client)
    this.#all.delete(row)
    this.#rows.remove(row)
  }
}

function clientOf({ fields }: Connection): number {
  return crc32(utf8(`${fields.containerId}\0${fields.user}`))
}
