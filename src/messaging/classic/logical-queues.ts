/** Translates the logical queue ids that clients use for a static topic to the queue ids of this broker group. Pure. */
import { FLAG, TEXT } from '../../base/encoding/layout.ts'
import { BrokerError } from '../../base/errors.ts'
import type { QueueName } from '../../broker/api/delivery.ts'
import type { MachineView } from '../../broker/api/state.ts'
import { SIGNED } from './layouts.ts'

/** A queue as a classic request names it. */
export interface NamedQueue extends QueueName {
  /** If the topic is static, `queueId` is a logical id. */
  readonly isLogical: boolean
}

export const NAMED_QUEUE_FIELDS = { topic: TEXT, queueId: SIGNED, isLogical: FLAG }

/** The logical id of each queue; `undefined` if the request names a queue id. */
export function logicalIdsOf(
  view: MachineView,
  { topic, isLogical }: NamedQueue,
): readonly number[] | undefined {
  return isLogical ? view.topic(topic)?.queueMapping?.logicalIds : undefined
}

/** A negative id is kept, because it leaves the choice of a send's queue to the broker. Throws as `queueIdOf`. */
export function localQueueId(view: MachineView, queue: NamedQueue): number {
  const logicalIds = logicalIdsOf(view, queue)
  return logicalIds === undefined || queue.queueId < 0 ? queue.queueId : queueIdOf(logicalIds, queue.queueId)
}

/** Throws `BrokerError` for a logical queue of another broker group. */
export function queueIdOf(logicalIds: readonly number[], logicalId: number): number {
  const queueId = logicalIds.indexOf(logicalId)
  if (queueId >= 0) return queueId
  const message = `this broker group does not hold the logical queue ${logicalId}`
  throw new BrokerError('BAD_REQUEST', message, { detail: 'logical-queue-elsewhere' })
}
