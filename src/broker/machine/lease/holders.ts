/**
 * Applies the batches of a *holder*, which is a member in its role as the host of MQTT or AMQP connections. Two failures shape
 * the design. A reply can be lost, so a holder has one numbered batch in flight and repeats it until it has the results; the
 * holder's row keeps the last results, so a repeat is not applied again (thesis 6.3). And a member can die without closing its
 * connections, so each batch renews a lease, and the leader ends the connections when the lease expires.
 *
 * The deduplication of sends could not replace the numbered batches, because MQTT messages have no id and clients reuse
 * a packet id at once. The cost is that a member commits one batch for each round trip, so a large publish delays the
 * member's other clients. A publish of QoS 0 travels in the same batches, and is no cheaper to store.
 */
import { assert } from '../../../base/assert.ts'
import { type Layout, NUMBER, struct, TEXT } from '../../../base/encoding/layout.ts'
import { HOLDER_LEASE_MS } from '../../../base/limits.ts'
import type { NumberedRow } from '../rows/numbered-row.ts'
import type { RowTracker } from '../rows/rows.ts'

/** The operations of one member's connections. */
export interface HolderBatch<Item> {
  /** The broker group and id of the member. */
  readonly member: string
  /** A random number that the member replaces whenever it has lost its connections. */
  readonly incarnation: number
  /** The number of the batch, from 0. Batch 0 is empty, because a late repeat of it cannot be recognized. */
  readonly sequence: number
  readonly operations: readonly Item[]
}

export interface HolderFields<Result> {
  readonly member: string
  readonly incarnation: number
  /** The number of the last applied batch. `results` has the results of that batch. */
  sequence: number
  results: readonly Result[]
  /** When the lease expires, on the `timeWithLeader` clock; `LEASE_REVOKED` once the holder is lost. */
  leaseDue: number
}

const LEASE_REVOKED = 0

export function holderName(group: string, memberId: number): string {
  return `${group}/${memberId}`
}

/** Whether the holder's lease was revoked, after it expired or its member started a new incarnation. A revocation is final. */
export function isHolderLost({ fields }: { readonly fields: HolderFields<unknown> }): boolean {
  return fields.leaseDue === LEASE_REVOKED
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

/**
 * Applies a batch exactly once, by calling `apply`, and renews the holder's lease. Returns the results of the batch, or
 * `undefined` if the batch is out of sequence or its holder is lost.
 */
export function applyNumbered<Result, Holder extends NumberedRow<HolderFields<Result>>>(
  state: LeaseState,
  protocol: Holders<Result, Holder>,
  batch: BatchNumber,
  apply: (holder: Holder) => readonly Result[],
): readonly Result[] | undefined {
  const holder = holderOf(state, protocol, batch)
  if (holder === undefined || isHolderLost(holder)) return undefined
  const { fields } = holder
  if (batch.sequence === fields.sequence + 1) {
    fields.sequence++
    fields.results = apply(holder)
  } else if (batch.sequence !== fields.sequence) return undefined
  assert(fields.sequence === batch.sequence, 'the stored results are those of this batch')
  assert(!isHolderLost(holder), 'a revoked lease is never renewed')
  fields.leaseDue = state.timeWithLeader + HOLDER_LEASE_MS
  state.rows.touch(holder)
  return fields.results
}

/**
 * Finds the holder of a batch. The first batch of an incarnation creates the holder, and revokes the leases of the member's
 * earlier incarnations.
 */
function holderOf<Result, Holder extends NumberedRow<HolderFields<Result>>>(
  { rows, timeWithLeader }: LeaseState,
  protocol: Holders<Result, Holder>,
  { member, incarnation, sequence }: BatchNumber,
): Holder | undefined {
  const ofMember = [...protocol.holders.values()].filter(({ fields }) => fields.member === member)
  assert(ofMember.filter((one) => !isHolderLost(one)).length <= 1, 'a member has at most one lease')
  const known = ofMember.find(({ fields }) => fields.incarnation === incarnation)
  if (known !== undefined || sequence > 0) return known
  for (const earlier of ofMember) {
    earlier.fields.leaseDue = LEASE_REVOKED
    rows.touch(earlier)
  }
  const leaseDue = timeWithLeader + HOLDER_LEASE_MS
  const holder = protocol.newHolder({ member, incarnation, sequence, results: [], leaseDue })
  assert(!protocol.holders.has(holder.id), 'a holder id is used once')
  protocol.holders.set(holder.id, holder)
  return holder
}

/**
 * Revokes a holder's lease if it has expired, and ends some of its connections. `endConnections` returns how many remain; the
 * holder is deleted when none does.
 */
export function endHolder<Holder extends NumberedRow<HolderFields<unknown>>>(
  { rows, timeWithLeader }: LeaseState,
  holders: Map<number, Holder>,
  id: number,
  endConnections: (holder: Holder) => number,
): void {
  const holder = holders.get(id)
  if (holder === undefined || holder.fields.leaseDue > timeWithLeader) return
  holder.fields.leaseDue = LEASE_REVOKED
  rows.touch(holder)
  if (endConnections(holder) > 0) return
  holders.delete(id)
  rows.remove(holder)
}
