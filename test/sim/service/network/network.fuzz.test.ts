/** `npm run sim -- --ring network` runs many more seeds, each with every fault. */
import { test } from 'vitest'
import { expectReached } from '../../shared/pinned-seed.ts'
import { runServiceSeed } from '../seed.ts'
import { drawNetworkSettings } from './plan.ts'
import { runNetworkScript } from './script.ts'

test('a preferred leader behind a bad link gives way in time, and leads again after the repair', async () => {
  const verdict = await runServiceSeed(drawNetworkSettings(4), 0, runNetworkScript)
  expectReached(verdict, 'reached: peer is on probation for its link', 'fault: blackHole atClients')
})

test('a member is ready only briefly while the verdict on its link is under way', async () => {
  // This seed was found with a heartbeat in every second tick.
  const verdict = await runServiceSeed({ ...drawNetworkSettings(91028), heartbeatTicks: 2 })
  expectReached(verdict, 'reached: link from peer is impaired')
})
