/** Errors as one sentence for a person. */
import { BrokerError, messageOf } from '../../base/errors.ts'
import { hasCode } from '../../store/has-code.ts'

/** The words of an error; for one of ours that should not be, the stack too, because it is a bug. */
export function sentenceOf(error: unknown): string {
  if (error instanceof BrokerError) return error.message
  if (hasCode(error, 'EACCES') && process.getuid?.() !== 0)
    return `${messageOf(error)}: run the command as the owner of that file, or as root`
  return error instanceof Error && process.env['DLEDGER_DEBUG'] === undefined
    ? `${messageOf(error)} (set DLEDGER_DEBUG=1 for a stack trace)`
    : String(error instanceof Error ? error.stack : error)
}
