/** Finds the pending delayed messages and retries of an old broker, in the system topics where RocketMQ keeps them. */
import { z } from 'zod'
import { BrokerError } from '../../base/errors.ts'
import { RequestCode } from '../../remoting/codes.ts'
import { propertiesOf } from '../../remoting/message/record-reader.ts'
import { originalOf } from './marks.ts'
import { destinationOf, type OldBroker, type OldCluster, queueCountOf } from './old-cluster.ts'
import type { Queue } from './peer.ts'

/** Queue n holds the messages of delay level n + 1. */
const LEVEL_TOPIC = 'SCHEDULE_TOPIC_XXXX'
/** RocketMQ 5 keeps every timed message here, also after its delivery. */
const TIMER_TOPIC = 'rmq_sys_wheel_timer'
const DELAY_OFFSETS = z.object({ offsetTable: z.record(z.string(), z.int()) })
const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }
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

/** May include messages that have just been delivered. `note` takes what cannot be read. Throws `BrokerError`. */
export async function findDelayed(
  old: OldCluster,
  broker: OldBroker,
  events: { note(text: string): void; read(): void },
): Promise<DelayedMessage[]> {
  const { peer, topics } = broker
  if (!topics.has(LEVEL_TOPIC)) {
    events.note(`the delayed messages and waiting retries of ${peer.name}, which does not let them be read`)
    return []
  }
  const config = await configOf(broker)
  const found: (DelayedMessage & { readonly keys: readonly string[] })[] = []
  const recalled = new Set<string>()
  const scan = async (
    queue: Queue,
    from: number,
    dueMsOf: (storedMs: number, outMs: number) => number | undefined,
  ) => {
    const { start, end } = await peer.range(queue)
    for await (const record of peer.read(queue, { start: Math.max(start, from), end })) {
      events.read()
      const properties = propertiesOf(record)
      const [topic = '', id = '', recalls] = ['REAL_TOPIC', 'UNIQ_KEY', 'TIMER_DEL_UNIQKEY'].map((name) =>
        properties.get(name),
      )
      const dueMs = dueMsOf(record.storedMs, Number(properties.get('TIMER_OUT_MS')))
      if (recalls !== undefined) recalled.add(recalls)
      if (recalls !== undefined || dueMs === undefined || !old.topics.has(topic)) continue
      const { digest } = originalOf(record, destinationOf(old, topic).topic)
      const target = { topic, queueId: Number(properties.get('REAL_QID') ?? 0) }
      const keys = queue.topic === TIMER_TOPIC ? [id, `${topic}+${id}`] : []
      found.push({ ...queue, broker, offset: record.queueOffset, dueMs, digest, target, keys })
    }
  }

  const levelsMs = levelsOf(broker, config.get('messageDelayLevel') ?? '')
  const { offsetTable } = await peer.json({ code: RequestCode.GET_ALL_DELAY_OFFSET }, DELAY_OFFSETS)
  for (const [queueId, delayMs] of levelsMs.entries()) {
    if (queueId < queueCountOf(topics.get(LEVEL_TOPIC))) {
      await scan(
        { topic: LEVEL_TOPIC, queueId },
        offsetTable[queueId + 1] ?? 0,
        (storedMs) => storedMs + delayMs,
      )
    } else
      events.note(
        `the messages of delay level ${queueId + 1} of ${peer.name}, which does not let them be read`,
      )
  }
  if (config.get('timerWheelEnable') === 'true' || config.get('timerRocksDBEnable') === 'true') {
    if (topics.has(TIMER_TOPIC)) {
      const deliveredMs = await deliveredUntil(broker, config)
      await scan({ topic: TIMER_TOPIC, queueId: 0 }, 0, (_, outMs) =>
        outMs >= deliveredMs ? outMs : undefined,
      )
    } else events.note(`the timed messages of ${peer.name}, which does not let them be read`)
  }
  // The timer store appends a message again when its time is far away.
  const distinct = new Map(found.map((one) => [one.digest, one]))
  return [...distinct.values()].filter(({ keys }) => !keys.some((key) => recalled.has(key)))
}

/** Timed messages that were due before this time have been delivered. */
async function deliveredUntil({ peer }: OldBroker, config: ReadonlyMap<string, string>): Promise<number> {
  if (config.get('timerRocksDBEnable') === 'true') return Date.now() - TIMER_LAG_MS
  const { body } = await peer.call({ code: RequestCode.GET_TIMER_CHECK_POINT })
  if (body.length < 8)
    throw new BrokerError('BAD_REQUEST', `the timer checkpoint of ${peer.name} is truncated`)
  return Number(body.readBigInt64BE())
}

async function configOf({ peer }: OldBroker): Promise<Map<string, string>> {
  const { body } = await peer.call({ code: RequestCode.GET_BROKER_CONFIG })
  return new Map(
    [...body.toString().matchAll(/^(\w+)=(.*)$/gm)].map(([, key = '', value = '']) => [key, value.trim()]),
  )
}

function levelsOf({ peer }: OldBroker, text: string): number[] {
  const levelsMs = text
    .split(/\s+/)
    .map((level) => Number(level.slice(0, -1)) * (UNIT_MS[level.slice(-1)] ?? Number.NaN))
  if (levelsMs.every((ms) => Number.isSafeInteger(ms))) return levelsMs
  throw new BrokerError('BAD_REQUEST', `${peer.name} reports an invalid messageDelayLevel`)
}
