/**
 * The one rule of client identity. A client chooses its id freely, so an id belongs to the user who presents it, and two
 * users who present the same id are two clients. Whatever is kept for a client, or addressed to it, uses its owned id.
 */
import { BrokerError } from '../errors.ts'

/** The suffix of the client ids of HTTP requests. Members of 1.0.0 recognize a client without a session by it. */
export const HTTP_CLIENT_ID = '<http>'
/** The id of sends whose message ids are idempotency keys. It is part of their identity for deduplication. */
export const KEYED_CLIENT_ID: string = `<keyed>${HTTP_CLIENT_ID}`

/** `user/id`. A user name has no slash, so the id of one user is never that of another. */
export function ownedClientId(user: string | undefined, clientId: string): string {
  return user === undefined ? clientId : `${user}/${clientId}`
}

/** The inverse of `ownedClientId`, for an id that is known to have an owner. */
export function splitClientId(owned: string): { readonly user: string; readonly clientId: string } {
  const slash = owned.indexOf('/')
  return { user: owned.slice(0, Math.max(0, slash)), clientId: owned.slice(slash + 1) }
}

/**
 * The user behind an id that a request gives without its owner, from the clients that present it. Throws FORBIDDEN if
 * they are of several users, because choosing one could hand the other's data to an impostor.
 */
export function soleOwner(clients: readonly { readonly user?: string | undefined }[]): string | undefined {
  const users = new Set(clients.flatMap(({ user }) => user ?? []))
  if (users.size > 1) throw new BrokerError('FORBIDDEN', 'clients of several users present this client id')
  return [...users][0]
}
