import { expect, test } from 'vitest'
import { LoggedIsolation } from '../../../src/messaging/namespace/isolation.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'

test('a member that replays its log decides nothing about a namespace until it has caught up', async () => {
  const [clock, barrier] = [new ManualClock(), Promise.withResolvers<void>()]
  let isSet = false
  const isolation = new LoggedIsolation(
    clock,
    () => barrier.promise,
    () => isSet,
  )
  isolation.start()
  const expired = isolation.untilKnown()
  clock.advance(3_000)
  await expired
  expect(() => isolation.isOn).toThrow(expect.objectContaining({ code: 'BUSY' }))
  const resumed: number[] = []
  for (const call of [1, 2]) void isolation.untilKnown().then(() => resumed.push(call))
  await settle()
  expect(resumed).toEqual([])
  isSet = true
  barrier.resolve()
  await settle()
  expect([resumed, isolation.isOn]).toEqual([[1, 2], true])
})
