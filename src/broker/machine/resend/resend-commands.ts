/** The commands of `produce --resend`. */
import { CHECK_END, type Origin } from './origin-set.ts'

export const RESENT_KINDS = ['send', 'sendToQueue', 'append'] as const

/** Stores the items whose origins are new to the target, in order. It ends before an item that is refused. */
export interface Resend {
  readonly type: 'resend'
  /** The `targetOf` of the topic or ledger, so that an operator can also send a line to another one. */
  readonly target: number
  readonly kind: (typeof RESENT_KINDS)[number]
  /** `body` is that of a command of `kind` with one message or entry. An empty body only records the origin. */
  readonly items: readonly { readonly origin: Origin; readonly body: Uint8Array }[]
}

/** Records the sends that another history has recalled. */
export interface NoteRecalls {
  readonly type: 'noteRecalls'
  readonly sends: readonly Origin[]
}

export interface Resent {
  readonly type: 'resent'
  readonly count: number
}

/** What the record of resends holds for an origin that was sent to `target`. */
export function resentKey(target: number, { position, check }: Origin): Origin {
  return { position, check: (check + target) % CHECK_END }
}
