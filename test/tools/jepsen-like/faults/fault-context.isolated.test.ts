import { expect, onTestFinished, test, vi } from 'vitest'
import { FaultContext, type FaultContextParts } from '../../../../jepsen-like/nemesis/fault-context.ts'

test.each([
  ['a follower that is still starting', undefined, 0],
  ['a running follower without a leader', { leaderId: 0 }, 12_000],
])('the time to agree on a leader with %s (%j) is %i ms', async (_, early, ms) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const endMs = performance.now() + 12_000
  const members = [1, 2, 3].map((id) => {
    const describeMember = () =>
      Promise.resolve(id === 3 && performance.now() < endMs ? early : { leaderId: 1 })
    return { id, alive: true, logFile: '', admin: { describeMember } }
  })
  const settled = new FaultContext({ cluster: { members } } as unknown as FaultContextParts).settled()
  await vi.runAllTimersAsync()
  expect(await settled).toBe(ms)
})
