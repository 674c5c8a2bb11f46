/**
 * The queues of a topic with `jmsPriority`. Queue 0 has the default priority, message groups and the messages of other
 * protocols. The other nine are added by the first message that needs one, so most JMS queues never pay for them.
 */

export const PRIORITY_QUEUE_COUNT = 10
/** The id of the queue of priority 0, which puts the default priority 4 into queue 0. */
const LOWEST_QUEUE_ID = 6

export function queueIdOfPriority(priority: number): number {
  return (Math.min(priority, PRIORITY_QUEUE_COUNT - 1) + LOWEST_QUEUE_ID) % PRIORITY_QUEUE_COUNT
}

/** Whether a message for this queue adds the priority queues to the topic. */
export function lacksPriorityQueue(
  topic: { readonly jmsPriority: boolean; readonly queueCount: number },
  queueId: number,
): boolean {
  return topic.jmsPriority && queueId >= topic.queueCount && queueId < PRIORITY_QUEUE_COUNT
}

/** Sorts queues that are in the order of their ids. */
export function byAscendingPriority<Queue>(queues: readonly Queue[]): Queue[] {
  return [...queues.slice(LOWEST_QUEUE_ID), ...queues.slice(0, LOWEST_QUEUE_ID)]
}
