/** Policy decisions on derived names, with the origins of a machine. */
import { expect, test } from 'vitest'
import { onGroup, onTopic, type Permission } from '../../../src/auth/permission.ts'
import { grants } from '../../../src/auth/policy.ts'
import { subscriptionGroupName } from '../../../src/base/amqp/names.ts'
import { queueOffset } from '../../../src/base/brand.ts'
import { groupOrigin } from '../../../src/broker/access/group-origin.ts'
import { JMS_DEAD_LETTER_ORIGINS_LEVEL } from '../../../src/broker/machine/levels.ts'
import { entryOf } from '../../auth/support/world.ts'
import { AmqpScene, DURABLE, subscriptionOf } from '../machine/support/amqp-scene.ts'

const GROUP = subscriptionGroupName(DURABLE, 'c')
const DEAD = `%DLQ%${GROUP}`
const JMS = 'All Group:JMS_*'
const TOPIC = 'Sub Topic:n%pay'
const CONSUME = onTopic(DEAD, 'Sub')

/** User `pay` has a subscription of `n%pay` with dead letters, and group `g` reads that topic too. */
class Scene extends AmqpScene {
  readonly connection = this.open('c', 'pay')
  readonly link: number

  constructor() {
    super()
    for (const name of ['n%pay', DEAD]) this.one({ type: 'createTopic', name, messageType: 1, queueCount: 1 })
    this.one({
      type: 'contact',
      group: 'g',
      topicId: this.machine.topic('n%pay')?.id ?? 0,
      timeOffsets: [queueOffset(0)],
    })
    this.link = this.attach(this.connection, subscriptionOf({ address: 'n%pay' }))
  }

  may(user: string, entries: readonly string[], permission: Permission): boolean {
    return grants(entries.map(entryOf), 'main', permission, {
      user,
      findOrigin: (name) => groupOrigin(this.machine, name),
    })
  }
}

test.each<[string, string, string[], Permission, boolean]>([
  ['the owner consumes its dead letters', 'pay', [JMS, TOPIC], CONSUME, true],
  ['the owner needs the topic', 'pay', [JMS], CONSUME, false],
  ['another reader of the topic does not consume them', 'shop', [JMS, TOPIC], CONSUME, false],
  ['another reader of the topic queries them', 'shop', [JMS, TOPIC], onTopic(DEAD, 'Get'), true],
  ['a query needs the topic', 'shop', [JMS], onTopic(DEAD, 'Sub', 'Get'), false],
  ['so do retries', 'shop', [JMS], onTopic(`%RETRY%${GROUP}+n%pay`, 'Get'), false],
  ['so does a change of the group', 'shop', [JMS], onGroup(GROUP, 'Update', 'Delete'), false],
  ['so do the dead letters of a queue', 'shop', [JMS], onTopic('%DLQ%JMS_QUEUE_n%pay', 'Sub'), false],
  ['so do the dead letters of dead letters', 'shop', [JMS], onTopic(`%DLQ%JMS_QUEUE_${DEAD}`, 'Sub'), false],
  ['a monitor sees the group', 'monitor', ['Get Group:*'], onGroup(GROUP, 'Get'), true],
  ['an entry can name the group', 'ops', [`Sub Group:${GROUP}`], CONSUME, true],
  ['an entry can name all dead letters', 'ops', ['Sub Topic:%DLQ%*'], CONSUME, true],
  ['a denied topic closes them to every pattern', 'ops', ['All *', `!${TOPIC}`], CONSUME, false],
  ['they are in the namespace of their topic', 'pay', ['Sub Namespace:n'], CONSUME, true],
  ['so are those of a queue', 'pay', ['Sub Namespace:n'], onTopic('%DLQ%JMS_QUEUE_n%pay', 'Sub'), true],
  ['a denied namespace closes them', 'pay', ['All *', '!All Namespace:n'], CONSUME, false],
  [
    'a pattern opens the dead letters of other groups',
    'shop',
    ['Sub Group:*'],
    onTopic('%DLQ%g', 'Sub'),
    true,
  ],
  ['unless their topic is denied', 'shop', ['Sub Group:*', `!${TOPIC}`], onTopic('%DLQ%g', 'Sub'), false],
])('%s', (_, user, entries, permission, isAllowed) => {
  expect(new Scene().may(user, entries, permission)).toBe(isAllowed)
})

test('dead letters keep their origin after their subscription, until their topic is deleted', () => {
  const scene = new Scene()
  scene.one({ type: 'activate', level: JMS_DEAD_LETTER_ORIGINS_LEVEL })
  scene.detach(scene.link, true)
  scene.close(scene.connection)
  scene.restart()
  expect(['pay', 'shop'].map((user) => scene.may(user, [JMS, TOPIC], CONSUME))).toEqual([true, false])
  const attach = { type: 'attach', connection: scene.open('c', 'shop'), source: subscriptionOf() } as const
  expect(scene.outcome(attach)).toBe('otherUser')
  scene.one({ type: 'deleteTopic', name: DEAD })
  expect(scene.outcome(attach)).toBe('attached')
  scene.check()
})

test('dead letters of an unknown origin need every topic', () => {
  const scene = new Scene()
  scene.detach(scene.link, true)
  expect([TOPIC, 'Sub Topic:*'].map((entry) => scene.may('pay', [JMS, entry], CONSUME))).toEqual([
    false,
    true,
  ])
})

test.each<[string, string, Permission, boolean]>([
  ['a consumer that may not send returns a message', '!Pub Topic:a', onTopic('%RETRY%g', 'Pub'), true],
  ['it also gives up on one', '!Pub Topic:a', onTopic('%DLQ%g', 'Pub'), true],
  ['a classic consumer of one topic keeps its retries', '!All Topic:b', onTopic('%RETRY%g', 'Sub'), true],
  ['a user who may read no topic gets none', '!All Topic:a,!All Topic:b', onTopic('%RETRY%g', 'Sub'), false],
  ['the retries of an allowed topic are open', '!All Topic:b', onTopic('%RETRY%g+a', 'Sub'), true],
  ['the retries of a denied topic are closed', '!All Topic:b', onTopic('%RETRY%g+b', 'Sub'), false],
  ['the dead letters are closed', '!All Topic:b', onTopic('%DLQ%g', 'Sub'), false],
])('in a group with two topics, %s', (_, denials, permission, isAllowed) => {
  const entries = ['All Group:*', ...denials.split(',')].map(entryOf)
  const origin = { isJms: false, topics: ['a', 'b'], owner: '' }
  expect(grants(entries, 'main', permission, { user: 'u', findOrigin: () => origin })).toBe(isAllowed)
})
