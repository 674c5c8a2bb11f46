/**
 * Receipt handles, recall handles and transaction ids in a cluster: `HANDLE.GROUP`. The handle itself is base64url, which has
 * no dot. One without a group belongs to the group that the client talks to.
 *
 * Pure.
 */

/** The handle with the name of the broker group that issued it. */
export function withGroup(handle: string, group: string): string {
  return `${handle}.${group}`
}

/** The broker group that a handle names; `undefined` if it names none. */
export function groupOfHandle(text: string): string | undefined {
  const dot = text.indexOf('.')
  return dot < 0 ? undefined : text.slice(dot + 1)
}

/** The handle as its group's codec reads it. */
export function withoutGroup(text: string): string {
  const dot = text.indexOf('.')
  return dot < 0 ? text : text.slice(0, dot)
}
