/** The command 131 noteRepeats, which records dropped repeats for traces. `apply` ignores it. */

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
