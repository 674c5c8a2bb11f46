/**
 * `topic create` puts a topic into every broker group, but AMQP consumers read only the home group. When the first AMQP
 * consumer attaches, the leader deletes the topic's unused copies in other broker groups.
 */
import type { ConsumerGroupPeers, Withdrawal } from '../consume/offsets/cluster-start.ts'
import { topicsReadBy } from '../machine/subscription/read-topics.ts'
import { encodeCommand, MESSAGE_TYPE_LITE } from '../machine/index.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { GroupView, TopicView } from '../machine/view.ts'
import { readBarrier, type ReplicatedLog } from '../replicated-log.ts'
import { expectReply } from './name-resolver.ts'

/** Runs on the home group's leader, and returns whether the topic is now only there. A repeat completes an interrupted run. */
export async function confineTopic(
  { view, log }: { readonly view: MachineView; readonly log: Pick<ReplicatedLog, 'propose'> },
  peers: Pick<ConsumerGroupPeers, 'withdraw'>,
  { name: topic, placement }: TopicView,
  holders: readonly string[],
): Promise<boolean> {
  const own = view.brokerGroups.own?.name
  const others = [...new Set([...holders, ...(placement?.groups ?? [])])].filter((group) => group !== own)
  if (others.length === 0) return true
  if (own === undefined || placement?.next !== undefined) return false
  for (const dryRun of [true, false]) {
    const answers = await Promise.all(others.map((group) => peers.withdraw(group, { topic, dryRun })))
    if (answers.includes(false)) return false
  }
  if (placement === undefined) return true
  const alone = { epoch: placement.epoch + 1, groups: [own], next: undefined }
  const command = { type: 'setPlacement', topic, expectedEpoch: placement.epoch, placement: alone } as const
  expectReply((await log.propose(encodeCommand(command))).reply, 'done')
  return true
}

/** Runs on another group's leader, and returns whether its copy is gone or could be deleted. `apply` checks again for messages. */
export async function withdrawCopy(
  view: MachineView,
  log: ReplicatedLog,
  { topic: name, dryRun }: Withdrawal,
): Promise<boolean> {
  await readBarrier(log)
  const topic = view.topic(name)
  if (topic === undefined) return true
  if (isNeeded(view, topic)) return false
  if (dryRun) return true
  await log.propose(encodeCommand({ type: 'deleteTopic', name, ifUnused: true }))
  return view.topic(name) === undefined
}

function isNeeded(view: MachineView, topic: TopicView): boolean {
  const { id } = topic
  return (
    topic.messageType === MESSAGE_TYPE_LITE ||
    topic.queueMapping !== undefined ||
    topic.queues.some((queue) => view.queue(queue)?.nextOffset !== 0) ||
    [view.timersByTopic, view.transactionsByTopic].some((counts) => (counts.get(id) ?? 0) > 0) ||
    [...view.forwards()].some(({ from, to }) => from === id || to === id) ||
    [...view.groups()].some((group) => isUsedBy(view, group, topic))
  )
}

/** A declared or copied subscription is also in the home group, and needs this copy only once it has been used here. */
function isUsedBy(view: MachineView, group: GroupView, topic: TopicView): boolean {
  if (group.subscriptions.byTopicId.get(topic.id)?.fields.usedAt === 0) return group.topics.includes(topic.id)
  return [...topicsReadBy(view, group)].includes(topic)
}
