/** A scripted broker that stands for Apache RocketMQ. test/suites/migration has the real one. */
import type { OldBroker } from '../../../src/ops/migrate/old-cluster.ts'
import type { Queue } from '../../../src/ops/migrate/peer.ts'
import { recordOf } from './records.ts'

/**
 * `stored` and `positions` are by "topic queueId", and the property `body` is the body. Level 2 has delivered one message,
 * and the timer store those before 5,000 ms.
 */
export function scriptedBroker(
  stored: Record<string, Record<string, string>[]>,
  positions: Record<string, number> = {},
): OldBroker {
  const of = ({ topic, queueId }: Queue) =>
    (stored[`${topic} ${queueId}`] ?? []).map(({ body, ...one }, at) =>
      recordOf(at, { REAL_TOPIC: 'orders', ...one }, body),
    )
  const peer = {
    name: 'broker-a',
    call: async () => ({ body: Buffer.from('0000000000001388', 'hex') }),
    json: async () => ({ offsetTable: { 2: 1 } }),
    range: async (queue: Queue) => ({ start: 0, end: of(queue).length }),
    position: async (_: string, { topic, queueId }: Queue) => positions[`${topic} ${queueId}`],
    readFrom: (queue: Queue, start: number) => of(queue).slice(start),
  }
  const topics = new Map(Object.keys(stored).map((key) => [key.split(' ')[0], { readQueueNums: 2 }]))
  const config = new Map(Object.entries({ messageDelayLevel: '1s 2m 1h', timerWheelEnable: 'true' }))
  return { cluster: 'old', peer, topics, config } as unknown as OldBroker
}
