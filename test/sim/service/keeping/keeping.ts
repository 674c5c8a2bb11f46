/** A seed in which the readers of topics that keep unconsumed messages come late, filter, stay away and are deleted. */
import { Prng } from '../../../../src/base/prng.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import type { Cluster } from '../member/cluster.ts'
import { QUEUE_COUNT, type Reader } from './consumers.ts'
import type { KeepingOracle } from './oracle.ts'
import type { KeepingFeature, KeepingPlan } from './plan.ts'
import { Scene } from './scene.ts'

const STEPS = 70
const STEPS_BEFORE_UPGRADE = 25
const FILTERS = ['*', 'even', 'odd'] as const
const STARTS = ['default', 'earliest', 'latest'] as const
const TOPICS = ['orders', 'events', 'audit']
/** A new consumer group may take the name of a deleted one. */
const GROUPS = ['billing', 'monitor', 'weekly', 'search']

export async function runKeeping(cluster: Cluster, { level, script }: KeepingPlan): Promise<void> {
  const prng = new Prng(cluster.settings.seed + 17)
  const scene = new Scene(cluster, prng.split())
  await scene.found(level)
  await (script === undefined ? runDrawn(scene, prng) : script(scene))
  await finish(scene)
}

async function runDrawn(scene: Scene, prng: Prng): Promise<void> {
  for (const name of TOPICS) await scene.createTopic(name)
  for (const name of GROUPS.slice(0, 2)) await createGroup(scene, prng.split(), name)
  if (scene.cluster.settings.faults.has('upgrade')) await upgrade(scene, prng.split())
  for (const topic of scene.topics) await fill(scene, prng.split(), topic)
  await runSteps(scene, prng, STEPS)
}

/** Raises one broker group after the other. */
async function upgrade(scene: Scene, prng: Prng): Promise<void> {
  const { groups, cluster } = scene
  for (const group of prng.chance(0.5) ? groups : groups.toReversed()) {
    await runSteps(scene, prng, STEPS_BEFORE_UPGRADE)
    cluster.note(`${group.cluster.group} is upgraded`)
    await group.raiseLevel(NEWEST_LEVEL)
  }
  await scene.catchUp()
  cluster.tally.add('fault: upgrade')
}

/** Every subscription gets what it is owed, a last reader gets what still waits, and then nothing is left. */
async function finish(scene: Scene): Promise<void> {
  await scene.checkDeleted()
  for (const topic of scene.topics)
    for (const reader of scene.readers) if (topic.has(reader.name)) await scene.drain(reader, topic)
  await scene.checkDeleted()
  const last = await scene.createGroup('last')
  for (const topic of scene.topics) await scene.drain(last, topic)
  await scene.checkDeleted()
  for (const group of scene.groups) await group.converge()
}

/** Each step has its own random numbers, so `--without` changes the other steps little. */
async function runSteps(scene: Scene, prng: Prng, count: number): Promise<void> {
  for (let done = 0; done < count; done++) await runStep(scene, prng.split())
}

