/** Charges gRPC receives and pulls, and so those of HTTP, to their user and client in the member's `WaitingReceives`. */
import type { AccessControl } from '../../../auth/access-control.ts'
import { splitClientId } from '../../../base/access/client-id.ts'
import type { CallHead } from '../legacy/call-head.ts'
import type { WaitingReceives } from '../../../rpc/limits/waiting-receives.ts'

/** As `WaitingReceives.during`. */
export type ChargeReceive = <T>(
  head: CallHead,
  request: Uint8Array,
  call: () => Promise<T>,
  brokerGroups?: number,
) => Promise<T>

/** Without `waiting`, nothing is charged. */
export function receiveCharger(waiting?: WaitingReceives, access?: AccessControl): ChargeReceive {
  return ({ clientId }, request, call, brokerGroups) => {
    if (waiting === undefined) return call()
    const owner = access?.mode === 'enforce' ? splitClientId(clientId) : { user: '', clientId }
    return waiting.during(owner, request.byteLength, call, brokerGroups)
  }
}

export function waitsForMessages({ method }: CallHead): boolean {
  return method === 'receiveMessage' || method === 'awaitMessages' || method === 'pullMessage'
}
