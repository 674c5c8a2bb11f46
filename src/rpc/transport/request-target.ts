/** Normalizes the target of an HTTP/1 request. */

const ORIGIN = /^https?:\/\/[^/?]*\/?/i

/** The path and the query, not decoded. A server must also accept a whole URL (RFC 9112, 3.2.2). */
export function originFormOf(target: string): string {
  return target.replace(ORIGIN, '/')
}
