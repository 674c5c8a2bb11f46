/** How the programs end. Scripts and service managers read these numbers. */
import { InvariantError } from '../base/assert.ts'
import { BrokerError, type ErrorCode } from '../base/errors.ts'
import { hasCode } from '../store/has-code.ts'

/** Errors that starting again does not mend. */
const CONFIG_CODES: readonly ErrorCode[] = ['CONFIG_INVALID', 'FOLDER_REFUSED', 'DATA_DAMAGED']
/** Causes of such an error that can pass by themselves: an address, a name or the time comes late at boot, or a resource is freed. */
const TRANSIENT_CAUSES = [
  'EADDRNOTAVAIL',
  'ENODEV',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EAI_FAIL',
  'CERT_NOT_YET_VALID',
  'EADDRINUSE',
  'EMFILE',
  'ENFILE',
  'ENOBUFS',
  'ENOMEM',
  'ENOSPC',
  'EDQUOT',
]

export const EXIT = {
  ok: 0,
  /** The operation failed. */
  failed: 1,
  /** The command line is wrong (EX_USAGE). */
  usage: 64,
  /** The configuration, the folder or the Node is wrong: starting again does not help (EX_CONFIG). */
  config: 78,
  /** A rule of ours is broken: the process no longer trusts itself (EX_SOFTWARE). */
  invariant: 70,
} as const

/** The command line asks for what makes no sense. `message` says what to give. */
export class UsageError extends BrokerError {
  constructor(message: string) {
    super('BAD_REQUEST', message)
    this.name = 'UsageError'
  }
}

/** Runs a check of the command line, and reports its refusal as a `UsageError`. */
export function asUsage<Value>(check: () => Value): Value {
  try {
    return check()
  } catch (error) {
    throw error instanceof BrokerError ? new UsageError(error.message) : error
  }
}

/** The code with which a program ends after this error. */
export function exitCodeOf(error: unknown): number {
  if (error instanceof InvariantError) return EXIT.invariant
  if (error instanceof UsageError) return EXIT.usage
  if (!(error instanceof BrokerError) || !CONFIG_CODES.includes(error.code)) return EXIT.failed
  return TRANSIENT_CAUSES.some((code) => hasCode(error.cause, code)) ? EXIT.failed : EXIT.config
}
