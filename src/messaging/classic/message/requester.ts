/** The return address of a request in request-reply messaging. Pure. */
import { ownedClientId } from '../../../base/access/client-id.ts'

/** Marks a REPLY_TO_CLIENT that holds an owned client id. Clients begin their ids with an address or a host name. */
export const OWNED_REQUESTER = 'user:'
/** Where the value of REPLY_TO_CLIENT begins in a message's properties, unless it is owned already. */
const BARE_REQUESTER = new RegExp(`(?<=(?:^|\u0002)REPLY_TO_CLIENT\u0001)(?!${OWNED_REQUESTER})`, 'g')

/**
 * Writes the sender's user into the return address of a request. The responder copies the address, so the reply can reach
 * only that user, even if another user presents the same client id.
 */
export function withOwnedRequester(properties: string, user: string): string {
  if (!properties.includes('REPLY_TO_CLIENT')) return properties
  return properties.replace(BARE_REQUESTER, () => OWNED_REQUESTER + ownedClientId(user, ''))
}
