/**
 * The numbered batches through which a member's MQTT or AMQP connections reach the log, and the lease that they renew.
 *
 * A holder has one batch in flight, and repeats it until it has the results. The log keeps the last results of each
 * holder, so a repeat changes nothing, however late it comes (thesis 6.3).
 */
import { type Layout, NUMBER, struct, TEXT } from '../../../base/encoding/layout.ts'
import { HOLDER_LEASE_MS } from '../../../base/limits.ts'
import type { NumberedRow } from '../rows/numbered-row.ts'
import type { RowTracker } from '../rows/rows.ts'

export interface HolderFields<Result> {
  readonly member: string
  readonly incarnation: number
  /** The last batch and its results. */
  sequence: number
  results: readonly Result[]
  /** In time with a leader; 0 once the holder is lost. */
  leaseDue: number
}

export function holderLayout<Result>(results: Layout<readonly Result[]>): Layout<HolderFields<Result>> {
  return struct<HolderFields<Result>>({
    member: TEXT,
    incarnation: NUMBER,
    sequence: NUMBER,
    results,
    leaseDue: NUMBER,
  })
}

interface BatchNumber {
  readonly member: string
  readonly incarnation: number
  readonly sequence: number
}

/** The fields with which every batch starts. */
export const BATCH_NUMBER_FIELDS = { member: TEXT, incarnation: NUMBER, sequence: NUMBER }

interface LeaseState {
  readonly rows: RowTracker
  readonly timeWithLeader: number
}

/** The holders of one protocol. */
interface Holders<Result, Holder> {
  readonly holders: Map<number, Holder>
  newHolder(fields: HolderFields<Result>): Holder
}

/** Calls `apply` unless the batch is a repeat. Returns its results; `undefined` if it is stale or its holder is lost. */
export function applyNumbered<Result, Holder extends NumberedRow<HolderFields<Result>>>(
  state: LeaseState,
  protocol: Holders<Result, Holder>,
  batch: BatchNumber,
  apply: (holder: Holder) => readonly Result[],
): readonly Result[] | undefined {
  const holder = holderOf(state, protocol, batch)
  if (holder === undefined || holder.fields.leaseDue === 0) return undefined
  const { fields } = holder
  if (batch.sequence === fields.sequence + 1) {
    fields.sequence++
    fields.results = apply(holder)
  } else if (batch.sequence !== fields.sequence) return undefined
  fields.leaseDue = state.timeWithLeader + HOLDER_LEASE_MS
  state.rows.touch(holder)
  return fields.results
}

/** The first batch of an incarnation creates its holder, and ends the lease of the member's earlier ones. */
function holderOf<Result, Holder extends NumberedRow<HolderFields<Result>>>(
  { rows, timeWithLeader }: LeaseState,
  protocol: Holders<Result, Holder>,
  { member, incarnation, sequence }: BatchNumber,
): Holder | undefined {
  const ofMember = [...protocol.holders.values()].filter(({ fields }) => fields.member === member)
  const known = ofMember.find(({ fields }) => fields.incarnation === incarnation)
  if (known !== undefined || sequence > 0) return known
  for (const earlier of ofMember) {
    earlier.fields.leaseDue = 0
    rows.touch(earlier)
  }
  const leaseDue = timeWithLeader + HOLDER_LEASE_MS
  const holder = protocol.newHolder({ member, incarnation, sequence, results: [], leaseDue })
  protocol.holders.set(holder.id, holder)
  return holder
}

/** If the lease has expired, calls `endConnections`, and deletes the holder if that returns 0 remaining connections. */
export function endHolder<Holder extends NumberedRow<HolderFields<unknown>>>(
  { rows, timeWithLeader }: LeaseState,
  holders: Map<number, Holder>,
  id: number,
  endConnections: (holder: Holder) => number,
): void {
  const holder = holders.get(id)
  if (holder === undefined || holder.fields.leaseDue > timeWithLeader) return
  holder.fields.leaseDue = 0
  rows.touch(holder)
  if (endConnections(holder) > 0) return
  holders.delete(id)
  rows.remove(holder)
}
