/** The error for a request that breaks a rule of messaging. Pure. */
import { BytesError } from '../base/bytes.ts'
import { BrokerError, type ErrorCode } from '../base/errors.ts'
import { asBrokerError } from '../base/health/defects.ts'

/** Refines the error code with the status that RocketMQ has for the rule, which gRPC and HTTP clients get. */
export class Refusal extends BrokerError {
  /** A `Code` of apache.rocketmq.v2. */
  readonly status: number

  constructor(status: number, message: string, code: ErrorCode = 'BAD_REQUEST') {
    super(code, message)
    this.name = 'Refusal'
    this.status = status
  }
}

/** Throws `Refusal`. */
export function refuse(status: number, message: string): never {
  throw new Refusal(status, message)
}

/** Converts whatever a request has thrown. An unexpected error is reported as a defect. */
export function requestErrorOf(error: unknown): BrokerError {
  if (error instanceof BytesError) return new BrokerError('BAD_REQUEST', error.message, { cause: error })
  return asBrokerError(error)
}
