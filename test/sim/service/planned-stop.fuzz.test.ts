/** Messages that are claimed for a poll that a planned stop interrupts are delivered without waiting for the claim to expire. */
import { expect, test } from 'vitest'
import { runPlannedStop, type StopScenario } from './planned-stop.ts'

const STOPS = 6
/** A member that is still there an election timeout after its handover is offered the leadership again. */
const STOP_MS_MAX = 900

test.each<StopScenario & { seed: number }>([
  { seed: 3, stopped: 'leader', clientsOn: 'the stopped member', cancels: false },
  { seed: 1, stopped: 'follower', clientsOn: 'the stopped member', cancels: false },
  { seed: 2, stopped: 'leader', clientsOn: 'another member', cancels: true },
])('stopping the $stopped delays no message for clients on $clientsOn', async ({ seed, ...scenario }) => {
  const { stopMsMax, ...faults } = await runPlannedStop(seed, STOPS, scenario)
  expect(faults).toEqual({ delayed: [], lost: [], duplicated: [], failedCalls: [] })
  expect(stopMsMax).toBeLessThan(STOP_MS_MAX)
})
