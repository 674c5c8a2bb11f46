/**
 * The statuses for an invalid receipt handle. Each message contains the name of the code, because official clients put
 * only the number and the message into their errors, and applications match on the name.
 */
import { Code } from '../../../rpc/generated/apache-enums.ts'
import { refuse } from '../../../messaging/refusal.ts'
import type { ClientStatus } from '../../../messaging/status.ts'

const CAUSES = {
  unreadable: 'is not readable',
  otherGroup: 'belongs to another group',
  otherTopic: 'belongs to another topic',
  expired: 'is from an earlier delivery, or has expired',
} as const

/** The status for a handle that is invalid for the given cause. */
export function invalidHandle(cause: keyof typeof CAUSES): ClientStatus {
  const message = `INVALID_RECEIPT_HANDLE: the receipt handle ${CAUSES[cause]}`
  return { code: Code.INVALID_RECEIPT_HANDLE, message }
}

/** Throws that status as a `Refusal`. */
export function refuseHandle(cause: keyof typeof CAUSES): never {
  const { code, message } = invalidHandle(cause)
  return refuse(code, message)
}
