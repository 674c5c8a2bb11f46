import { expect, test } from 'vitest'
import { discoverMembers } from '../../../src/ops/clients/member-discovery.ts'
import { surveyOldCluster } from '../../../src/ops/migrate/old-cluster.ts'
import type { OldMaster } from '../../../src/ops/migrate/old-masters.ts'
import { RequestCode } from '../../../src/frontends/classic/codes.ts'
import type { Reply } from '../../../src/frontends/classic/codec/command.ts'
import { rocketmqServer } from './rocketmq-server.ts'

async function survey(reply: Reply, cluster?: string): Promise<unknown> {
  const nameServers = [await rocketmqServer(() => reply)]
  return surveyOldCluster({ nameServers, cluster, security: {} }, (peer) => peer)
}

test('the address of a broker is refused as that of the old name server', async () => {
  await expect(survey({ code: 3, remark: 'request type 106 not supported' })).rejects.toThrow(
    /is not a name server: --from needs/,
  )
})

test('an unknown cluster is named in the error', async () => {
  const brokerAddrTable = { a: { cluster: 'east', brokerAddrs: {} } }
  const body = Buffer.from(JSON.stringify({ brokerAddrTable }))
  await expect(survey({ code: 0, body }, 'west')).rejects.toThrow('has no cluster "west"; it knows east')
})

test('a name server of RocketMQ in place of the new one is suggested as the cause', async () => {
  await expect(discoverMembers([await rocketmqServer(() => ({ code: 0 }))], undefined)).rejects.toThrow(
    'not one of Apache RocketMQ',
  )
})

test('the offsets that the statistics of an online group hide are positions, unless the group is skipped', async () => {
  const bodies = {
    [RequestCode.GET_ALL_TOPIC_CONFIG]: '{"topicConfigTable":{}}',
    [RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG]: '{"subscriptionGroupTable":{"audit":{},"skipped":{}}}',
    [RequestCode.GET_CONSUME_STATS]: '{"offsetTable":{}}',
    [RequestCode.GET_ALL_CONSUMER_OFFSET]: '{"offsetTable":{"orders@audit":{0:10},"orders@skipped":{0:1}}}',
  }
  const scripted = (peer: OldMaster): OldMaster =>
    Object.assign(peer, { call: async ({ code }) => ({ code: 0, body: Buffer.from(bodies[code] ?? '') }) })
  const body = Buffer.from('{"brokerAddrTable":{"a":{"cluster":"east","brokerAddrs":{0:"unused"}}}}')
  const nameServers = [await rocketmqServer(() => ({ code: 0, body }))]
  const { brokers } = await surveyOldCluster(
    { nameServers, cluster: undefined, security: {}, skippedGroups: ['skipped'] },
    scripted,
  )
  expect(brokers[0]?.positions.get('orders')).toEqual(new Map([['audit', new Map([[0, 10]])]]))
})
