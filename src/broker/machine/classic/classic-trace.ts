/** The trace steps of classic consumers. Their pulls are not in the log. */
import type { Tracer } from '../tracer.ts'
import type { CommitOffset, Requeue } from './classic-commands.ts'

export function traceCommitOffset({ groupId, queue, offset, event }: CommitOffset, tracer: Tracer): void {
  if (queue === tracer.queue && event === 'commit')
    tracer.add({ type: 'offsetStored', groupId, isPast: offset > tracer.offset })
}

export function traceRequeue({ groupId, source, target, dueMs, stored }: Requeue, tracer: Tracer): void {
  if (source.kind === 'request')
    tracer.add({ type: 'requeued', groupId, isDead: target === 'dead', dueMs, stored })
}
