import { expect, test } from 'vitest'
import { NEVER_ABORTED, type Signal } from '../../../src/base/signal.ts'
import { untilLeadingInCluster } from '../../../src/cluster/growth/cluster-leadership.ts'
import { ChangeSignal } from '../../../src/routing/change-signal.ts'
import { settle } from '../../support/simulated/manual-clock.ts'

test.each([
  [['join', 'elect']],
  [['elect', 'join']],
  [['join', 'leave', 'elect', 'join']],
  [['elect', 'depose', 'join', 'elect']],
] as const)('a watch waits until the last of the events %j', async (events) => {
  const [directory, leader] = [new ChangeSignal(), new ChangeSignal()]
  let [groupCount, isLeading, isResolved] = [1, false, false]
  const leadership = {
    groupCount: () => groupCount,
    isLeading: () => isLeading,
    directoryChange: (signal: Signal) => directory.next(signal),
    leaderChange: (signal: Signal) => leader.next(signal),
  }
  void untilLeadingInCluster(leadership, NEVER_ABORTED).then(() => (isResolved = true))
  for (const event of events) {
    expect(isResolved).toBe(false)
    if (event === 'join' || event === 'leave') {
      groupCount = event === 'join' ? 2 : 1
      directory.notify()
    } else {
      isLeading = event === 'elect'
      leader.notify()
    }
    await settle()
  }
  expect(isResolved).toBe(true)
})
