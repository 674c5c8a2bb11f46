/** The trace steps of classic consumers. Their pulls are not in the log. */
import type { Tracer } from '../tracer.ts'
import type { CommitOffset, Requeue, SetPopped, SetProtocol } from './classic-commands.ts'

export function traceCommitOffset({ groupId, queue, offset, event }: CommitOffset, tracer: Tracer): void {
  if (queue === tracer.queue && event === 'commit')
    tracer.add({ type: 'offsetStored', groupId, isPast: offset > tracer.offset })
}

export function traceRequeue({ groupId, source, target, dueMs, stored }: Requeue, tracer: Tracer): void {
  const sentBackBy = source.kind === 'request' ? source.request : null
  tracer.add({ type: 'requeued', groupId, sentBackBy, isDead: target === 'dead', dueMs, stored })
}

export function traceSetProtocol({ groupId, isClassic }: SetProtocol, tracer: Tracer): void {
  tracer.add({ type: 'handedOver', groupId, topicId: null, isToPulls: isClassic })
}

export function traceSetPopped({ groupId, topicId, isPopped }: SetPopped, tracer: Tracer): void {
  tracer.add({ type: 'handedOver', groupId, topicId, isToPulls: !isPopped })
}
