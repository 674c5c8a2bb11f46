/** Receipt handles as clients see them: in a cluster they name the broker group that issued them. */
import { groupOfHandle, withGroup, withoutGroup } from '../../../base/cluster/group-handle.ts'
import { encodeReceiptHandle, parseReceiptHandle } from '../../../broker/api/delivery.ts'
import type { Receipt } from '../../../broker/api/state.ts'
import type { LeaderContext } from '../leader-context.ts'

type Issuer = Pick<LeaderContext, 'view' | 'brokerName' | 'deliveryMask'>

/** Encodes the handle of a delivery by this broker group. */
export function issueHandle({ view, brokerName, deliveryMask }: Issuer, receipt: Receipt): string {
  const handle = encodeReceiptHandle({ ...receipt, attempt: deliveryMask.issue(receipt) })
  return view.brokerGroups.groups.size === 0 ? handle : withGroup(handle, brokerName)
}

/** `undefined` for a handle that is unreadable or names another broker group. */
export function readHandle({ brokerName, deliveryMask }: Issuer, text: string): Receipt | undefined {
  if ((groupOfHandle(text) ?? brokerName) !== brokerName) return undefined
  const receipt = parseReceiptHandle(withoutGroup(text))
  return receipt && deliveryMask.read(receipt)
}
