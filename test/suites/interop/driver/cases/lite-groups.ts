/** Lite groups with the attributes of RocketMQ 5.5, read by both kinds of lite consumer. */
import type { Received } from '../agent.ts'
import { type Case, must, mustBeOnce, type Setting, until } from '../case.ts'

const MS_MAX = 30_000

export const LITE_RESET: Case = {
  name: 'lite-reset',
  about: 'A bound group replays a lite topic after an unsubscription and after a takeover.',
  needs: ['lite', 'lite-simple'],
  async run(setting) {
    const topic = await setting.topic('lite')
    const resets = { liteExclusive: true, liteResetOnTakeover: true, liteResetOnUnsubscribe: true }
    const group = await setting.group({ liteBindTopic: topic, ...resets })
    const consumer = await liteSimple(setting, topic, group)
    const subscription = { consumer, liteTopic: 'a' }
    await setting.agent.ask('subscribe-lite', subscription)
    const bodies = await sendTo(setting, await setting.producer(topic), topic, ['a'])
    mustBeOnce(await setting.take(consumer, bodies.length, MS_MAX), bodies, 'the first subscription')
    await setting.agent.ask('unsubscribe-lite', subscription)
    await setting.agent.ask('subscribe-lite', subscription)
    mustBeOnce(await setting.take(consumer, bodies.length, MS_MAX), bodies, 'the second subscription')
    const successor = await setting.lite(topic, group, ['a'])
    await until(MS_MAX, () => successor.length >= bodies.length)
    mustBeOnce(successor, bodies, 'the successor')
    mustBeInOrder(successor)
  },
}

export const LITE_WILDCARD: Case = {
  name: 'lite-wildcard',
  about: 'The clients of a wildcard group receive old and new lite topics without subscribing to any.',
  needs: ['lite', 'lite-simple'],
  async run(setting) {
    const topic = await setting.topic('lite')
    const producer = await setting.producer(topic)
    const old = await sendTo(setting, producer, topic, ['a', 'b'])
    const pushed = await setting.lite(
      topic,
      await setting.group({ liteWildcard: true, liteBindTopic: topic }),
      [],
    )
    // Flink's connector declares no binding.
    const consumer = await liteSimple(setting, topic, await setting.group({ liteWildcard: true }))
    const taken = await setting.take(consumer, old.length, MS_MAX)
    const added = await sendTo(setting, producer, topic, ['c', 'd'])
    taken.push(...(await setting.take(consumer, added.length, MS_MAX)))
    const bodies = [...old, ...added]
    await until(MS_MAX, () => pushed.length >= bodies.length)
    mustBeOnce(taken, bodies, 'the simple consumer')
    mustBeOnce(pushed, bodies, 'the push consumer')
    for (const came of [taken, pushed]) mustBeInOrder(came)
  },
}

async function liteSimple(setting: Setting, topic: string, group: string): Promise<string> {
  const name = setting.name('s')
  await setting.start('lite-simple', { name, group, topic, awaitMs: 5_000 })
  return name
}

/** Sends five messages to each lite topic, and returns their bodies. */
async function sendTo(
  setting: Setting,
  producer: string,
  topic: string,
  liteTopics: readonly string[],
): Promise<string[]> {
  const bodies = liteTopics.flatMap((name) => [0, 1, 2, 3, 4].map((n) => `${name}-${n}`))
  for (const body of bodies) await setting.agent.send(producer, topic, body, { liteTopic: body.charAt(0) })
  return bodies
}

function mustBeInOrder(came: readonly Received[]): void {
  for (const name of new Set(came.map(({ liteTopic }) => liteTopic))) {
    const bodies = came.filter(({ liteTopic }) => liteTopic === name).map(({ body }) => body)
    must(bodies.join() === bodies.toSorted().join(), `a lite topic came out of order: ${bodies.join()}`)
  }
}
