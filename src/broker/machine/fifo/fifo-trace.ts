/** The trace step of an ordered claim. */
import type { ClaimInOrder } from '../commands.ts'
import type { Tracer } from '../tracer.ts'

export function traceClaimInOrder(command: ClaimInOrder, tracer: Tracer): void {
  const { groupId, request, client, invisibleMs } = command
  const isHandedOut =
    command.lanes.some(({ messages }) => messages.some((one) => tracer.isAt(one))) ||
    command.messages.some((one) => one.handedOut && tracer.isAt(one))
  if (isHandedOut) tracer.add({ type: 'claimed', groupId, request, client, invisibleMs, isNew: null })
}
