/** The topics and consumer groups of the two profiles whose steps are drawn. */
import { TOPIC_TYPES } from '../../../../src/base/attributes/topic.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import type { GroupSettings } from './clients/commands.ts'
import { runOverdueStories } from './overdue.ts'
import type { Scene, Topic } from './scene.ts'
import { Steps } from './steps.ts'

const STEP_COUNT = 36
const STEPS_BEFORE_UPGRADE = 5

/** Readers come late, filter, stay away and are deleted. In most seeds, one of their two topics is an ordinary one. */
export async function runKeeping(scene: Scene, prng: Prng): Promise<void> {
  const topics = [
    await scene.commands.createTopic('orders', { keeps: true }),
    await scene.commands.createTopic('audit', { keeps: !scene.has('ordinaryTopic') }),
  ]
  const planned = ['billing', 'monitor', 'weekly', 'search'].map((name) => ({ name, topics }))
  const steps = new Steps(scene, planned, prng)
  for (const settings of planned.slice(0, 2)) await steps.createGroup(settings)
  for (const topic of topics) await scene.senders.fill(topic)
  await run(steps)
  await runOverdueStories(steps, prng.split())
}

/** Three broker groups must agree on who still needs each message, through faults and changes. */
export async function runSubscriptions(scene: Scene, prng: Prng): Promise<void> {
  const { commands, consumers } = scene
  const planned: GroupSettings[] = []
  const steps = new Steps(scene, planned, prng)
  const createKeeping = (name: string, messageType: number = TOPIC_TYPES.NORMAL): Promise<Topic> =>
    commands.createTopic(name, { messageType, keeps: true, groups: steps.someGroups() })
  const [orders, audit] = [await createKeeping('orders'), await createKeeping('audit')]
  const events = await commands.createTopic('events')
  // A restore can bring back a deleted consumer group, so each name has the same settings throughout.
  for (const name of ['billing', 'search'])
    planned.push(steps.complete({ name, topics: [orders, audit, events] }))
  if (scene.has('ownOffsets'))
    planned.push({ name: 'warehouse', start: 'earliest', protocol: 'ownOffsets', topics: [orders, audit] })
  for (const [name, messageType] of [
    ['fifo', TOPIC_TYPES.FIFO],
    ['lite', TOPIC_TYPES.LITE],
  ] as const) {
    if (!scene.has(name)) continue
    const topics = [await createKeeping(name, messageType)]
    const settings = {
      protocol: 'receive',
      topics,
      isWildcard: name === 'lite' && scene.has('wildcard'),
    } as const
    planned.push({ ...settings, name: `${name}-worker`, start: 'earliest' })
    planned.push({ ...settings, name: `${name}-monitor`, start: 'latest' })
  }
  // A monitor comes later, and so starts behind the messages that wait for a first reader.
  for (const settings of planned) if (!settings.name.endsWith('-monitor')) await steps.createGroup(settings)
  if (scene.has('broadcaster')) {
    await consumers.reconnectBroadcaster(orders, prng.pick(scene.holdersOf(orders)))
    await scene.brokers.retain()
    await steps.settle()
  }
  await run(steps)
  // A lite topic has no last reader.
  for (const topic of scene.topics)
    for (const consumer of topic.model.isLite ? consumers.of(topic) : []) await steps.drain(consumer, topic)
}

/** Raises one broker group after the other to the newest format level, and then draws the remaining steps. */
async function run(steps: Steps): Promise<void> {
  const { brokers, cluster } = steps.scene
  for (const group of brokers.all.filter((one) => one.cluster.levelMax < NEWEST_LEVEL)) {
    await steps.run(STEPS_BEFORE_UPGRADE)
    await group.raiseLevel(NEWEST_LEVEL)
    cluster.tally.add('fault: upgrade')
  }
  await steps.run(STEP_COUNT)
}
