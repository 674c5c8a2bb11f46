/**
 * Tells push consumers about a reset with RESET_CONSUMER_CLIENT_OFFSET. A reset normally reaches a consumer in the answer
 * to a pull, but one whose buffer is full sends none, such as an orderly consumer that is stuck on a message.
 */
import type { StalledReset } from '../../../broker/api/classic.ts'
import type { Request } from '../api.ts'
import { encodeFastjson } from '../codec/fastjson.ts'
import { RequestCode } from '../codes.ts'
import { logicalIdsFor } from '../static-topics/logical-queues.ts'
import { LOGICAL_BROKER } from '../static-topics/mapping-bodies.ts'
import type { ConsumerContext } from './context.ts'

/** Does nothing on a follower. */
export async function announceStalledResets({ broker, clients, brokerName }: ConsumerContext): Promise<void> {
  const sends = broker.classic.takeStalledResets().flatMap((reset) =>
    (broker.classic.consumers(reset.group)?.members ?? [])
      .filter(({ consumeType, isBroadcasting }) => consumeType === 'CONSUME_PASSIVELY' && !isBroadcasting)
      .map((member) => {
        const logicalIds = logicalIdsFor(broker.machine, reset.topic, member)
        const queues = reset.queues.map((one) => ({
          ...one,
          queueId: logicalIds?.[one.queueId] ?? one.queueId,
        }))
        const request = requestOf(
          { ...reset, queues },
          logicalIds ? LOGICAL_BROKER : brokerName,
          member.language,
        )
        return clients.send({ consumerGroup: reset.group, clientId: member.clientId }, request)
      }),
  )
  await Promise.all(sends)
}

/** The C++ client, and those that wrap it, cannot parse an object as the key of a map. */
function requestOf({ group, topic, queues }: StalledReset, brokerName: string, language: string): Request {
  const offsetTable =
    language === 'CPP'
      ? queues.map(({ queueId, offset }) => ({ brokerName, offset, queueId, topic }))
      : new Map(queues.map(({ queueId, offset }) => [{ brokerName, queueId, topic }, offset]))
  return {
    code: RequestCode.RESET_CONSUMER_CLIENT_OFFSET,
    fields: { topic, group, timestamp: -1, isForce: true },
    body: encodeFastjson({ offsetTable }),
  }
}
