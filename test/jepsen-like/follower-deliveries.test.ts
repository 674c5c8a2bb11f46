import { expect, test } from 'vitest'
import { FollowerDeliveryWatch } from '../../jepsen-like/follower-deliveries.ts'

const page = (source: string, count: number): string =>
  `rocketmq_dledger_follower_deliveries_total{node_id="1",source="${source}"} ${count}\n`

test('a run fails if its followers only fetched', async () => {
  const watch = new FollowerDeliveryWatch(() => [])
  watch.add('a', page('local', 0) + page('fetched', 9))
  expect((await watch.judge()).verdict).toBe(false)
})

test('the deliveries of a member count across its restarts', async () => {
  const watch = new FollowerDeliveryWatch(() => [])
  for (const count of [5, 7, 2, 0]) watch.add('a', page('local', count))
  expect(await watch.judge()).toMatchObject({ verdict: true, details: [expect.stringContaining('read 9 ')] })
})

test('the wait before the first fault lasts until a follower has delivered', async () => {
  let samples = 0
  const watch = new FollowerDeliveryWatch(() => {
    watch.add('a', page('local', samples++))
    return []
  })
  await watch.awaitFirst()
  expect(samples).toBeGreaterThanOrEqual(2)
  await watch.judge()
})
