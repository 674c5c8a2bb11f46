/** An authorized call on its way to a leader. */
import type { Admission } from '../../routing/admission.ts'
import type { Deadline } from '../../routing/deadline.ts'
import type { LeaderCall, LeaderOperation } from '../leader-operation.ts'

/** Turns a result into the caller's reply. The stored messages of the result are valid only during the call. */
export type Encode<Request, Result, Reply> = (result: Result, request: Request) => Reply

export interface RequestOfCall<Request> extends Pick<LeaderCall, 'client' | 'requestKey' | 'isConfined'> {
  readonly request: Request
}

/** The time and the memory of a call. */
export interface CallLimits {
  readonly deadline: Deadline
  /** Counts the call, as `count` requests of `bytes` in all, until it and all its attempts have finished. */
  readonly admission: Admission
  readonly count: number
  readonly bytes: number
}

export interface OperationCall<Request, Result, Reply = Result> extends RequestOfCall<Request>, CallLimits {
  readonly operation: LeaderOperation<Request, Result>
  readonly encode: Encode<Request, Result, Reply>
  /** Subtracted from the remaining time that is reported to the leader. */
  readonly reserveMs: number
  /** See `Operation.orderKey`. */
  readonly orderKey: string | undefined
  /** See `RetriedCall.givesUp`. */
  readonly givesUp: ((mayHaveWorked: boolean) => boolean) | undefined
  /** Called if the call has failed although an attempt may have succeeded, with the result if one is known. */
  readonly onLost: ((result: Result | undefined, brokerGroup: string) => void) | undefined
}

/** The `Encode` of a caller that wants the result itself. Not for a result with stored messages. */
export function unchanged<Result>(result: Result): Result {
  return result
}

/** A call of another operation for the same client, within the same limits. */
export function callOf<Request, Result>(
  parent: Omit<OperationCall<unknown, unknown>, 'operation' | 'encode' | 'onLost'>,
  operation: LeaderOperation<Request, Result>,
  request: Request,
): OperationCall<Request, Result> {
  return { ...parent, operation, request, encode: unchanged, onLost: undefined }
}
