/** Replication, consume queues and clean-up, as RocketMQ's storage commands see them. */
import { onCluster, onTopic } from '../../../auth/permission.ts'
import { queueOffset } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import { queueToken } from '../../../broker/api/classic.ts'
import { readBarrier } from '../../../broker/api/lifecycle.ts'
import { queueViewOf } from '../../../messaging/classic/context.ts'
import type { Command, Handler, Reply } from '../api.ts'
import { integerField, textField } from '../codec/fields.ts'
import { RequestCode } from '../codes.ts'
import { queueNameOf } from '../consumer/context.ts'
import { type AdminContext, adminHandler, caughtUp, jsonReply, REQUEST_MS, SUCCESS } from './context.ts'

const QUEUE_ENTRIES_MAX = 1_024
/** A follower that has been silent for longer is not in sync, even if nothing was written meanwhile. */
const SILENT_MS_MAX = 3_000

export function storageHandlers(context: AdminContext): Handler[] {
  const { log, retention } = context.broker
  const cleanUp = (code: number, run: () => Promise<void>): Handler => ({
    code,
    at: 'leader',
    permissions: () => [onCluster('Update')],
    change: () => 'Cluster',
    timeoutMs: () => REQUEST_MS,
    handle: async () => {
      await readBarrier(log)
      await run()
      return SUCCESS
    },
  })
  return [
    {
      ...adminHandler(
        RequestCode.GET_BROKER_HA_STATUS,
        () => [onCluster('Get')],
        () => haStatus(context),
      ),
      isStatus: true,
    },
    adminHandler(
      RequestCode.QUERY_CONSUME_QUEUE,
      (command) => [onTopic(textField(command, 'topic'), 'Get')],
      (_call, command) => queueEntries(context, command),
    ),
    // Retention trims the queues and the log together.
    cleanUp(RequestCode.CLEAN_EXPIRED_CONSUMEQUEUE, () => retention.deleteExpired()),
    cleanUp(RequestCode.DELETE_EXPIRED_COMMITLOG, () => retention.deleteExpired()),
    // The entry that deletes a topic also deletes its queues, so none is left once the leader has applied it.
    cleanUp(RequestCode.CLEAN_UNUSED_TOPIC, () => Promise.resolve()),
  ]
}

/** The offsets are log indexes, which is what Raft acknowledges. */
function haStatus({ broker, facts }: AdminContext): Reply {
  const { role, leader, peers, lastIndex, commitIndex } = broker.log.status
  const { members, config, connected } = facts()
  const addressOf = (id: number): string => members.members.find((one) => one.id === id)?.peer ?? ''
  if (role !== 'leader') {
    const haClientRuntimeInfo = {
      masterAddr: addressOf(leader),
      maxOffset: lastIndex,
      masterFlushOffset: commitIndex,
    }
    return jsonReply({ master: false, haClientRuntimeInfo })
  }
  const haConnectionInfo = peers.map(({ peer, state, matchIndex, nextIndex, silentTicks }) => ({
    addr: addressOf(peer),
    slaveAckOffset: matchIndex,
    diff: lastIndex - matchIndex,
    // Everything that is committed has at least been sent to it.
    inSync:
      connected(peer) &&
      state === 'replicate' &&
      nextIndex > commitIndex &&
      silentTicks * config.raft.tickMs <= SILENT_MS_MAX,
    transferFromWhere: nextIndex,
  }))
  const inSyncSlaveNums = haConnectionInfo.filter(({ inSync }) => inSync).length
  return jsonReply({ master: true, masterCommitLogMaxOffset: lastIndex, inSyncSlaveNums, haConnectionInfo })
}

/** The physical offset is the one in offset message ids. mqadmin numbers the entries from `index`, so none may be skipped. */
async function queueEntries(context: AdminContext, command: Command): Promise<Reply> {
  await caughtUp(context)
  const { broker } = context
  const name = queueNameOf(command)
  const view = queueViewOf(broker, name)
  if (view === undefined)
    throw new BrokerError('TOPIC_NOT_FOUND', `topic "${name.topic}" has no queue ${name.queueId}`)
  const { queue, minOffset, nextOffset } = view
  const start = integerField(command, 'index')
  const end = Math.min(start + Math.min(integerField(command, 'count'), QUEUE_ENTRIES_MAX), nextOffset)
  const queueData = []
  for (let offset = start; offset >= minOffset && offset < end; offset++) {
    const pointer = await broker.reader.pointer(queue, queueOffset(offset))
    if (pointer === undefined) break
    queueData.push({
      physicOffset: queueToken(queue, offset),
      physicSize: pointer.size,
      tagsCode: pointer.tagHash | 0,
    })
  }
  return jsonReply({ queueData, minQueueIndex: minOffset, maxQueueIndex: nextOffset })
}
