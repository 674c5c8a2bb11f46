/** A receive in a cluster, as the watches and claims of the fan-in. */
import { rethrowInvariant } from '../../base/assert.ts'
import { choice } from '../../base/encoding/layout.ts'
import { BrokerError } from '../../base/errors.ts'
import { isReadable, wouldCreateGroup } from '../../broker/api/catalog.ts'
import type { Readiness } from '../../broker/api/delivery.ts'
import { legalFilter } from '../../broker/api/messages.ts'
import type { Admission } from '../../routing/admission.ts'
import type { Deadline } from '../../routing/deadline.ts'
import type { ClusterConsumers } from '../groups/cluster-consumers.ts'
import { readableGroups } from '../groups/fan-in.ts'
import type { LeaderContext } from '../leader-context.ts'
import type { LeaderCall, LeaderOperation } from '../leader-operation.ts'
import { callOf, type OperationCall } from '../path/operation-call.ts'
import { consumesFrom, createsGroup } from '../rules.ts'
import {
  brokerReceiveOf,
  checkReceive,
  MESSAGE_RECEIVE,
  type MessageReceive,
  type Received,
} from './receive-request.ts'
import { FIELDS_TO_NUMBERS } from '../../routing/calls/sizes.ts'

/** Waits at a leader until the same receive would find work, or until the time is over. It claims nothing. */
export const WATCH: LeaderOperation<MessageReceive, Readiness> = {
  name: 'awaitMessages',
  method: 'ReceiveMessage',
  kind: 'poll',
  wire: {
    id: 5,
    bytesMax: FIELDS_TO_NUMBERS,
    request: MESSAGE_RECEIVE,
    result: choice(['idle', 'ready', 'held']),
  },
  permissions: consumesFrom,
  creates: createsGroup,
  check: checkReceive,

  run(context, request, call) {
    if (context.watchers === undefined)
      throw new BrokerError('NOT_IMPLEMENTED', 'this member serves no cluster')
    becomeReader(context, request, call)
    return context.watchers.watch(brokerReceiveOf(context, request, call))
  },
}

/** `undefined` if no message arrived by `untilMono`. The call is admitted once, and `legs` counts the calls that it makes. */
export async function clusterReceive<Reply>(
  cluster: ClusterConsumers,
  call: OperationCall<MessageReceive, Received, Reply | undefined>,
  untilMono: number,
  legs: Admission,
): Promise<Reply | undefined> {
  const { topic, group: consumerGroup, brokerGroup, autoRenew } = call.request
  cluster.reads(call.client.clientId, topic)
  const route = await cluster.routeOf(call, topic)
  // Only push consumers request renewal, and they poll the assignments of all groups concurrently.
  if (autoRenew && readableGroups(route).includes(brokerGroup))
    return cluster.groups.pathTo(brokerGroup).call(call)

  const legOf =
    <Result, LegReply>(leg: OperationCall<MessageReceive, Result, LegReply>) =>
    (group: string, waitMs: number, deadline: Deadline): Promise<LegReply> =>
      cluster.groups
        .pathTo(group)
        .call({ ...leg, deadline, admission: legs, reserveMs: deadline.remainingMs() - waitMs })
  const { deadline, admission, bytes } = call
  admission.enter(bytes)
  try {
    const watch = legOf(callOf(call, WATCH, call.request))
    return await cluster.fanIn.receive({
      consumerGroup,
      topic,
      route,
      untilMono,
      deadline,
      watch,
      claim: legOf(call),
    })
  } finally {
    admission.leave(bytes)
  }
}

/**
 * Starts the consumer group's first contact with the topic. The receive may claim only in another broker group, and this
 * one keeps messages only for the readers that it knows. The probe has little time, so it does not wait for the contact.
 * After a failure, a claim reports the error or the next probe repeats the contact.
 */
function becomeReader({ view, operations }: LeaderContext, names: MessageReceive, call: LeaderCall): void {
  const [group, topic] = [view.group(names.group), view.topic(names.topic)]
  if (topic === undefined || !isReadable(topic) || wouldCreateGroup(view, call, names.group)) return
  // Only a receive takes a group over from classic consumers.
  if (group?.topics.includes(topic.id) === true || group?.classic?.isClassic === true) return
  const { clientId, hasSession } = call.client
  operations
    .contact(names.group, [names.topic], clientId, !hasSession, [legalFilter(names.filter)])
    .catch(rethrowInvariant)
}
