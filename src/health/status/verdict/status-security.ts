/** What `status` reports about the security of a group. Pure. */
import type { BrokerError } from '../../../base/errors.ts'
import { accessFailureOf } from '../../../client/errors/access-failure.ts'
import type { Denial, MemberFacts } from '../status-facts.ts'

/** Each distinct note once, with the members that report it. `cli` is the command that starts the CLI. */
export function securityNotesOf(members: readonly MemberFacts[], cli: string): string[] {
  const notes = new Set(members.flatMap(({ status }) => status?.securityNotes ?? []))
  return [...notes].map((note) => {
    const ids = members.filter(({ status }) => status?.securityNotes.includes(note)).map(({ id }) => id)
    return `member${ids.length === 1 ? '' : 's'} ${ids.join(', ')}: ${note.replaceAll('dledger-cli', () => cli)}`
  })
}

/** Why a server that is running did not serve a call; `undefined` for any other failure. */
export function denialOf(error: BrokerError): Denial | undefined {
  const failure = accessFailureOf(error)
  if (failure === undefined) return undefined
  return failure === 'unauthenticated' || failure === 'denied' ? 'credentials' : 'tls'
}
