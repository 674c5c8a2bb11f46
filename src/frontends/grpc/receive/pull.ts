/**
 * PullMessage on the client's member: computes the wait, and retries at the current leader until the deadline. An empty
 * response means that the leader had no messages. An unreachable leader or a shutdown is reported as an error.
 */
import { ANSWER_BEFORE_DEADLINE_MS, POLLING_MS_MAX } from '../../../base/limits.ts'
import type { Clock } from '../../../base/ports.ts'
import type { CallContext, ServerStreamMethod } from '../../../rpc/service.ts'
import type { Admission } from '../../../routing/admission.ts'
import type { CallerAccess } from '../access/caller-access.ts'
import { headOf } from '../caller.ts'
import { pullRequests } from '../codecs.ts'
import { durationMs } from '../../../rpc/durations.ts'
import type { ParkedPolls } from './parked-polls.ts'
import { Deadline } from '../../../routing/deadline.ts'
import { pullParametersOf } from './pull-message.ts'
import type { RequestKeys } from '../../../routing/request-keys.ts'
import type { Router } from '../../../routing/router.ts'
import { statusOf } from '../../../messaging/status.ts'
import { statusReply } from '../status-reply.ts'

/** The allowance for the round trip to the leader, in addition to the polling time. */
const ANSWER_MS = 3_000

export interface PullOptions {
  readonly access: CallerAccess
  readonly router: Pick<Router, 'call'>
  readonly clock: Clock
  readonly admission: Admission
  readonly requestKeys: RequestKeys
  readonly parked: ParkedPolls
}

/** Responds as soon as there are messages, or else after the requested polling time, which defaults to zero. */
export function pullMethod(options: PullOptions): ServerStreamMethod {
  const { access, router, clock, admission, parked } = options
  return async (context, request) => {
    let deadline: Deadline | undefined
    try {
      const caller = access.identify(context)
      const head = access.confine(headOf(caller, 'pullMessage', options.requestKeys.next()), caller, request)
      const pollMs = pollMsOf(context, clock, request)
      deadline = new Deadline(clock, clock.mono() + pollMs + answerMs(context, clock, pollMs), context.signal)
      parked.enter(deadline)
      const reserveMs = Math.max(0, deadline.remainingMs() - pollMs)
      const call = { head, request, deadline, reserveMs, admission, repeatable: true, abortable: true }
      return { items: await router.call(call) }
    } catch (error) {
      return { items: [statusReply(statusOf(error))] }
    } finally {
      if (deadline !== undefined) parked.leave(deadline)
      deadline?.close()
    }
  }
}

/** Also validates the request, so that an invalid one throws `Refusal` before any wait. */
function pollMsOf({ deadlineMono }: CallContext, clock: Clock, request: Uint8Array): number {
  const decoded = pullRequests.decode(request)
  pullParametersOf(decoded)
  const asked = Math.max(0, durationMs(decoded.longPollingTimeout) ?? 0)
  const left = deadlineMono - clock.mono() - 2 * ANSWER_BEFORE_DEADLINE_MS
  return Math.max(0, Math.min(asked, POLLING_MS_MAX, left))
}

/** The time allowed for the response after the polling time, within the client's deadline. */
function answerMs({ deadlineMono }: CallContext, clock: Clock, pollMs: number): number {
  const left = deadlineMono - clock.mono() - pollMs
  return Math.max(0, Math.min(ANSWER_MS, left - Math.min(ANSWER_BEFORE_DEADLINE_MS, left / 2)))
}
