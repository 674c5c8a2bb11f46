/** Finds the open transactions of an old broker: the half messages that no operation record has ended. */
import { HALF_TOPIC } from '../../base/text/system-names.ts'
import { propertiesOf } from '../../frontends/classic/message/record-reader.ts'
import { countText } from '../format.ts'
import type { Obstacle } from './obstacles.ts'
import type { OldBroker, OldCluster } from './old-cluster.ts'

const HALVES = { topic: HALF_TOPIC, queueId: 0 }
/** Each body lists the offsets of half messages that were committed or rolled back. */
const OPERATIONS = { topic: 'RMQ_SYS_TRANS_OP_HALF_TOPIC', queueId: 0 }
/** The broker's checker appends an open half message again before its offset passes it. */
const CHECKER_GROUP = 'CID_RMQ_SYS_TRANS'

/** Throws `BrokerError`. */
export async function findOpenTransactions(old: OldCluster, broker: OldBroker): Promise<Obstacle[]> {
  const { peer, config } = broker
  const count = await countOpen(old, broker)
  const isHidden = config.get('transRocksDBEnable') === 'true'
  if (count === 0 && !isHidden) return []
  const what = isHidden
    ? 'may have open transactions (transRocksDBEnable)'
    : `has ${countText(count, 'open transaction')}`
  const text = `${peer.name} ${what}: keep a producer of each transactional group there until they have ended`
  return [{ kind: 'transactions', text }]
}

async function countOpen(old: OldCluster, { peer, topics }: OldBroker): Promise<number> {
  if (!topics.has(HALF_TOPIC)) return peer.messageCount(HALF_TOPIC)
  const operationsStart = (await peer.position(CHECKER_GROUP, OPERATIONS)) ?? 0
  const halvesStart = (await peer.position(CHECKER_GROUP, HALVES)) ?? 0
  // RocketMQ 4.9 does not let the operations be read, so a transaction counts until the checker has passed it.
  const ended = new Set<string>()
  if (topics.has(OPERATIONS.topic)) {
    for await (const { body } of peer.readFrom(OPERATIONS, operationsStart))
      for (const offset of body.toString().split(',')) ended.add(offset)
  }
  let count = 0
  for await (const record of peer.readFrom(HALVES, halvesStart)) {
    const properties = propertiesOf(record)
    const offset = String(record.queueOffset)
    const isEnded = ended.has(offset) || ended.has(properties.get('TRAN_PREPARED_QUEUE_OFFSET') ?? offset)
    if (!isEnded && old.topics.has(properties.get('REAL_TOPIC') ?? '')) count++
  }
  return count
}
