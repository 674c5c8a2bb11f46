/**
 * Holds the fields of `TopicConfig` and `SubscriptionGroupConfig`, and the names in `TopicAttributes` and
 * `SubscriptionGroupAttributes`, of Apache RocketMQ 5.5.1.
 */
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { groupConfigOf, parseGroupConfig } from '../../../src/admin/rocketmq/group-config.ts'
import { parseTopicConfig, queueCountsFor, topicConfigOf } from '../../../src/admin/rocketmq/topic-config.ts'
import { withDefaults } from '../../../src/base/attributes/attribute.ts'
import { TOPIC_ATTRIBUTES } from '../../../src/base/attributes/topic.ts'

/** `served` is reported as it was set, `implied` is accepted, and `refused` is refused by name. */
type Values = Readonly<Record<string, { served?: unknown; implied?: unknown; refused?: unknown }>>

const TOPIC: Values = {
  topicName: { served: 't' },
  readQueueNums: { served: 8 },
  writeQueueNums: { served: 2, refused: 8 },
  perm: { served: 4 },
  order: { served: true },
  topicFilterType: { implied: 'SINGLE_TAG', refused: 'MULTI_TAG' },
  topicSysFlag: { implied: 0, refused: 1 },
  'message.type': { served: 'PRIORITY', refused: 'OTHER' },
  'lite.topic.expiration': { served: '60' },
  'queue.type': { implied: 'SimpleCQ', refused: 'BatchCQ' },
  'cleanup.policy': { implied: 'DELETE', refused: 'COMPACTION' },
  'reserve.time': { implied: '-1', refused: '72' },
}

const GROUP: Values = {
  groupName: { served: 'g' },
  consumeEnable: { served: false },
  consumeBroadcastEnable: { served: false },
  consumeMessageOrderly: { served: true },
  retryMaxTimes: { served: 3 },
  groupRetryPolicy: { served: { type: 'CUSTOMIZED', customizedRetryPolicy: { next: [1_000] } } },
  retryQueueNums: { served: 2, refused: 0 },
  consumeFromMinEnable: { served: false },
  consumeTimeoutMinute: { served: 1 },
  whichBrokerWhenConsumeSlowly: { served: 2 },
  brokerId: { implied: 0, refused: 1 },
  notifyConsumerIdsChangedEnable: { implied: true, refused: false },
  groupSysFlag: { implied: 0, refused: 1 },
  subscriptionDataSet: { implied: [], refused: [{ topic: 't' }] },
  'priority.factor': { served: '50' },
  'lite.bind.topic': { served: 't', refused: '' },
  'lite.sub.model': { served: 'Exclusive', implied: 'Shared', refused: 'Other' },
  'lite.sub.wildcard': { served: 'true', implied: 'false', refused: 'yes' },
  'lite.sub.reset.offset.exclusive': { served: 'true', implied: 'false' },
  'lite.sub.reset.offset.unsubscribe': { served: 'true', implied: 'false' },
  'lite.sub.client.quota': { served: '5', implied: '-1' },
  'lite.sub.client.max.event.cnt': { served: '2147483647', implied: '400' },
}

test('the manual lists every setting, and which ones have refused values', () => {
  const page = readFileSync('docs/reference/rocketmq-attributes.md', 'utf8')
  const rows = [...page.matchAll(/^\| `(.+?)` \|.*\|(.*)\|$/gm)].map(([, name, cell]) => [
    name,
    cell.trim() !== '',
  ])
  expect(rows).toEqual(
    Object.entries({ ...TOPIC, ...GROUP }).map(([name, values]) => [name, 'refused' in values]),
  )
})

describe.each([
  ['topic', TOPIC, reportTopic],
  ['group', GROUP, reportGroup],
])('a %s', (_, settings, report) => {
  test.each(Object.entries(settings))('serves or refuses %s', (name, { served, implied, refused }) => {
    const configOf = (value: unknown): object =>
      name.includes('.') ? { attributes: { [name]: value } } : { [name]: value }
    if (served !== undefined) expect(report(configOf(served))).toMatchObject(configOf(served))
    if (implied !== undefined) expect(report(configOf(implied))).toEqual(report({}))
    if (refused !== undefined) expect(() => report(configOf(refused))).toThrow(name)
  })
})

function reportTopic(config: { attributes?: object }): object {
  const attributes = { 'message.type': 'LITE', ...config.attributes }
  const parsed = parseTopicConfig({ readQueueNums: 4, writeQueueNums: 4, ...config, attributes })
  if (parsed.unsupported.length > 0) throw new Error(parsed.unsupported.join())
  return topicConfigOf({
    name: 't',
    ...withDefaults(TOPIC_ATTRIBUTES, { ...parsed, ...queueCountsFor(parsed) }),
  })
}

function reportGroup(config: object): object {
  const { policy, liteBindTopic, unsupported } = parseGroupConfig(config)
  if (unsupported.length > 0) throw new Error(unsupported.join())
  return groupConfigOf('g', policy, liteBindTopic)
}
