/** The five most common commands of RocketMQ's mqadmin, under their names and flags. They use gRPC, like all others. */
import type { Command } from 'commander'
import { queueCountsOf } from '../../base/attributes/topic.ts'
import { permissionBits } from '../../admin/rocketmq/topic-config.ts'
import type { GroupFacts, MemberFacts } from '../../health/status/status-facts.ts'
import { BrokerError } from '../../base/errors.ts'
import type { TopicDescription } from '../../rpc/generated/admin-types.ts'
import type { AdminClient } from '../../ops/clients/admin-client.ts'
import { EXIT } from '../../ops/exit-codes.ts'
import { withCommonOptions } from '../options/cli-options.ts'
import { note, say } from '../output/terminal.ts'
import { type Column, tableText } from '../output/text-table.ts'
import { findBrokers, readEach, remotingAddressOf, type SelectionOptions } from './broker-selection.ts'

interface TopicOptions extends SelectionOptions {
  readonly topic: string
  /** The name of `clusterName` in `topicStatus`. */
  readonly cluster?: string
}

/** Adds the commands. */
export function addMqadminCommands(program: Command): void {
  const add = (name: string, description: string): Command =>
    withCommonOptions(program.command(name))
      .description(`${description}, as in mqadmin`)
      .option('-b, --brokerAddr <BROKER>', 'only this broker: the address of a member, or a broker group')
  const topic = ['-t, --topic <NAME>', 'the topic'] as const
  const ofCluster = 'only the broker groups of this cluster'
  const cluster = ['-c, --clusterName <NAME>', ofCluster] as const
  add('clusterList', 'list the members of all broker groups')
    .option(...cluster)
    .action(clusterList)
  add('brokerStatus', 'show the runtime values of members')
    .option(...cluster)
    .action(brokerStatus)
  add('topicList', 'list the names of topics')
    .option('-c, --clusterModel', 'also show the cluster and the consumer groups of each topic')
    .action(topicList)
  add('topicStatus', 'show the offsets of the queues of a topic')
    .requiredOption(...topic)
    .option('-c, --cluster <NAME>', ofCluster)
    .action(topicStatus)
  add('topicRoute', 'show the broker groups that hold a topic')
    .requiredOption(...topic)
    .action(topicRoute)
}

async function clusterList(options: SelectionOptions): Promise<void> {
  const groups = await findBrokers(options)
  const brokers = groups.flatMap(({ group, members }) =>
    members.map(({ id, endpoint, status }) => ({
      brokerName: group,
      memberId: id,
      role: status?.role ?? 'unknown',
      address: remotingAddressOf(status),
      grpcAddress: endpoint,
      version: status?.version ?? '',
    })),
  )
  const heads = ['#Broker Name', '#Member', '#Role', '#Addr', '#gRPC Addr', '#Version']
  say(options.json === true ? JSON.stringify({ brokers }) : table(heads, brokers))
  reportSilent(groups)
}

async function brokerStatus(options: SelectionOptions): Promise<void> {
  const groups = await findBrokers(options)
  const brokers = groups.flatMap(({ members }) => members.flatMap(runtimeValues))
  if (options.json === true) say(JSON.stringify({ brokers }))
  else {
    const lines = (values: object): string[] =>
      Object.entries(values).map(([key, value]) => `${key.padEnd(32)}: ${value}`)
    say(brokers.map((values) => lines(values).join('\n')).join('\n\n'))
  }
  reportSilent(groups)
}

function runtimeValues({ endpoint, status }: MemberFacts): object[] {
  if (status === undefined) return []
  const { role, term, leaderId, commitIndex, appliedIndex, formatLevel, uptimeMs } = status
  const { logBytes, diskFreeBytes, diskTotalBytes, memoryBytes, version } = status
  return [
    {
      brokerName: status.group,
      memberId: status.id,
      address: remotingAddressOf(status),
      grpcAddress: endpoint,
      version,
      role,
      term,
      leaderId,
      commitIndex,
      appliedIndex,
      formatLevel,
      uptimeMs,
      logBytes,
      diskFreeBytes,
      diskTotalBytes,
      memoryBytes,
      problems: status.problems.join('; '),
    },
  ]
}

async function topicList(options: SelectionOptions & { readonly clusterModel?: true }): Promise<void> {
  if (options.clusterModel === true) return topicConsumers(options)
  const answers = await readEach(await findBrokers(options), (client) => client.topicNames())
  const topicList = [...new Set(answers.flatMap(({ value }) => value))].sort()
  if (options.json === true) say(JSON.stringify({ topicList }))
  else if (topicList.length > 0) say(topicList.join('\n'))
}

