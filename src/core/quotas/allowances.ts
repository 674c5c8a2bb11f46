/** Divides a quota among the members of a broker group by their demands, with max-min fairness. Pure. */
import { sum } from '../../base/collections.ts'

/** Rule: the allowances add up to `limit`. What no member demands is divided evenly, as headroom. */
export function divideRate(limit: number, demands: readonly number[]): number[] {
  const shares = fairShares(limit, demands, (share) => share)
  const headroom = Math.max(0, limit - sum(shares)) / demands.length
  return shares.map((share) => share + headroom)
}

/**
 * Each member may use all free connections, because a small quota cannot be split in advance. If several do so at once, the
 * next division takes the excess back.
 */
export function divideConnections(limit: number, open: readonly number[]): number[] {
  const free = limit - sum(open)
  return free >= 0 ? open.map((count) => count + free) : fairShares(limit, open, Math.floor)
}

/** Meets the smallest demands first, each up to an equal part of what is left. */
function fairShares(limit: number, demands: readonly number[], round: (share: number) => number): number[] {
  const shares = demands.map(() => 0)
  const ascending = [...demands.entries()].sort(([, one], [, other]) => one - other)
  let left = limit
  for (const [served, [member, demand]] of ascending.entries()) {
    const share = Math.min(demand, round(left / (demands.length - served)))
    shares[member] = share
    left -= share
  }
  return shares
}
