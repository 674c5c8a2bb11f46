/** Checks the permissions of a stored session, which may have no connection. */
import type { AccessControl } from '../../../auth/access-control.ts'
import type { Permission } from '../../../auth/permission.ts'
import { AccessRefusal } from '../../../auth/refusal.ts'
import { hostOf } from '../../../auth/source-address.ts'
import type { Session, Subscription } from '../../../broker/api/mqtt.ts'
import { toSubscribe } from './client-permissions.ts'

/** Why the session's user is refused at its last address. A session without an owner is never refused. */
export function sessionRefusal(
  access: AccessControl,
  { fields }: Session,
  needs: readonly Permission[],
): AccessRefusal | undefined {
  if (access.mode !== 'enforce' || fields.user === '') return undefined
  const caller = access.principalOf(fields.user, hostOf(fields.address))
  return caller instanceof AccessRefusal ? caller : access.authorize(caller, needs)
}

/** Why a subscription is suspended; empty if it is not. */
export function suspensionOf(access: AccessControl, { session, text }: Subscription): string {
  return sessionRefusal(access, session, toSubscribe(text, session.fields.clientId))?.message ?? ''
}
