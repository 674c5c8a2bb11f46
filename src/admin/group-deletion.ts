/** The warnings for deleting a consumer group that is still in use. Pure. */

const CLIENTS_NAMED_MAX = 3

/**
 * One sentence for consumers that are connected and one for members that could not be asked; empty when the group was
 * idle. `autoCreate` is the setting `groups.autoCreate`.
 */
export function deletionWarnings(
  group: string,
  {
    clientIds,
    unreachable,
  }: { readonly clientIds: readonly string[]; readonly unreachable: readonly number[] },
  autoCreate: boolean,
): string[] {
  const effect = autoCreate
    ? 'A running consumer creates the group again with default settings and can receive acknowledged messages again.'
    : 'A running consumer fails until the group is created again.'
  const remedy = 'Stop the consumers before you delete a group.'
  const warnings: string[] = []
  const ids = [...new Set(clientIds)]
  if (ids.length > 0) {
    const count = ids.length === 1 ? '1 connected client' : `${ids.length} connected clients`
    const named = ids.slice(0, CLIENTS_NAMED_MAX).join(', ') + (ids.length > CLIENTS_NAMED_MAX ? ', ...' : '')
    warnings.push(`Consumer group ${group} has ${count} (${named}). ${effect} ${remedy}`)
  }
  if (unreachable.length > 0) {
    const members = `${unreachable.length === 1 ? 'Member' : 'Members'} ${unreachable.join(', ')}`
    warnings.push(`${members} could not be asked for consumers of group ${group}. ${effect}`)
  }
  return warnings
}
