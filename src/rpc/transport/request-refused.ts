/** A request that the server itself refuses, before a handler sees it. */
import { GrpcCode, GrpcFailure, type NotTakenReason } from '../service.ts'
import { CODE_KEY, OUTCOME_KEY } from '../status.ts'

const CODES = { tooLarge: 'BAD_REQUEST', busy: 'BUSY', unauthenticated: 'FORBIDDEN' } as const

/** RESOURCE_EXHAUSTED or UNAUTHENTICATED, outcome `none`, unless the `Method` has a `notTaken` reply. */
export class RequestRefused extends GrpcFailure {
  readonly reason: NotTakenReason

  constructor(reason: NotTakenReason, message: string) {
    super(reason === 'unauthenticated' ? GrpcCode.UNAUTHENTICATED : GrpcCode.RESOURCE_EXHAUSTED, message, {
      metadata: { [CODE_KEY]: CODES[reason], [OUTCOME_KEY]: 'none' },
    })
    this.name = 'RequestRefused'
    this.reason = reason
  }
}

/** The refusal of a message whose prefix announces more than `bytesMax`. */
export function messageTooLarge(bytes: number, bytesMax: number): RequestRefused {
  return new RequestRefused('tooLarge', `a message of ${bytes} bytes is larger than ${bytesMax}`)
}

/** The refusal of a call on a connection beyond the connection limit. */
export function tooManyConnections(): RequestRefused {
  return new RequestRefused('busy', 'the server has reached its limit of client connections')
}

/** A plain HTTP request that the port cannot read. */
export class UnreadableRequest extends Error {
  readonly reason: 'malformed' | 'headersTooLarge' | 'unsupportedCoding'

  constructor(reason: UnreadableRequest['reason'], message: string) {
    super(message)
    this.reason = reason
  }
}

export function headersTooLarge(bytesMax: number): UnreadableRequest {
  return new UnreadableRequest(
    'headersTooLarge',
    `the URL and the headers have at most ${bytesMax} bytes together`,
  )
}