async function runStep(scene: Scene, prng: Prng): Promise<void> {
  const { isWhole, groups, running } = scene
  const has = (feature: KeepingFeature): boolean => scene.cluster.settings.faults.has(feature)
  const [topic, at, name] = [prng.pick([...scene.topics]), prng.pick(running), prng.pick(GROUPS)]
  const reader = prng.pick([...scene.readers])
  const isSubscribed = topic.has(reader.name)
  const messagesMax = prng.below(5, 1)
  const fault = prng.pick(['crash', 'powerCut', 'transfer'] as const)
  const start = prng.pick([...STARTS, 'time'] as const)
  const mayDeclare = !isSubscribed && has('declarations')
  const meanwhile = async (): Promise<void> => {
    if (mayDeclare && prng.chance(0.5)) await scene.declare(reader, topic, prng.pick(scene.running), start)
    await scene.poll(reader, topic, prng.pick(scene.running), { messagesMax })
    await runSteps(scene, prng, 6)
    await serve(scene, prng, topic)
    await scene.expire()
  }
  const recreateTopic = async (): Promise<void> => {
    await scene.recreateTopic(topic)
    await fill(scene, prng, topic)
  }
  const isNameFree = isWhole && ![...scene.readers].some((one) => one.name === name)
  const declareApart = async (): Promise<void> => {
    await fill(scene, prng, topic)
    const late = await createGroup(scene, prng, name, 'latest')
    await scene.partition(async () => {
      await scene.declare(late, topic, at, start)
      await scene.drain(late, topic)
      await runSteps(scene, prng, 6)
    })
  }
  const steps: readonly (readonly [weight: number, isPossible: boolean, run: () => Promise<unknown>])[] = [
    [12, true, () => scene.send(topic, at, messagesMax, prng.below(QUEUE_COUNT))],
    [4, isSubscribed, () => scene.poll(reader, topic, at, { messagesMax })],
    [4, true, () => scene.poll(reader, topic, at, { messagesMax })],
    [2, has('holds'), () => scene.poll(reader, topic, at, { messagesMax, acknowledges: false })],
    [6, isSubscribed, () => scene.drain(reader, topic, [at])],
    [2, isSubscribed && has('skips'), () => scene.skipBacklog(reader, topic, at)],
    [2, has('filterChanges'), async () => scene.changeFilter(reader, prng.pick(FILTERS))],
    [3, mayDeclare, () => scene.declare(reader, topic, at, start)],
    [4, isWhole && isSubscribed && has('deletedSubscriptions'), () => scene.unsubscribe(reader, topic)],
    [2, has('peeks'), () => scene.peek(topic, at)],
    [2, true, () => serve(scene, prng, topic)],
    [2, true, () => scene.retain()],
    [2, true, () => scene.expire()],
    [1, isWhole, () => scene.checkDeleted()],
    [5, isNameFree, () => createGroup(scene, prng, name)],
    [4, isNameFree && has('declarations') && has('partition') && groups.length > 1, declareApart],
    [2, isWhole && has('deletedGroups') && scene.readers.size > 1, () => scene.deleteGroup(reader)],
    [1, isWhole && has('topicRecreation'), recreateTopic],
    [
      4,
      has(fault) && (fault !== 'transfer' || at.hosts.length > 1),
      () => at.disturb(fault, async () => prng.chance(0.3) && at.retain()),
    ],
    [1, has('outage') && running.length > 1, () => scene.outage(at, meanwhile)],
    [2, has('partition') && isWhole && groups.length > 1, () => scene.partition(meanwhile)],
  ]
  const [, isPossible, run] = prng.pick(steps.flatMap((step) => Array.from({ length: step[0] }, () => step)))
  const race = async (): Promise<void> => {
    await scene.cluster.sleep(prng.below(10))
    for (const { retention } of scene.groups.flatMap(({ brokers }) => brokers)) retention.poke()
  }
  // A retention round starts during some steps.
  if (isPossible) await Promise.all([run(), prng.chance(0.2) && race()])
}

/** Ordinary traffic, after which only readers that have never reached a broker group are owed anything there. */
async function serve(scene: Scene, prng: Prng, topic: KeepingOracle): Promise<void> {
  await fill(scene, prng, topic)
  for (const reader of scene.readers)
    await scene.drain(
      reader,
      topic,
      scene.running.filter(({ cluster }) => topic.hasReached(reader.name, cluster.group)),
    )
}

/** Sends to most broker groups. */
async function fill(scene: Scene, prng: Prng, topic: KeepingOracle): Promise<void> {
  for (const at of scene.running)
    if (prng.chance(0.7)) await scene.send(topic, at, 8, prng.below(QUEUE_COUNT))
}

function createGroup(scene: Scene, prng: Prng, name: string, start = prng.pick(STARTS)): Promise<Reader> {
  const { faults } = scene.cluster.settings
  const protocol = prng.pick(['receive', 'classic', 'classic', 'pop', 'pull'] as const)
  const filter = prng.pick(FILTERS)
  return scene.createGroup(name, {
    protocol: protocol !== 'receive' && faults.has(protocol) ? protocol : 'receive',
    filter: faults.has('filters') ? filter : '*',
    start: start === 'latest' && !faults.has('latest') ? 'default' : start,
  })
}
