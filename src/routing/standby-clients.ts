/** Leads the clients of a standby to the active site. */
import { isStandby, type KnownMember } from '../dledger/membership/known-members.ts'

/** Why clients should use another member; `undefined` unless this member is a standby. */
export function standbyNotice(members: readonly KnownMember[], ownId: number): string | undefined {
  if (!members.some((member) => member.id === ownId && isStandby(member))) return undefined
  const site = members.find(({ role }) => role === 'voter')?.site
  return `this member is a standby: connect to ${site ? `site ${site}` : 'the active site'}`
}
