/** Sends more than the quota for kept data, while the consumers of a topic keep up. */
import type { Group } from '../member/broker-group.ts'
import { nameOf } from './brokers.ts'
import { SIZE_LIMIT_BYTES } from './plan.ts'
import type { Scene, Topic } from './scene.ts'

/**
 * A send that fills disks and quotas. It is no classic batch, because retention moves a staged batch that is less than a second
 * older than the floor, and these sends fill many segments in a second.
 */
export const BULK = { count: 4, bodyBytes: 16_000, protocol: 'grpc' } as const
export const BULK_BYTES = BULK.count * BULK.bodyBytes
export const FLOOD_BODY_BYTES = 30_000
const SENDS_PER_ROUND = 3
/** A flood sends a quarter more than the quota. */
const ROUNDS = Math.ceil((1.25 * SIZE_LIMIT_BYTES) / 2 / FLOOD_BODY_BYTES / SENDS_PER_ROUND)

/** Returns false at the first refusal. `pause` lets time pass between two rounds. */
export async function flood(
  scene: Scene,
  topic: Topic,
  at: Group,
  pause = () => scene.rest(),
): Promise<boolean> {
  const { brokers, calendar, consumers } = scene
  const [brokerGroup, missed] = [nameOf(at), brokers.missedFrom(at)]
  const readers = consumers.readersOf(topic)
  const keepers = readers.filter(({ name }) => topic.model.of(name).keeps)
  const keepUp = async (): Promise<void> => {
    for (const reader of keepers) await consumers.drain(reader, topic, [at])
    await pause()
    await brokers.retain()
  }
  calendar.crowd(brokerGroup)
  await consumers.announceBroadcaster()
  await keepUp()
  for (let round = 0; round < ROUNDS; round++) {
    for (const holder of missed)
      if (await brokers.namesHold(at, holder))
        scene.record({ type: 'holdNamed', topic: topic.name, brokerGroup, holder })
    for (let count = 0; count < SENDS_PER_ROUND; count++) {
      if ((await scene.senders.send(topic, at, { bodyBytes: FLOOD_BODY_BYTES })) === 'accepted') continue
      scene.reach(missed.length > 0 ? 'send refused while a broker group is down' : 'send refused')
      await keepUp()
      return false
    }
    await keepUp()
  }
  if (missed.length === 0) calendar.relieve(brokerGroup)
  else if (!missed.some((name) => topic.model.holders.includes(name)))
    scene.reach('flood while a broker group without the topic is down')
  if (keepers.some(({ protocol }) => protocol === 'ownOffsets'))
    scene.reach('flood with a reader that never commits')
  if (keepers.length < readers.length) scene.reach('flood with a subscription that keeps nothing')
  if (topic === consumers.broadcast) scene.reach('flood with a broadcaster')
  return true
}
