/** RocketMQ's metrics of the catalog, of the member's role, and of what its topics hold. */
import { isGroupClosed } from '../../broker/api/cluster.ts'
import type { Broker } from '../../broker/api/lifecycle.ts'
import type { CreationTimes } from '../../broker/api/queries.ts'
import type { MachineView, TopicId } from '../../broker/api/state.ts'
import type { Family, Sample } from '../../observe/prometheus.ts'
import { OTHER } from './labels.ts'

/** RocketMQ's permission bits. */
const READ = 4
const WRITE = 2

export function brokerFamilies(broker: Broker): Family[] {
  const { machine, log, creationTimes, traffic } = broker
  const onLeader = (counts: ReadonlyMap<TopicId, number>): Sample<number>[] =>
    log.leading ? largest(machine, counts, traffic.labelSetsMax) : []
  const stored = new Map(Array.from(machine.topics(), ({ id }) => [id, broker.usage.storedBytes(id)]))
  return [
    gauge('rocketmq_topic_number', 'Topics of the broker group.', [{ value: [...machine.topics()].length }]),
    gauge('rocketmq_consumer_group_number', 'Consumer groups of the broker group.', [
      { value: [...machine.groups()].length },
    ]),
    gauge('rocketmq_broker_permission', '6 read and write, 4 read, 0 neither.', [
      { value: permissionOf(broker) },
    ]),
    gauge('rocketmq_proxy_up', '1 while the member serves gRPC clients.', [
      { labels: { node_type: 'proxy', proxy_mode: 'local' }, value: log.refusal === null ? 1 : 0 },
    ]),
    creations('rocketmq_topic_create_execution_time_milliseconds', 'a topic', creationTimes.topic),
    creations(
      'rocketmq_consumer_group_create_execution_time_milliseconds',
      'a consumer group',
      creationTimes.group,
    ),
    gauge('rocketmq_dledger_topic_stored_bytes', 'Log bytes of the messages of a topic.', onLeader(stored)),
    gauge(
      'rocketmq_dledger_topic_kept_bytes',
      'Log bytes that a topic keeps whatever the retention of the log, with the overdue messages of progressing readers.',
      onLeader(broker.retention.keptBytes.byTopic),
    ),
    gauge('rocketmq_half_messages', 'Open transactions.', onLeader(machine.transactionsByTopic)),
    gauge('rocketmq_timing_messages', 'Pending delayed messages.', onLeader(machine.timersByTopic)),
    gauge(
      'rocketmq_timer_dequeue_latency_milliseconds',
      'How long the earliest pending delayed message has been due.',
      log.leading ? [{ value: broker.timersOverdueMs }] : [],
    ),
  ]
}

function permissionOf({ log, machine }: Broker): number {
  if (log.refusal !== null) return 0
  return log.leading && !isGroupClosed(machine) ? READ | WRITE : READ
}

/** Samples for the `max` topics with the largest counts, and one for the sum of the rest. Deleted topics are left out. */
function largest(view: MachineView, counts: ReadonlyMap<TopicId, number>, max: number): Sample<number>[] {
  const samples = [...counts]
    .flatMap(([id, value]) => {
      const topic = view.topicById(id)?.name
      return topic === undefined ? [] : [{ labels: { topic }, value }]
    })
    .sort((a, b) => b.value - a.value)
  const rest = samples.splice(max)
  if (rest.length === 0) return samples
  return [...samples, { labels: { topic: OTHER }, value: rest.reduce((sum, { value }) => sum + value, 0) }]
}

function creations(name: string, what: string, times: CreationTimes['topic']): Family {
  const samples = Object.entries(times).map(([invocation_status, value]) => ({
    labels: { invocation_status, is_system: 'false' },
    value,
  }))
  return { type: 'histogram', name, help: `Time to create ${what}.`, samples }
}

function gauge(name: string, help: string, samples: readonly Sample<number>[]): Family {
  return { type: 'gauge', name, help, samples }
}
