/** The balance of a consumer group in `group describe`. */
import { countText } from '../../ops/format.ts'
import type { GroupBalance } from '../../rpc/generated/admin-types.ts'

/** One line, which leaves out the rarer endings that never occurred; none if the balance is unknown. */
export function balanceLines(balance: GroupBalance | undefined): string[] {
  if (balance === undefined) return []
  const { entered, waiting, inFlight, acknowledged, filtered, deadLettered, expired, skipped, lost } = balance
  const endings = [
    [filtered, 'filtered out'],
    [deadLettered, 'dead-lettered'],
    [expired, 'expired'],
    [skipped, 'skipped on request'],
    [lost, 'lost'],
  ] as const
  const terms = [
    `${waiting} waiting`,
    `${inFlight} in flight`,
    `${acknowledged} acknowledged`,
    ...endings.filter(([count]) => count > 0).map(([count, what]) => `${count} ${what}`),
  ]
  return [`Balance: ${countText(entered, 'message')} entered = ${terms.join(' + ')}.`]
}
