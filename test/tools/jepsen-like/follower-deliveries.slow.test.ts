import { expect, test } from 'vitest'
import { judgeFollowerDeliveries } from '../../../jepsen-like/follower-deliveries.ts'

const line = (source: string, count: number): string =>
  `rocketmq_dledger_follower_deliveries_total{node_id="1",source="${source}"} ${count}\n`

test.each<[string, boolean, (ms: number) => string | undefined]>([
  ['delivered only before the faults ended', false, () => line('local', 9)],
  ['only fetches', false, (ms) => line('fetched', ms) + line('local', 0)],
  ['reports its earlier deliveries late', false, (ms) => (ms < 1_000 ? undefined : line('local', 9))],
  ['gets a consumer only after half a minute', true, (ms) => line('local', ms < 30_000 ? 9 : 10)],
])('the verdict on a follower that %s is %s', async (_, expected, pageAt) => {
  let nowMs = 0
  const { verdict } = await judgeFollowerDeliveries(
    ['leader', 'follower'],
    async (address) =>
      address === 'leader' ? line('local', 0) : (pageAt(nowMs) ?? Promise.reject(new Error('timeout'))),
    async (ms) => (nowMs += ms),
  )
  expect(verdict).toBe(expected)
})
