/**
 * Divides the quota for kept data among owners that may hold more than admission has granted them. Pure.
 *
 * An *overrun* is the part of an owner's data that is not charged to the quota. It takes no room from other owners, and
 * its owner is refused until all of its data fits again.
 *
 * Rule: the charged bytes never exceed the quota.
 * Rule: sends and failovers never increase the number of owners in overrun, because the ascending order charges as many
 * owners in full as any order can. Admission lets no owner grow beyond the quota. The total therefore stays within the
 * quota, plus for each owner in overrun the quota or the owner's size, whichever is larger.
 *
 * A new leader treats all existing data as admitted. Reserving room for the other owners at every failover would let
 * the total grow without a bound.
 */
import { fitsShare } from '../../../base/access/fair-share.ts'
import { assert } from '../../../base/assert.ts'

/** An owner with less room than this share of the quota has filled its share, and does not block the growth of others. */
const ROOM_SHARE_MIN = 1 / 256

export interface Holding<Owner> {
  readonly owner: Owner
  readonly bytes: number
  /** What the owner was charged before, plus what admission has granted since. A new leader treats all bytes as granted. */
  readonly grantedBytes: number
  /** The owner stands for many, such as all ledgers. Admission gives each of them a share, so together they may exceed one. */
  readonly hasManyShares?: boolean
}

interface Charge<Owner> extends Holding<Owner> {
  chargedBytes: number
}

/** The size of the overrun of each owner that has one. */
export function overrunsOf<Owner>(holdings: readonly Holding<Owner>[], quota: number): Map<Owner, number> {
  const charges = holdings.map((one) => ({ ...one, chargedBytes: Math.min(one.bytes, one.grantedBytes) }))
  if (totalOf(charges) > quota) chargeAscending(charges, quota)
  absorbGrowth(charges, quota)
  assert(totalOf(charges) <= quota, 'the charged bytes fit the quota')
  return new Map(charges.filter(isOverrun).map((one) => [one.owner, excessOf(one)]))
}

/** The owners that do not fit are together charged half of what the smaller ones leave. */
function chargeAscending(charges: readonly Charge<unknown>[], quota: number): void {
  const unfit: Charge<unknown>[] = []
  let freeBytes = quota
  for (const charge of charges.toSorted((one, other) => one.chargedBytes - other.chargedBytes)) {
    if (charge.chargedBytes <= freeBytes) freeBytes -= charge.chargedBytes
    else unfit.push(charge)
  }
  for (const charge of unfit) charge.chargedBytes = Math.floor(freeBytes / 2 / unfit.length)
}

/** Charges an owner in full if that fits its share, and every other owner that has room still has some afterwards. */
function absorbGrowth(charges: readonly Charge<unknown>[], capacity: number): void {
  let total = totalOf(charges)
  const leastRoom = { capacity, total, growth: ROOM_SHARE_MIN * capacity }
  const descending = charges
    .filter((one) => isOverrun(one) || fitsShare(leastRoom, one.bytes))
    .sort((one, other) => other.bytes - one.bytes)
  for (const charge of charges.filter(isOverrun).sort((one, other) => excessOf(one) - excessOf(other))) {
    const [before, growth] = [{ capacity, total }, excessOf(charge)]
    const fits =
      charge.hasManyShares === true
        ? total + growth + leastRoom.growth <= capacity
        : fitsShare({ ...before, growth }, charge.chargedBytes)
    if (!fits) continue
    // The largest owner with room is the first to lose it.
    const largest = descending.find((other) => !isOverrun(other) && fitsShare(before, other.bytes))
    if (largest !== undefined && !fitsShare({ capacity, total: total + growth }, largest.bytes)) continue
    charge.chargedBytes = charge.bytes
    total += growth
  }
}

function excessOf({ bytes, chargedBytes }: Charge<unknown>): number {
  return bytes - chargedBytes
}

function isOverrun(charge: Charge<unknown>): boolean {
  return excessOf(charge) > 0
}

function totalOf(charges: readonly Charge<unknown>[]): number {
  return charges.reduce((sum, { chargedBytes }) => sum + chargedBytes, 0)
}
