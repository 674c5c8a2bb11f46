/** Apache's mqadmin. It reports errors only in its output, so every check reads that. */
import { must, TOPIC_TYPES } from '../../../driver/case.ts'
import { eventually, mustEqual, mustFail } from '../checks.ts'
import { type Case, QUEUES_PER_GROUP, type Scenario } from '../scenario.ts'

const CLUSTER = ['-c', 'DefaultCluster']

export const ADMINISTRATION: readonly Case[] = [
  {
    name: 'admin-cluster',
    about: '`clusterList`, `brokerStatus` and `getBrokerConfig` describe the brokers.',
    needs: ['admin'],
    async run(s) {
      await s.topic()
      const list = await mqadmin(s, ['clusterList'], /DefaultCluster +broker-a +0 /)
      mustEqual(list.match(/^DefaultCluster +\S+ +0 /gm)?.length, s.groupCount, 'brokers with id 0')
      const address = /broker-a +0 +(\S+)/.exec(list)?.[1] ?? ''
      await mqadmin(s, ['brokerStatus', '-b', address], /putTps +: [\d.]+/)
      await mqadmin(s, ['getBrokerConfig', '-b', address], /brokerName += +broker-a/)
      await mqadmin(s, ['brokerStatus', '-b', address], /getTotalTps +: [\d.]+ [\d.]+ [\d.]+/)
      await eventually(() => mqadmin(s, ['haStatus', '-b', address], /#InSyncSlaveNum\s+2\s[^]* OK /))
    },
  },
  {
    name: 'admin-config',
    about:
      '`updateBrokerConfig` changes an online setting and refuses any other, and the clean-up commands succeed.',
    needs: ['admin'],
    async run(s) {
      const update = (key: string, value: string) => [
        'updateBrokerConfig',
        ...CLUSTER,
        '-k',
        key,
        '-v',
        value,
      ]
      for (const value of ['16', '15']) {
        await mqadmin(s, update('transactionCheckMax', value), /success/)
        await mqadmin(s, ['getBrokerConfig', ...CLUSTER], new RegExp(`transactionCheckMax += +${value}`))
      }
      await mqadmin(s, update('flushDiskType', 'SYNC_FLUSH'), /success/)
      await mustFail(
        mqadmin(s, update('flushDiskType', 'ASYNC_FLUSH'), /success/),
        /flushDiskType cannot be changed online/,
        'the update',
      )
      for (const command of ['cleanExpiredCQ', 'cleanUnusedTopic', 'deleteExpiredCommitLog'])
        await mqadmin(s, [command, ...CLUSTER], /success/)
    },
  },
  {
    name: 'admin-lite',
    about: 'The six commands for lite topics show a lite topic, its subscriber and its backlog.',
    needs: ['admin'],
    when: 'open',
    async run(s) {
      const [topic, group, producer, consumer] = [s.name('t'), s.name('g'), s.name('p'), s.name('c')]
      const { admin } = s.cluster.groups.member(0)
      await admin.call('CreateTopic', { name: topic, messageType: TOPIC_TYPES.lite, queueCount: 1 })
      const grpc = s.grpcAgent()
      grpc.on(consumer, () => undefined)
      await grpc.ask('lite', { name: consumer, group, topic, liteTopics: ['chat'] })
      await grpc.ask('producer', { name: producer, topics: [topic] })
      // The pause keeps the message in the backlog.
      await s.cluster.groups.cli(0, 'group', 'update', group, '--paused')
      await grpc.send(producer, topic, 'hello', { liteTopic: 'chat' })
      const [parent, ofGroup] = [
        ['-p', topic],
        ['-p', topic, '-g', group],
      ]
      await mqadmin(s, ['getBrokerLiteInfo', ...CLUSTER, '-d'], new RegExp(`dledger[^]*${topic}.*${group}`))
      await eventually(() => mqadmin(s, ['getParentTopicInfo', ...parent], /broker-a +-1 +1 /))
      const info = await mqadmin(
        s,
        ['getLiteTopicInfo', ...parent, '-l', 'chat', '-s'],
        /broker-a +0 +1 .* true +1 /,
      )
      const clientId = new RegExp(`([^\\s[]+)@${group}`).exec(info)?.[1] ?? ''
      await mqadmin(s, ['getLiteClientInfo', ...ofGroup, '-c', clientId, '-s'], /broker-a +1 [^]*chat/)
      await mqadmin(s, ['getLiteGroupInfo', ...ofGroup], /Total Lag Count: 1[^]*chat +1 /)
      await mqadmin(s, ['getLiteGroupInfo', ...ofGroup, '-l', 'chat'], /broker-a +1 +0 +1 /)
      await mqadmin(s, ['triggerLiteDispatch', ...ofGroup], /broker-a +dispatched/)
      for (const name of [consumer, producer]) await grpc.ask('stop', { name })
    },
  },
  {
    name: 'admin-topics',
    about:
      '`updateTopic`, `topicList`, `topicRoute`, `topicStatus`, `topicClusterList` and `deleteTopic` manage a topic.',
    needs: ['admin'],
    async run(s) {
      const topic = s.name('t')
      await mqadmin(s, ['updateTopic', ...CLUSTER, '-t', topic, '-r', '3', '-w', '3'], /success/)
      await eventually(async () => {
        const status = await mqadmin(s, ['topicStatus', '-t', topic], /broker-a/)
        mustEqual(status.match(/^broker-\w +\d +0 +0/gm)?.length, 3 * s.groupCount, 'empty queues')
      })
      await mqadmin(s, ['topicList'], topic)
      for (const system of ['SCHEDULE_TOPIC_XXXX', 'RMQ_SYS_TRANS_HALF_TOPIC'])
        await mqadmin(s, ['topicStatus', '-t', system], /broker-a +0 +0 +\d+/)
      await mqadmin(s, ['topicRoute', '-t', topic], /"writeQueueNums":3/)
      await mqadmin(s, ['topicClusterList', '-t', topic], 'DefaultCluster')
      await mqadmin(s, ['deleteTopic', ...CLUSTER, '-t', topic], /from NameServer success/)
      await eventually(async () =>
        must(!(await mqadmin(s, ['topicList'], '')).includes(topic), 'the topic is still listed'),
      )
    },
  },
  {
    name: 'admin-static-topics',
    about:
      '`updateStaticTopic` creates and grows a topic whose logical queues take messages and cannot be remapped.',
    needs: ['admin'],
    async run(s) {
      const topic = s.name('t')
      for (const count of [3, 5]) {
        await mqadmin(s, ['updateStaticTopic', ...CLUSTER, '-t', topic, '-qn', String(count)], /new mapping/)
        await eventually(async () => {
          const status = await mqadmin(s, ['topicStatus', '-t', topic], /broker-a/)
          mustEqual(status.match(/^__syslo__global__ +\d /gm)?.length, count, 'logical queues')
        })
      }
      const last = ['-t', topic, '-b', '__syslo__global__', '-i', '4']
      await mqadmin(s, ['sendMessage', ...last, '-p', 'hello'], / 4 +SEND_OK/)
      await mqadmin(s, ['topicStatus', '-t', topic], /^__syslo__global__ +4 +0 +1 /m)
      // rocketmq-streams does this to each static topic that it creates.
      await mqadmin(s, ['updateTopic', ...CLUSTER, '-t', topic, '-r', '5', '-w', '5'], /success/)
      await mqadmin(s, ['consumeMessage', '-t', topic], 'hello')
      if (s.groupCount === 1) return
      const remap = mqadmin(s, ['remappingStaticTopic', '-t', topic, '-b', 'broker-a'], '')
      await mustFail(remap, /cannot move/, 'a remapping')
    },
  },
  {
    name: 'admin-messages',
    about:
      '`sendMessage`, `queryMsgById`, `queryMsgByUniqueKey`, `queryMsgByKey`, `queryMsgByOffset`, `queryCq` and `printMsg` agree on a message.',
    needs: ['admin'],
    when: 'open',
    async run(s) {
      const topic = await s.topic()
      const id = await sendMessage(s, topic)
      await eventually(() => mqadmin(s, ['queryMsgByKey', '-t', topic, '-k', 'order-1'], id))
      await mqadmin(s, ['queryMsgByUniqueKey', '-t', topic, '-i', id], 'order-1')
      await mqadmin(s, ['queryMsgByOffset', '-t', topic, '-b', 'broker-a', '-i', '0', '-o', '0'], id)
      const address = /broker-a +0 +(\S+)/.exec(await mqadmin(s, ['clusterList'], 'broker-a'))?.[1] ?? ''
      await mqadmin(
        s,
        ['queryCq', '-t', topic, '-q', '0', '-i', '0', '-b', address],
        /max: 1, min: 0[^]*physicSize=[1-9]/,
      )
      const printed = await mqadmin(s, ['printMsg', '-t', topic], 'BODY: hello')
      const offsetId = /msgId=([0-9A-F]{32})/.exec(printed)?.[1] ?? ''
      await mqadmin(s, ['queryMsgById', '-t', topic, '-i', offsetId], 'order-1')
    },
  },
  {
    name: 'admin-groups',
    about:
      '`updateSubGroup`, `getConsumerConfig`, `resetOffsetByTime`, `consumerProgress`, `statsAll` and `deleteSubGroup` manage a group.',
    needs: ['admin'],
    when: 'open',
    async run(s) {
      const topic = await s.topic()
      const group = s.name('g')
      await mqadmin(s, ['updateSubGroup', ...CLUSTER, '-g', group, '-r', '5'], /success/)
      await mqadmin(s, ['getConsumerConfig', '-g', group], /retryMaxTimes += +5/)
      await sendMessage(s, topic)
      for (const [time, lag] of [
        [['0'], 1],
        [['now', '-f', 'false'], 1],
        [['now'], 0],
      ] as const) {
        await mqadmin(s, ['resetOffsetByTime', '-g', group, '-t', topic, '-s', ...time], /broker-a/)
        const progress = await mqadmin(
          s,
          ['consumerProgress', '-g', group, '-t', topic],
          `Diff Total: ${lag}`,
        )
        mustEqual(progress.match(/ broker-\w /g)?.length, QUEUES_PER_GROUP * s.groupCount, 'queues')
      }
      await mqadmin(s, ['statsAll', '-t', topic], group)
      await mqadmin(s, ['deleteSubGroup', ...CLUSTER, '-g', group], /success/)
    },
  },
  {
    name: 'admin-users',
    about:
      '`createUser`, `getUser`, `listUser`, `createAcl`, `getAcl`, `deleteAcl` and `deleteUser` manage a user.',
    needs: ['admin'],
    when: 'auth',
    async run(s) {
      const user = s.name('u')
      const subject = ['-s', `User:${user}`]
      await mqadmin(
        s,
        ['createUser', ...CLUSTER, '-u', user, '-p', 'a-long-enough-secret-key', '-t', 'Normal'],
        /success/,
      )
      await mqadmin(s, ['getUser', ...CLUSTER, '-u', user], user)
      await mqadmin(s, ['listUser', ...CLUSTER], user)
      await mqadmin(
        s,
        ['createAcl', ...CLUSTER, ...subject, '-r', 'Topic:orders', '-a', 'Pub', '-d', 'Allow'],
        /success/,
      )
      await mqadmin(s, ['getAcl', ...CLUSTER, ...subject], /Topic:orders.*Pub/)
      await mqadmin(s, ['deleteAcl', ...CLUSTER, ...subject], /success/)
      await mqadmin(s, ['deleteUser', ...CLUSTER, '-u', user], /success/)
    },
  },
  {
    name: 'admin-accounts',
    about: '`updateAclConfig`, `clusterAclConfigVersion` and `deleteAclConfig` of ACL 1.0 manage a user.',
    needs: ['plain-acl'],
    when: 'auth',
    async run(s) {
      const user = s.name('u')
      const update = ['updateAclConfig', ...CLUSTER, '-a', user, '-s', 'a-long-enough-secret-key']
      const policy = async (): Promise<string[]> => {
        const listed = await s.cluster.groups.cli(0, 'acl', 'list', user, '--json')
        return [...new Set(listed.match(/(Topic|Group):[^"]+/g))].sort()
      }
      await mqadmin(s, [...update, '-t', 'orders=PUB', '-g', 'billing=SUB'], /success/)
      await mqadmin(s, [...update, '-t', 'audit=PUB|SUB'], /success/)
      mustEqual(
        await policy(),
        ['Group:billing', 'Topic:%DLQ%*', 'Topic:audit'],
        'the resources of the policy',
      )
      await mustFail(mqadmin(s, [...update, '-w', '10.*.*.*'], /success/), /must be signed/, 'a white list')
      await mustFail(
        mqadmin(s, ['updateGlobalWhiteAddr', ...CLUSTER, '-g', '10.*.*.*'], /success/),
        /must be signed/,
        'a global white list',
      )
      await mqadmin(s, ['clusterAclConfigVersion', ...CLUSTER], /DefaultCluster +broker-a .* users/)
      await mqadmin(s, ['deleteAclConfig', ...CLUSTER, '-a', user], /success/)
      await mustFail(policy(), /does not exist/, 'listing the deleted user')
    },
  },
]

/** Runs a command. Its output must contain `expected` and no stack trace. */
async function mqadmin(s: Scenario, args: readonly string[], expected: RegExp | string): Promise<string> {
  const { output } = await s.agent.ask<{ output: string }>('run', { args, ...s.cluster.users?.superUser })
  const found = typeof expected === 'string' ? output.includes(expected) : expected.test(output)
  const brief = output
    .replace(/^\tat .*\n/gm, '')
    .replace(/\s+/g, ' ')
    .slice(0, 600)
  must(found && !/^\tat /m.test(output), `${args[0]} must print ${String(expected)}, but printed: ${brief}`)
  return output
}

/** Sends to the first queue of broker-a, and returns the message id. */
async function sendMessage(s: Scenario, topic: string): Promise<string> {
  const args = ['sendMessage', '-t', topic, '-p', 'hello', '-k', 'order-1', '-b', 'broker-a', '-i', '0']
  return /SEND_OK +(\w+)/.exec(await mqadmin(s, args, 'SEND_OK'))?.[1] ?? ''
}
