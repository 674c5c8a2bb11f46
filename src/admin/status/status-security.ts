/** What `status` reports about the security of a group. Pure. */
import type { MemberFacts } from './status-facts.ts'

/** Each distinct note once, with the members that report it. `cli` is the command that starts the CLI. */
export function securityNotesOf(members: readonly MemberFacts[], cli: string): string[] {
  const notes = new Set(members.flatMap(({ status }) => status?.securityNotes ?? []))
  return [...notes].map((note) => {
    const ids = members.filter(({ status }) => status?.securityNotes.includes(note)).map(({ id }) => id)
    return `member${ids.length === 1 ? '' : 's'} ${ids.join(', ')}: ${note.replaceAll('dledger-cli', () => cli)}`
  })
}
