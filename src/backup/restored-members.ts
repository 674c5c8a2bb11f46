/**
 * The member ids of a restored group. After `member replace`, only the new member's configuration has its id, so the
 * configurations of a group disagree. A restore at the saved addresses therefore takes the ids from the backup. Pure.
 */
import type { KnownMember } from '../dledger/membership/known-members.ts'
import type { MemberAddresses } from '../dledger/membership/member-details.ts'
import type { SavedPeer } from '../dledger/snapshot/backup-frames.ts'

/** The `peers` field of a backup's last frame, which lists the voters. The field is omitted if a voter's address is unknown. */
export function savedPeers(members: readonly KnownMember[]): { readonly peers?: readonly SavedPeer[] } {
  const peers = members.filter(({ role }) => role === 'voter').map(({ id, peer }) => ({ id, peer }))
  return peers.length > 0 && peers.every(({ peer }) => peer !== '') ? { peers } : {}
}

/**
 * Gives each member of the configuration `file` the id that the backup recorded for its address. Returns `undefined` if the
 * file already has those ids, or describes another group, with other addresses or with a new id at every address.
 */
export function withSavedIds(
  file: readonly MemberAddresses[],
  saved: readonly SavedPeer[],
): readonly MemberAddresses[] | undefined {
  const members = file.flatMap((member) =>
    saved.filter(({ peer }) => peer === member.peer).map(({ id }) => ({ ...member, id })),
  )
  if (members.length !== file.length || members.length !== saved.length) return undefined
  const hasSavedIds = saved.every(({ id }) => file.some((member) => member.id === id))
  const isSameGroup = members.some(({ id }, at) => id === file[at]?.id)
  return isSameGroup && !hasSavedIds ? members : undefined
}

/** What the operator must do with the configuration `path` of member `id` after a restore, in sentences. */
export function configurationSteps(
  file: readonly MemberAddresses[],
  id: number,
  saved: readonly SavedPeer[],
  path: string,
): string[] {
  const own = withSavedIds(file, saved)?.[file.findIndex((member) => member.id === id)]
  if (own !== undefined) {
    if (own.id === id) return []
    return [
      `The saved group had member ${own.id} at ${own.peer}. Before you start this member, change "id: ${id}" to "id: ${own.id}" in ${path}, both at the top and under "members".`,
    ]
  }
  const isSaved = (member: SavedPeer): boolean =>
    saved.some((one) => one.id === member.id && one.peer === member.peer)
  if (!file.some(isSaved) || (file.every(isSaved) && file.length === saved.length)) return []
  const text = (members: readonly SavedPeer[]): string =>
    members.map((one) => `${one.id} at ${one.peer}`).join(', ')
  return [
    `${path} lists ${text(file)}, but the saved group had ${text(saved)}. Every member's configuration must list the same under "members". If this one is outdated, correct it, run "dledger-cli data set-aside" and restore again.`,
  ]
}
