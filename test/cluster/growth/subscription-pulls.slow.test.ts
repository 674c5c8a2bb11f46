/** What a leader concludes from the answers of another broker group, also from late and missing ones. */
import { expect, test, vi } from 'vitest'
import { TOPIC_SUBSCRIPTIONS_MAX } from '../../../src/base/limits.ts'
import { setKeeping } from '../../../src/broker/subscription/declare-subscription.ts'
import { RETENTION_MS, ROUND_MS, start } from './subscription-scene.ts'

test('a leader that catches up knows the subscriptions of the other group before it resolves a consumer group', async () => {
  const { world, a, b } = await start()
  await a.declare('daily')
  const { subscriptionSync, names } = b.sim().broker
  subscriptionSync.catchUp()
  expect(await world.finish(names.group('daily'))).toMatchObject({ name: 'daily' })
  expect([b.subscribers(), subscriptionSync.isCatchingUp]).toEqual([['daily'], false])
})

test('a leader that is deposed while it catches up resolves no consumer group', async () => {
  const { world, b } = await start()
  await b.declare('daily')
  const { subscriptionSync, names, log } = b.sim().broker
  subscriptionSync.catchUp()
  vi.spyOn(log, 'leading', 'get').mockReturnValue(false)
  await expect(world.finish(names.group('daily'))).rejects.toMatchObject({ code: 'NOT_LEADER' })
})

test('a late answer does not make a leader forget that a group has gained a topic', async () => {
  const { world, a, b, pass } = await start({ holders: 'b' })
  await b.consume('daily')
  await pass(3 * ROUND_MS)
  const { own } = a.sim().broker.subscriptionSync
  const read = own.digests.bind(own)
  let deliver = (): void => undefined
  vi.spyOn(own, 'digests').mockImplementationOnce(async () => {
    const answer = await read('')
    await new Promise<void>((resolve) => (deliver = resolve))
    return answer
  })
  const { subscriptionSync } = b.sim().broker
  const overtaken = subscriptionSync.catchUpWith(['a'])
  await pass(500)
  await a.createTopic('t')
  await world.finish(subscriptionSync.catchUpWith(['a']))
  deliver()
  await world.finish(overtaken)
  world.down.add('a')
  await a.declare('weekly')
  await b.send(['m'])
  await b.consume('daily')
  await pass(RETENTION_MS)
  world.down.clear()
  await pass(2 * ROUND_MS)
  expect(await b.consume('weekly')).toEqual(['m'])
})

test('a new leader knows that a silent group no longer has a topic', async () => {
  const { world, a, b, pass } = await start()
  await b.consume('daily')
  await pass(3 * ROUND_MS)
  await world.finish(a.sim().admin.deleteTopic('t'))
  await pass(3 * ROUND_MS)
  world.down.add('a')
  b.sim().broker.subscriptionSync.clear()
  await b.send(['m'])
  await b.consume('daily')
  await pass(RETENTION_MS)
  expect([b.stored(), b.problems()]).toEqual([0, []])
})

test('at the limit of subscriptions a group still adopts the setting of one that it has', async () => {
  const { world, a, b, pass } = await start()
  await a.declare('monitor')
  await pass(ROUND_MS)
  vi.spyOn(b.view().subscriptions, 'count', 'get').mockReturnValue(TOPIC_SUBSCRIPTIONS_MAX)
  await world.finish(setKeeping(a.sim().broker, 'monitor', 't', false))
  await pass(2 * ROUND_MS)
  expect(b.fields('monitor').keep.keeps).toBe(false)
})
