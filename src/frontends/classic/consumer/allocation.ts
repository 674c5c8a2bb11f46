/** Divides a topic's queues among the consumers of a group as RocketMQ's clients do, so both can balance one group. Pure. */
import { BrokerError } from '../../../base/errors.ts'

/** Whether the consumer at `index` of `consumers` gets the queue at `at` of `queues`. */
type Strategy = (at: number, queues: number, index: number, consumers: number) => boolean

/** By `AllocateMessageQueueStrategy.getName()`. */
const STRATEGIES: ReadonlyMap<string, Strategy> = new Map<string, Strategy>([
  [
    'AVG',
    (at, queues, index, consumers) => {
      const startOf = (n: number): number =>
        n * Math.floor(queues / consumers) + Math.min(n, queues % consumers)
      return at >= startOf(index) && at < startOf(index + 1)
    },
  ],
  ['AVG_BY_CIRCLE', (at, _queues, index, consumers) => at % consumers === index],
])

/** One consumer among the sorted consumers of its group. */
export interface Allocation {
  readonly strategyName: string
  /** -1 for a client that is no member. */
  readonly index: number
  readonly consumers: number
}

/** The queues that a consumer pulls. `queues` are sorted. Throws BAD_REQUEST for an unknown strategy. */
export function pulledQueues<Queue>(queues: readonly Queue[], allocation: Allocation): Queue[] {
  const { strategyName, index, consumers } = allocation
  const gets = STRATEGIES.get(strategyName)
  if (gets === undefined) {
    const text = `the broker knows the allocation strategies AVG and AVG_BY_CIRCLE, not "${strategyName}"; use one of them or setClientRebalance(true)`
    throw new BrokerError('BAD_REQUEST', text)
  }
  return index < 0 ? [] : queues.filter((_, at) => gets(at, queues.length, index, consumers))
}

/** The queues that a consumer pops: its own and those of the next `shareCount` consumers, or all if that is 0. */
export function poppedQueues<Queue>(
  queues: readonly Queue[],
  allocation: Allocation,
  shareCount: number,
): readonly Queue[] {
  const { index, consumers } = allocation
  if (shareCount === 0 || shareCount >= consumers - 1 || index < 0) return queues
  if (consumers > queues.length) return queues.filter((_, at) => at === index % queues.length)
  return Array.from({ length: shareCount + 1 }, (_, next) =>
    pulledQueues(queues, { ...allocation, index: (index + next) % consumers }),
  ).flat()
}
