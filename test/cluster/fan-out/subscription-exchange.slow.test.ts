import { expect, test, vi } from 'vitest'
import { exchangeSubscriptions } from '../../../src/cluster/fan-out/subscription-exchange.ts'

test('a broker group that is known to be down is neither asked nor named as a source', async () => {
  const names = { group: 'g', topic: 't' }
  const cluster = {
    directory: { groups: new Map(['a', 'b', 'c'].map((name) => [name, { name }])) },
    isAvailable: (name: string) => name !== 'b',
    exchangeSubscriptions: vi.fn(async () => []),
  }
  await exchangeSubscriptions(cluster, names)
  const request = { ...names, from: ['a', 'c'] }
  expect(cluster.exchangeSubscriptions.mock.calls).toEqual([
    ['a', request],
    ['c', request],
  ])
})
