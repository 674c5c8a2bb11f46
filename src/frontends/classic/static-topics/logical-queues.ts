/** Translates between the logical queue ids that clients use for a static topic and the queue ids of this broker group. */
import type { MachineView } from '../../../broker/api/state.ts'
import type { Command, Handler, LeaderHandler } from '../api.ts'
import { RemotingError } from '../codec/command.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { fieldNames } from '../producer/send-header.ts'
import { clientOf } from '../server/status.ts'

const SENDS: readonly number[] = [
  RequestCode.SEND_MESSAGE,
  RequestCode.SEND_MESSAGE_V2,
  RequestCode.SEND_BATCH_MESSAGE,
]
/** The other requests whose header names one queue. Statistics and pops use queue ids, as in RocketMQ. */
const OF_ONE_QUEUE: readonly number[] = [
  RequestCode.PULL_MESSAGE,
  RequestCode.LITE_PULL_MESSAGE,
  RequestCode.QUERY_CONSUMER_OFFSET,
  RequestCode.UPDATE_CONSUMER_OFFSET,
  RequestCode.GET_MIN_OFFSET,
  RequestCode.GET_MAX_OFFSET,
  RequestCode.SEARCH_OFFSET_BY_TIMESTAMP,
  RequestCode.GET_EARLIEST_MSG_STORETIME,
]
const PLAIN_NAMES = { topic: 'topic', queueId: 'queueId' }

/** The same handlers, except that the leader's accept and answer logical queue ids. */
export function withLogicalQueues(handlers: readonly Handler[], view: MachineView): Handler[] {
  return handlers.map((handler) => {
    const namesQueue = SENDS.includes(handler.code) || OF_ONE_QUEUE.includes(handler.code)
    return handler.at === 'leader' && namesQueue ? translating(handler, view) : handler
  })
}

/** The logical id of each queue; `undefined` unless the topic is static and the client reads the mapping in its route. */
export function logicalIdsFor(
  view: MachineView,
  topic: string,
  client: Pick<Command, 'language' | 'version'>,
): readonly number[] | undefined {
  const mapping = view.topic(topic)?.queueMapping
  return mapping && ['java5', 'other'].includes(clientOf(client)) ? mapping.logicalIds : undefined
}

/** Throws NOT_LEADER_FOR_QUEUE for a logical queue of another broker group. */
export function queueIdOf(logicalIds: readonly number[], logicalId: number): number {
  const queueId = logicalIds.indexOf(logicalId)
  if (queueId >= 0) return queueId
  const remark = `this broker group does not hold the logical queue ${logicalId}`
  throw new RemotingError(ResponseCode.NOT_LEADER_FOR_QUEUE, remark)
}

/** Calls the handler before any `await`, which keeps the order of sends. */
function translating(handler: LeaderHandler, view: MachineView): LeaderHandler {
  const namesOf = SENDS.includes(handler.code) ? fieldNames : (): typeof PLAIN_NAMES => PLAIN_NAMES
  return {
    ...handler,
    handle: (call, command) => {
      const [names, { fields }] = [namesOf(command), command]
      const logicalIds = logicalIdsFor(view, fields[names.topic] ?? '', command)
      // A tool sets `lo` to false when it means a queue id.
      if (logicalIds === undefined || fields['lo'] === 'false') return handler.handle(call, command)
      // A negative id leaves the choice to the broker, and the handler refuses a malformed one.
      const logicalId = Number(fields[names.queueId])
      const named = logicalId >= 0 && { [names.queueId]: String(queueIdOf(logicalIds, logicalId)) }
      const handled = handler.handle(call, { ...command, fields: { ...fields, ...named } })
      return Promise.resolve(handled).then((reply) => {
        const queueId = logicalIds[Number(reply.fields?.['queueId'])]
        return queueId === undefined ? reply : { ...reply, fields: { ...reply.fields, queueId } }
      })
    },
  }
}
