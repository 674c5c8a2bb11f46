/** The command 131 noteRepeats, which records dropped repeats for traces. `apply` ignores it. */
import { list, NUMBER, optional, struct } from '../../../base/encoding/layout.ts'

/** The identity in the stored header of the message that was repeated. */
export interface RepeatedIdentity {
  /** `undefined` for an MQTT publish without a stored receipt, of which only the fingerprint is known. */
  readonly identityA: number | undefined
  readonly identityB: number
}

export interface NoteRepeats {
  readonly type: 'noteRepeats'
  readonly originals: readonly RepeatedIdentity[]
}

export const REPEATED_IDENTITIES = list(
  struct<RepeatedIdentity>({ identityA: optional(NUMBER), identityB: NUMBER }),
)
