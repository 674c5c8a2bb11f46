/** A member survives a diverged history and a second leader of its term, so a run must look for both in the logs. */
import { existsSync } from 'node:fs'
import type { Member } from '../../harness/member.ts'

const BREACH = /DATA LOSS[^"]*|"cause":"twoLeaders"/

/** Throws if a member on this host has logged either. */
export function checkSingleHistory(members: readonly Member[]): void {
  for (const member of members) {
    const breach = existsSync(member.logFile) ? BREACH.exec(member.log()) : null
    if (breach !== null)
      throw new Error(`member ${member.id} saw that votes or entries were lost: ${breach[0]}`)
  }
}
