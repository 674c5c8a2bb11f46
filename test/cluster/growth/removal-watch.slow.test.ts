import { expect, test } from 'vitest'
import { watchRemoval } from '../../../src/cluster/growth/removal-watch.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'

test('the need to rejoin is logged once each time that the group becomes outdated', async () => {
  const logger = new QuietLogger()
  const listeners = new Set<() => void>()
  const directory = {
    groups: new Map(),
    rejoinReason: 'restored' as string | undefined,
    onChange: (listener: () => void) => {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
  }
  const stop = new AbortController()
  const watching = watchRemoval(
    {
      ownGroup: 'a',
      directory,
      isLeading: () => true,
      reachability: () => [],
      changes: { updateGroup: () => Promise.reject(new Error('the group is not removed')) },
      untilNeeded: async () => undefined,
      clock: new ManualClock(),
      logger,
    },
    stop.signal,
  )
  const loggedAfter = (reason: string | undefined): number => {
    directory.rejoinReason = reason
    for (const listener of listeners) listener()
    return logger.phrases.length
  }
  expect(logger.phrases).toEqual(['this broker group must rejoin its cluster'])
  expect(['restored', undefined, 'restored', 'restored'].map(loggedAfter)).toEqual([1, 1, 2, 2])
  stop.abort()
  await watching
  expect(listeners.size).toBe(0)
})
