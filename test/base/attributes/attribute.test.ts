/** The formats are written by hand. These tests fail for an attribute that one of them lacks. */
import { describe, expect, test } from 'vitest'
import {
  type Attribute,
  type Attributes,
  collect,
  faultOf,
  type Value,
} from '../../../src/base/attributes/attribute.ts'
import { GROUP_ATTRIBUTES, groupSettingsIn } from '../../../src/base/attributes/group.ts'
import { TOPIC_ATTRIBUTES, TOPIC_RULES, TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { groupPolicy, policyUpdateOf } from '../../../src/broker/catalog/policy-update.ts'
import { NEWEST_LEVEL } from '../../../src/broker/machine/levels.ts'
import { MessageType, Permission } from '../../../src/rpc/generated/apache-enums.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import { NEVER, World } from '../../cluster/growth/world.ts'
import { Harness } from '../../broker/machine/support/harness.ts'

/** A valid value other than the default. */
function sample(attribute: Attribute): Value | undefined {
  if (attribute.kind === 'boolean') return true
  if (attribute.kind === 'duration') return attribute.step ?? 60_000
  if (attribute.kind === 'count') return attribute.min + (attribute.min + 1 === attribute.default ? 2 : 1)
  return Object.values(attribute.choices).find((value) => value !== attribute.default)
}

/** A JMS destination is never LITE and stays in one broker group, so `destinations.test.ts` covers its attributes. */
const NO_DESTINATION = { destination: 0, jmsPriority: false }
const TOPIC = { ...collect(TOPIC_ATTRIBUTES, sample), ...NO_DESTINATION, messageType: TOPIC_TYPES.LITE }
const GROUP = collect(GROUP_ATTRIBUTES, sample)
/** A wildcard group is neither exclusive nor reset by its clients, so two groups share the attributes. */
const { liteExclusive, liteResetOnTakeover, liteResetOnUnsubscribe, liteWildcard, ...COMMON } = GROUP
const GROUPS = [
  ['an exclusive group', { ...COMMON, liteExclusive, liteResetOnTakeover, liteResetOnUnsubscribe }],
  ['a wildcard group', { ...COMMON, liteWildcard }],
] as const

const topicSetBy = (verb: string): object =>
  collect(TOPIC_ATTRIBUTES, ({ help }, key) => (verb in help ? TOPIC[key] : undefined))

test.each([
  ['CreateTopicRequest', topicSetBy('create')],
  ['UpdateTopicRequest', topicSetBy('update')],
  ['TopicSummary', TOPIC],
  ['TopicInventory', TOPIC],
  ['CreateGroupRequest', GROUP],
  ['UpdateGroupRequest', GROUP],
  ['GroupSummary', GROUP],
])('%s has a field for every attribute', (type, settings) => {
  const codec = codecOf<object>(`dledger.v1.${type}`)
  expect(codec.decode(codec.encode(settings))).toMatchObject(settings)
})

test.each(GROUPS)(
  'every attribute of %s passes through the log and reaches another broker group',
  async (_, group) => {
    const world = await World.start('a', 'b')
    const { sim, admin } = world.at('a')
    await world.finish(sim.admin.createTopic('t', TOPIC.messageType, 1))
    await world.finish(sim.admin.updateTopic({ name: 't', ...TOPIC }))
    await world.finish(
      sim.admin.createGroup({ name: 'g', start: '', startTimeMs: 0, ...groupSettingsIn(group), ...group }),
    )
    await world.join(['a', 'b'])
    await world.finish(
      admin.extend({ topics: ['t'], all: false, brokerGroups: [], fenceMs: 200, dryRun: false }, NEVER),
    )
    const copy = world.at('b').sim
    expect(copy.admin.listTopics()).toMatchObject([TOPIC])
    expect(copy.admin.listGroups()).toMatchObject([group])
  },
)

test.each(GROUPS)('every attribute of %s is loaded from the tables', (_, group) => {
  const harness = new Harness()
  harness.apply([
    { type: 'activate', level: NEWEST_LEVEL },
    { type: 'createTopic', name: 't', ...TOPIC },
    { type: 'updateTopic', name: 't', ...TOPIC },
    {
      type: 'createGroup',
      name: 'g',
      start: { from: 'default' },
      ...groupPolicy({ ...groupSettingsIn(group), ...group }),
    },
  ])
  const machine = harness.reload()
  expect(machine.topic('t')).toMatchObject(TOPIC)
  expect([...machine.groups()].map(({ policy }) => policyUpdateOf(policy))).toMatchObject([group])
})

test('broker groups of every version compute the digest of a consumer group from the same text', () => {
  expect(JSON.stringify(policyUpdateOf(groupPolicy(groupSettingsIn({ liteExclusive: true }))))).toBe(
    '{"attemptsMax":17,"fifo":false,"backoffDelaysMs":[],"backoffInitialMs":0,"backoffMaxMs":0,"backoffMultiplier":0,"liteExclusive":true,"priorityFactor":100,"liteSubscriptionQuota":2000}',
  )
})

test('the choices have the numbers of apache.rocketmq.v2', () => {
  const { MIXED: _, ...types } = TOPIC_TYPES
  expect(MessageType).toMatchObject(types)
  const { NONE: none, READ: read, WRITE: write, READ_WRITE: both } = Permission
  expect(TOPIC_RULES.permission.choices).toEqual({ none, read, write, 'read-write': both })
})

describe('an invalid value is refused with its reason', () => {
  const table: Attributes = { ...TOPIC_ATTRIBUTES, ...GROUP_ATTRIBUTES }
  test.each([
    [{ messageType: 7 }, 'there is no topic type 7'],
    [{ queueCount: 0 }, 'a topic has 1 to 1024 queues'],
    [{ permission: 0 }, 'there is no permission 0'],
    [{ retentionMs: 315_360_000_001 }, 'messages stay for ten years at most'],
    [{ liteExpirationMs: 1 }, 'lite.topic.expiration is for topics of type LITE'],
    [{ attemptsMax: 10_001 }, 'a group has 1 to 10000 attempts'],
    [{ liteSubscriptionQuota: 0 }, 'lite.sub.client.quota is 1 to 10000, not 0'],
  ])('%o', (given, reason) => {
    expect(faultOf(table, given)).toBe(reason)
  })
})
