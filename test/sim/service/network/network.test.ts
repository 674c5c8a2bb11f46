/** `npm run sim -- --ring network` runs many more seeds, each with every fault. */
import { expect, test } from 'vitest'
import { runServiceSeed } from '../seed.ts'
import { drawNetworkSettings } from './plan.ts'

test('a preferred leader behind a size black hole gives way, and leads again after the repair', async () => {
  const without = ['atFollower', 'heavyLoss', 'trickle', 'stalledConnection']
  const { failure, tally } = await runServiceSeed(drawNetworkSettings(4, without))
  expect(failure).toBeNull()
  expect(Object.keys(tally)).toEqual(
    expect.arrayContaining(['reached: peer is on probation for its link', 'fault: blackHole atClients']),
  )
})
