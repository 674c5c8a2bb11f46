/** Finds the pending delayed messages and retries of an old broker, in the system topics where RocketMQ keeps them. */
import { z } from 'zod'
import { BrokerError } from '../../base/errors.ts'
import { RequestCode, ResponseCode } from '../../frontends/classic/codes.ts'
import { propertiesOf } from '../../frontends/classic/message/record-reader.ts'
import { countText } from '../format.ts'
import { delayLevelsOf } from './broker-settings.ts'
import { originalOf } from './marks.ts'
import type { Obstacle } from './obstacles.ts'
import { destinationOf, type OldBroker, type OldCluster, queueCountOf } from './old-cluster.ts'
import { OldPops } from './old-pops.ts'
import type { Queue } from './peer.ts'

/** Queue n holds the messages of delay level n + 1. */
const LEVEL_TOPIC = 'SCHEDULE_TOPIC_XXXX'
/** RocketMQ 5 keeps every timed message here, also after its delivery. */
const TIMER_TOPIC = 'rmq_sys_wheel_timer'
const DELAY_OFFSETS = z.object({ offsetTable: z.record(z.string(), z.int()).nullable() })
/** How far a timer store without a checkpoint is assumed to be behind. */
const TIMER_LAG_MS = 60_000

/** The message is read again when it is copied, so that only this much of it stays in memory. */
export interface DelayedMessage extends Queue {
  readonly broker: OldBroker
  readonly offset: number
  readonly dueMs: number
  readonly digest: string
  /** The old topic and queue that it is for. */
  readonly target: Queue
}

/** May include messages that have just been delivered. `obstacle` takes what cannot be copied. Throws `BrokerError`. */
export async function findDelayed(
  old: OldCluster,
  broker: OldBroker,
  events: { obstacle(obstacle: Obstacle): void; read(): void },
): Promise<DelayedMessage[]> {
  const { peer, topics, config } = broker
  const hidden = (count: number, what: string): void => {
    const text = `${peer.name} has ${countText(count, 'message')} ${what}, and does not let them be read: wait until they are due`
    if (count > 0) events.obstacle({ kind: 'delayed', text })
  }
  const { offsetTable } = await peer.json({ code: RequestCode.GET_ALL_DELAY_OFFSET }, DELAY_OFFSETS, [
    ResponseCode.REQUEST_CODE_NOT_SUPPORTED,
    { offsetTable: null },
  ])
  if (offsetTable === null) {
    hidden(await peer.messageCount(LEVEL_TOPIC), 'with a delay')
    return []
  }
  const pops = new OldPops(broker)
  const found: (DelayedMessage & { readonly keys: readonly string[] })[] = []
  const recalled = new Set<string>()
  const scan = async (
    queue: Queue,
    from: number,
    dueMsOf: (storedMs: number, outMs: number) => number | undefined,
  ) => {
    for await (const record of peer.readFrom(queue, from)) {
      events.read()
      const properties = propertiesOf(record)
      const [topic = '', id = '', recalls] = ['REAL_TOPIC', 'UNIQ_KEY', 'TIMER_DEL_UNIQKEY'].map((name) =>
        properties.get(name),
      )
      const dueMs = dueMsOf(record.storedMs, Number(properties.get('TIMER_OUT_MS')))
      if (recalls !== undefined) recalled.add(recalls)
      if (recalls === undefined && topic === pops.reviveTopic && dueMs !== undefined) pops.add(record)
      if (recalls !== undefined || dueMs === undefined || !old.topics.has(topic)) continue
      const { digest } = originalOf(record, destinationOf(old, topic).topic)
      const target = { topic, queueId: Number(properties.get('REAL_QID') ?? 0) }
      const keys = queue.topic === TIMER_TOPIC ? [id, `${topic}+${id}`] : []
      found.push({ ...queue, broker, offset: record.queueOffset, dueMs, digest, target, keys })
    }
  }

  for (const [queueId, delayMs] of delayLevelsOf(broker).entries()) {
    const [queue, from] = [{ topic: LEVEL_TOPIC, queueId }, offsetTable[queueId + 1] ?? 0]
    if (queueId < queueCountOf(topics.get(LEVEL_TOPIC)))
      await scan(queue, from, (storedMs) => storedMs + delayMs)
    else hidden((await peer.range(queue)).end - from, `of delay level ${queueId + 1}`)
  }
  if (config.get('timerWheelEnable') === 'true' || config.get('timerRocksDBEnable') === 'true') {
    if (topics.has(TIMER_TOPIC)) {
      const deliveredMs = await deliveredUntil(broker)
      await scan({ topic: TIMER_TOPIC, queueId: 0 }, 0, (_, outMs) =>
        outMs >= deliveredMs ? outMs : undefined,
      )
    } else {
      const { start, end } = await peer.range({ topic: TIMER_TOPIC, queueId: 0 })
      hidden(end - start, 'in its timer store, pending or delivered')
    }
  }
  for (const obstacle of await pops.pending(old)) events.obstacle(obstacle)
  // The timer store appends a message again when its time is far away.
  const distinct = new Map(found.map((one) => [`${one.digest} ${one.dueMs}`, one]))
  return [...distinct.values()].filter(({ keys }) => !keys.some((key) => recalled.has(key)))
}

/** Timed messages that were due before this time have been delivered. */
async function deliveredUntil({ peer, config }: OldBroker): Promise<number> {
  if (config.get('timerRocksDBEnable') === 'true') return Date.now() - TIMER_LAG_MS
  const { body } = await peer.call({ code: RequestCode.GET_TIMER_CHECK_POINT })
  if (body.length < 8)
    throw new BrokerError('BAD_REQUEST', `the timer checkpoint of ${peer.name} is truncated`)
  return Number(body.readBigInt64BE())
}
