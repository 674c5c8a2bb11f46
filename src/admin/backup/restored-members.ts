/**
 * The member ids of a restored group. After `member replace`, only the new member's configuration has its id, so the
 * configurations of a group disagree. A restore at the saved addresses therefore takes the ids from the backup. Pure.
 */
import type { KnownMember } from '../../dledger/membership/known-members.ts'
import type { MemberAddresses } from '../../dledger/membership/member-details.ts'
import type { SavedPeer } from '../../dledger/snapshot/snapshot-frames.ts'

/** The field of the last frame that records the voters. It is left out unless all their addresses are known. */
export function savedPeers(members: readonly KnownMember[]): { readonly peers?: readonly SavedPeer[] } {
  const peers = members.filter(({ role }) => role === 'voter').map(({ id, peer }) => ({ id, peer }))
  return peers.length > 0 && peers.every(({ peer }) => peer !== '') ? { peers } : {}
}

/**
 * The members of `file`, in its order, with their saved ids. `undefined` if the file applies as it is: it has the
 * saved ids, or it describes another group, with other addresses or with a new id at every address.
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
