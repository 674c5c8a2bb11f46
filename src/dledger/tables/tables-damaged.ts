/** Damage of the table store. The member stops serving, and its owner reopens it with rebuilt tables. */
import { BrokerError } from '../../base/errors.ts'

export class TablesDamaged extends BrokerError {
  constructor(reason: string, cause?: unknown) {
    super('DATA_DAMAGED', `The tables are damaged: ${reason}.`, { cause })
  }
}

/** Whether an error of the table store, or of loading a machine from it, means corruption. */
export function isCorruption(error: unknown): error is BrokerError {
  return error instanceof BrokerError && error.code === 'DATA_DAMAGED'
}
