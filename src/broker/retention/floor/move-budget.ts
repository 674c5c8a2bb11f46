/** Divides the move budget among consumer groups with max-min fairness (progressive filling). */

/** An amount of messages. Copies cost log space by `bytes` and memory by `count`. */
export interface Budget {
  readonly bytes: number
  readonly count: number
}

/** Spends at most `share` on a group's next messages. `isSatisfied`: the group needs no more. */
export type Demand = (share: Budget) => Promise<{ readonly used: Budget; readonly isSatisfied: boolean }>

/**
 * Offers every demand an equal share, and repeats that with what is left. A demand of at most an equal share is
 * therefore always satisfied, whatever the others ask for. The total never exceeds `budget`.
 */
export async function shareBudget(budget: Budget, demands: readonly Demand[]): Promise<void> {
  let { bytes, count } = budget
  const offer = async (demand: Demand, share: Budget): Promise<boolean> => {
    const { used, isSatisfied } = await demand(share)
    bytes -= used.bytes
    count -= used.count
    return isSatisfied
  }
  let open = demands
  while (open.length > 0) {
    const share = { bytes: bytes / open.length, count: count / open.length }
    const bytesBefore = bytes
    const unsatisfied: Demand[] = []
    for (const demand of open) if (!(await offer(demand, share))) unsatisfied.push(demand)
    if (bytes === bytesBefore && unsatisfied.length === open.length) break
    open = unsatisfied
  }
  // The remainder is too small to divide, but may still hold a message.
  for (const demand of open) await offer(demand, { bytes, count })
}
