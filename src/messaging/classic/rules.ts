/** The declarations that the operations of classic clients share. */
import { splitClientId } from '../../base/access/client-id.ts'
import type { Caller, Client } from '../caller.ts'
import type { Routes, Timing } from '../operation.ts'

/** The time for an election and the answer, beside the time that a pull or pop waits. Clients allow 10 s. */
export const ANSWER_MS = 8_000
/** A leader is given this much less time, so that its answer arrives before the entry member gives up. */
export const LEADER_RESERVE_MS = 50

/** A classic request states no deadline, so `Caller.deadlineMono` is the time at which its front end answers. */
export const CLASSIC_CALL = {
  kind: 'single',
  hasOwnFlowControl: true,
  staysUnknown: true,
  timing: timingWith(LEADER_RESERVE_MS),
} as const

export const CLASSIC_POLL = { ...CLASSIC_CALL, kind: 'poll', timing: timingWith(ANSWER_MS) } as const

/** A classic request names no client, so its client id is the address of its connection, owned by its user. */
export function senderOf({ clientId }: Client): { readonly user: string | undefined; readonly peer: string } {
  const { user, clientId: peer } = splitClientId(clientId)
  return { user: user === '' ? undefined : user, peer }
}

function timingWith(reserveMs: number): (routes: Routes, request: unknown, caller: Caller) => Timing {
  return (_routes, _request, { deadlineMono }) => ({ dueMono: deadlineMono, reserveMs })
}
