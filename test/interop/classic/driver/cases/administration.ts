/** Apache's mqadmin. It reports errors only in its output, so every check reads that. */
import { must } from '../../../driver/case.ts'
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
      await mqadmin(s, ['printMsg', '-t', topic], 'hello')
      if (s.groupCount === 1) return
      const remap = mqadmin(s, ['remappingStaticTopic', '-t', topic, '-b', 'broker-a'], '')
      await mustFail(remap, /cannot move/, 'a remapping')
    },
  },
  {
    name: 'admin-messages',
    about:
      '`sendMessage`, `queryMsgById`, `queryMsgByUniqueKey`, `queryMsgByKey`, `queryMsgByOffset` and `printMsg` agree on a message.',
    needs: ['admin'],
    when: 'open',
    async run(s) {
      const topic = await s.topic()
      const id = await sendMessage(s, topic)
      await eventually(() => mqadmin(s, ['queryMsgByKey', '-t', topic, '-k', 'order-1'], id))
      await mqadmin(s, ['queryMsgByUniqueKey', '-t', topic, '-i', id], 'order-1')
      await mqadmin(s, ['queryMsgByOffset', '-t', topic, '-b', 'broker-a', '-i', '0', '-o', '0'], id)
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
        ['0', 1],
        ['now', 0],
      ] as const) {
        await mqadmin(s, ['resetOffsetByTime', '-g', group, '-t', topic, '-s', time], /broker-a/)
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
