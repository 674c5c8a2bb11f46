/** The ring's only question about liveness. No fault is active, and every consumer runs. */
import { assert } from '../../../../src/base/assert.ts'
import { checkHealthy } from '../sites/invariants.ts'
import { Workstation } from '../sites/workstation.ts'
import { FLOOD_BODY_BYTES } from './floods.ts'
import type { Scene, Topic } from './scene.ts'

/** In all, more than a day passes, and minutes in which timers fire. A correct run needs a few rounds. */
const ROUNDS_MAX = 20

/**
 * The broker groups agree, every subscription gets what it is owed, and everything else is deleted. A last reader then gets what
 * has waited, after which that is deleted too, and sends are accepted.
 */
export async function finish(scene: Scene): Promise<void> {
  const { brokers, checker, cluster, commands } = scene
  const plainTopics = [...scene.topics].filter(
    (one) => !one.model.keeps && scene.consumers.of(one).length > 0,
  )
  // Owed messages must outlast the retention time once more, and ordinary topics must have something to deliver afterwards.
  await scene.expire()
  for (const topic of plainTopics) await scene.senders.fill(topic)
  let hasLastReaders = false
  for (let round = 1; ; round++) {
    if (await scene.compare()) await commands.completeDeletions()
    for (const { topic, brokerGroup } of hasLastReaders ? checker.refusing : [])
      await scene.senders.send(scene.topicNamed(topic), brokers.named(brokerGroup), {
        bodyBytes: FLOOD_BODY_BYTES,
      })
    await drainAll(scene, scene.topics)
    const unmet = [...checker.unmet(), ...(hasLastReaders ? checker.unresumed() : [])]
    const outstanding = unmet.length > 0 ? unmet : await undeleted(scene)
    if (outstanding.length > 0) {
      const [first = '', ...others] = outstanding
      assert(round < ROUNDS_MAX, first, { others: others.slice(0, 20), count: outstanding.length })
      await cluster.sleep(round * round * 100)
    } else if (hasLastReaders) break
    else {
      await addLastReaders(scene)
      hasLastReaders = true
    }
  }
  for (const topic of scene.topics)
    for (const reader of scene.consumers.readersOf(topic))
      for (const at of scene.holdersOf(topic)) await scene.consumers.countLosses(reader, topic, at)
  for (const group of brokers.all) await group.converge()
  await checkHealthy(brokers.world, new Workstation(brokers.world))
}

/** Lets every message age that has no retention time of its own. */
async function undeleted(scene: Scene): Promise<string[]> {
  await scene.expire()
  for (const topic of scene.topics)
    for (const at of topic.isJms || topic.model.isLite ? [] : scene.holdersOf(topic))
      await scene.browse(topic, at)
  return scene.checker.undeleted()
}

async function drainAll(scene: Scene, topics: Iterable<Topic>): Promise<void> {
  for (const topic of topics)
    for (const consumer of scene.consumers.of(topic))
      if (topic.model.of(consumer.name).state !== 'absent')
        await scene.consumers.drain(consumer, topic, scene.holdersOf(topic), 0)
}

async function addLastReaders(scene: Scene): Promise<void> {
  for (const topic of keepingTopicsOf(scene)) {
    const reader = await scene.commands.createGroup({
      name: `last-${topic.name}`,
      start: 'earliest',
      topics: [topic],
    })
    await scene.consumers.drain(reader, topic, scene.holdersOf(topic), 0)
  }
}

/** A JMS queue has only its own consumer group. */
function keepingTopicsOf({ topics }: Scene): Topic[] {
  return [...topics].filter(({ model, isJms }) => model.keeps && !isJms)
}
