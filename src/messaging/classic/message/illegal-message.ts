/** The refusal of a message that no broker group would store. Pure. */
import { BrokerError } from '../../../base/errors.ts'

/** A producer receives it as MESSAGE_ILLEGAL, which it does not retry. */
export class IllegalMessage extends BrokerError {
  constructor(message: string) {
    super('BAD_REQUEST', message, { detail: 'illegal-message' })
  }
}
