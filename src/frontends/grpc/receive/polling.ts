/**
 * Computes how long an empty receive waits. It differs from RocketMQ's `ReceiveMessageActivity` in two ways:
 * - The requested time is honoured, whereas RocketMQ clamps it to between 5 and 20 s.
 * - A near deadline shortens the wait, whereas RocketMQ refuses the call. The response must arrive in time, although
 *   one official client sets its deadline to the polling time itself and another connects within that time.
 *
 * Pure.
 */
import {
  ANSWER_BEFORE_DEADLINE_MS,
  POLLING_MS_DEFAULT,
  POLLING_MS_MAX,
  POLLING_MS_MIN,
} from '../../../base/limits.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import { refuse } from '../../../messaging/refusal.ts'

/** Half the official clients' request timeout. It is subtracted from the deadline if no polling time is given. */
const REQUEST_TIMEOUT_HALF_MS = 1500
/** Older clients do not know ILLEGAL_POLLING_TIME. Versions are compared as strings, as in RocketMQ. */
const POLLING_CODE_SINCE = '5.0.3'

export interface PollingQuestion {
  /** `long_polling_timeout` of the request; `undefined` when it has none. */
  readonly askedMs: number | undefined
  /** The time until the client's deadline; Infinity without one. */
  readonly remainingMs: number
  readonly clientVersion: string
}

/**
 * Milliseconds until an empty response is due. Throws `Refusal` ILLEGAL_POLLING_TIME (BAD_REQUEST for old clients) if
 * the polling time is at least `POLLING_MS_MIN` and the deadline leaves no time to wait.
 */
export function pollingMs({ askedMs, remainingMs, clientVersion }: PollingQuestion): number {
  const polling =
    askedMs === undefined
      ? Math.min(Math.max(POLLING_MS_MIN, remainingMs - REQUEST_TIMEOUT_HALF_MS), POLLING_MS_DEFAULT)
      : Math.min(Math.max(0, askedMs), POLLING_MS_MAX)
  if (polling >= POLLING_MS_MIN && remainingMs <= ANSWER_BEFORE_DEADLINE_MS) {
    const old = clientVersion < POLLING_CODE_SINCE
    refuse(
      old ? Code.BAD_REQUEST : Code.ILLEGAL_POLLING_TIME,
      `the deadline is in ${Math.trunc(remainingMs)} ms, before the polling time of ${polling} ms is over`,
    )
  }
  return Math.max(0, Math.min(polling, remainingMs - ANSWER_BEFORE_DEADLINE_MS))
}