/** One row for each cluster, topic and consumer group. */
async function topicConsumers(options: SelectionOptions): Promise<void> {
  const answers = await readEach(await findBrokers(options), consumersByTopic)
  const rows = answers.flatMap(({ facts: { clusterName }, value }) =>
    [...value].flatMap(([topic, groups]) =>
      (groups.length === 0 ? [''] : groups).map((consumerGroup) => ({ clusterName, topic, consumerGroup })),
    ),
  )
  const keyOf = (row: object): string => Object.values(row).join(' ')
  const consumed = new Set(
    rows.filter((row) => row.consumerGroup !== '').map((row) => keyOf({ ...row, consumerGroup: '' })),
  )
  const topics = [...new Map(rows.map((row) => [keyOf(row), row]))]
    .filter(([key]) => !consumed.has(key))
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([, row]) => row)
  const heads = ['#Cluster Name', '#Topic', '#Consumer Group']
  say(options.json === true ? JSON.stringify({ topics }) : table(heads, topics))
}

async function consumersByTopic(client: AdminClient): Promise<Map<string, readonly string[]>> {
  const consumers = new Map<string, readonly string[]>()
  for (const name of await client.topicNames()) {
    try {
      consumers.set(name, (await client.call('DescribeTopic', { name })).groups)
    } catch (error) {
      // A topic can be deleted after it was listed.
      if (!(error instanceof BrokerError) || error.code !== 'TOPIC_NOT_FOUND') throw error
    }
  }
  return consumers
}

async function topicStatus(options: TopicOptions): Promise<void> {
  const queues = (await describeTopic(options)).flatMap(({ facts, value }) =>
    value.queues.map(({ queueId, minOffset, nextOffset }) => ({
      brokerName: facts.group,
      queueId,
      minOffset,
      maxOffset: nextOffset,
    })),
  )
  const heads = ['#Broker Name', '#QID', '#Min Offset', '#Max Offset']
  say(options.json === true ? JSON.stringify({ queues }) : table(heads, queues))
}

async function topicRoute(options: TopicOptions): Promise<void> {
  const shards = await describeTopic(options)
  const brokerDatas = shards.map(({ facts }) => ({
    brokerName: facts.group,
    brokerAddrs: brokerAddrs(facts),
  }))
  const queueDatas = shards.map(({ facts, value: { summary, queues } }) => ({
    brokerName: facts.group,
    perm: permissionBits(summary?.permission ?? 0),
    ...queueCountsOf({ ...summary, queueCount: queues.length }),
  }))
  say(JSON.stringify({ brokerDatas, queueDatas }, undefined, options.json === true ? undefined : 2))
}

/** The members that answer, by RocketMQ's broker id: 0 is the leader. */
function brokerAddrs({ members }: GroupFacts): Record<number, string> {
  const live = members.filter(({ status }) => status !== undefined)
  const leader = live.find(({ status }) => status?.role === 'leader')
  const address = ({ status, endpoint }: MemberFacts): string => remotingAddressOf(status) || endpoint
  return Object.fromEntries([
    ...(leader === undefined ? [] : [[0, address(leader)]]),
    ...live.filter((member) => member !== leader).map((member, at) => [at + 1, address(member)]),
  ])
}

async function describeTopic(
  options: TopicOptions,
): Promise<{ facts: GroupFacts; value: TopicDescription }[]> {
  const name = options.topic
  const selection = { ...options, ...(options.cluster !== undefined && { clusterName: options.cluster }) }
  const shards = await readEach(await findBrokers(selection), (client) =>
    client.call('DescribeTopic', { name }),
  )
  if (shards.length > 0) return shards
  const isPartial = process.exitCode === EXIT.failed
  const text = isPartial ? 'is in no broker group that answered' : 'does not exist'
  throw new BrokerError('TOPIC_NOT_FOUND', `topic "${name}" ${text}`)
}

function reportSilent(groups: readonly GroupFacts[]): void {
  for (const { group, members } of groups) {
    for (const { id, endpoint, error } of members.filter(({ status }) => status === undefined)) {
      note(`error: member ${id} of ${group} at ${endpoint} reported nothing: ${error}`)
      process.exitCode = EXIT.failed
    }
  }
}

/** The fields of a row are in the order of `heads`. An empty cell shows `-`, so that `awk` counts columns correctly. */
function table(heads: readonly string[], rows: readonly object[]): string {
  const column = (head: string, at: number): Column<object> => ({
    head,
    worth: 9,
    cell: (row) => String(Object.values(row)[at]) || '-',
  })
  return tableText(heads.map(column), rows)
}
