import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import {
  ReachabilityLog,
  UNREACHABLE_GRACE_MS,
  UNREACHABLE_REPEAT_MS,
} from '../../../src/dledger/peers/reachability-log.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'

function phrasesOfOutage(ms: number): string[] {
  const [clock, logger] = [new ManualClock(), new QuietLogger()]
  const log = new ReachabilityLog(nodeId(2), clock, logger)
  for (; clock.mono() < ms; clock.advance(100)) log.failed('vm2:1', 'ECONNREFUSED')
  log.connected('vm2:1')
  log.connected('vm2:1')
  return logger.phrases
}

test('a short outage is not logged', () => {
  expect(phrasesOfOutage(UNREACHABLE_GRACE_MS)).toEqual([])
})

test('a long outage is logged once per interval, and its end once', () => {
  expect(phrasesOfOutage(2 * UNREACHABLE_REPEAT_MS)).toEqual([
    'peer unreachable',
    'peer unreachable',
    'peer reachable again',
  ])
})
