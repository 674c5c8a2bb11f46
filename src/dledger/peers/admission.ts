/**
 * Checks that a peer runs on its own, current data directory. A member that returns with an older or empty directory
 * has lost votes and acknowledged entries, and could help to elect a leader that lacks acknowledged messages.
 * An older copy is admitted if it sends a testimony, because it then enters doubt before it uses the connection
 * (rollback/rollback-guard.ts). Everything else is refused. Pure.
 */
import type { PeerGreeting, PeerIdentity, Verdict } from './api.ts'

/** The recorded identity of a peer. */
export interface RememberedPeer {
  readonly folderId: string
  /** The highest start count observed. */
  readonly startCount: number
  /** The process that presented that count. */
  readonly processId: string
}

/** The verdict, and the identity to record: the same object as before if nothing changed. */
export interface Admission {
  readonly verdict: Verdict
  readonly remember: RememberedPeer | undefined
}

/**
 * Checks a greeting whose cluster, group and member ids are valid. All connections of one process have the same start
 * count and process id. A start count already seen from another process indicates an older copy of the directory. A
 * peer that presents this member's directory id (`own`) runs on a copy of it.
 */
export function admit(
  remembered: RememberedPeer | undefined,
  greeting: PeerGreeting,
  own: Pick<PeerIdentity, 'folderId'>,
): Admission {
  const fault = faultOf(remembered, greeting, own)
  if (fault !== null) {
    const reason = `${fault}. Replace the member: stop it and put its own newest data folder back; when that is lost, it may only come back as a new member under a new id`
    return { verdict: { accepted: false, reason, folderRefused: true }, remember: remembered }
  }
  const known = remembered !== undefined && remembered.startCount >= greeting.startCount
  const { folderId, startCount, processId } = greeting
  return { verdict: { accepted: true }, remember: known ? remembered : { folderId, startCount, processId } }
}

function faultOf(
  remembered: RememberedPeer | undefined,
  greeting: PeerGreeting,
  own: Pick<PeerIdentity, 'folderId'>,
): string | null {
  const member = `Member ${greeting.fromId}`
  if (greeting.folderId === own.folderId) return `${member} runs on a copy of another member's data folder`
  if (remembered === undefined) return null
  if (greeting.folderId !== remembered.folderId) {
    return `${member} comes with data folder ${greeting.folderId}, but its folder is ${remembered.folderId}`
  }
  const older =
    greeting.startCount < remembered.startCount ||
    (greeting.startCount === remembered.startCount && greeting.processId !== remembered.processId)
  if (!older || greeting.testimony !== undefined) return null
  return `${member} comes with an older copy of its data folder (start ${greeting.startCount}, but start ${remembered.startCount} was seen before)`
}
