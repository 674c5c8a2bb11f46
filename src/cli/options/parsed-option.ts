/** Options whose parser belongs to `ops`. */
import { InvalidArgumentError } from 'commander'
import { UsageError } from '../../ops/exit-codes.ts'

/** Adapts a parser that throws `UsageError` to commander, which then names the option in the message. */
export function parsedBy<Value>(parse: (text: string) => Value): (text: string) => Value {
  return (text) => {
    try {
      return parse(text)
    } catch (error) {
      throw error instanceof UsageError ? new InvalidArgumentError(error.message) : error
    }
  }
}
