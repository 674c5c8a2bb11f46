import { beforeEach, expect, test } from 'vitest'
import { type LogIndex, logIndex, nodeId, term } from '../../../src/base/brand.ts'
import { LatencyMonitor } from '../../../src/dledger/replication/latency-monitor.ts'
import type { RaftStatus } from '../../../src/raft/types.ts'
import { solo } from '../../raft/solo.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'

let clock: ManualClock
let logger: QuietLogger
let watch: LatencyMonitor

beforeEach(() => {
  clock = new ManualClock()
  logger = new QuietLogger()
  watch = new LatencyMonitor(clock, logger)
})

/** A second in which the log grows to `last`, of which member 2 has `has`. */
function second(last: number, has: number): void {
  clock.advance(1_000)
  const status: RaftStatus = solo().lead().status
  const [peer] = status.peers
  if (peer === undefined) throw new Error('a leader has peers')
  const peers = [{ ...peer, peer: nodeId(2), matchIndex: logIndex(has) }]
  watch.tick(() => ({ ...status, term: term(1), lastIndex: logIndex(last) as LogIndex, peers }))
}

test('a disk is called slow once, and well again after ten seconds without a slow write', () => {
  for (const ms of [3, 900, 2, 700]) watch.wrote(ms)
  expect(logger.phrases).toEqual(['disk is slow'])
  clock.advance(9_000)
  for (const ms of [3, 600]) watch.wrote(ms)
  expect(logger.phrases).toHaveLength(1)
  clock.advance(10_000)
  for (const ms of [3, 600]) watch.wrote(ms)
  expect(logger.phrases).toEqual(['disk is slow', 'disk is slow'])
})

test('a peer is slow that lacks what the log held three seconds ago, however fast the log grows', () => {
  for (let at = 1; at <= 10; at++) second(1_000 * at, 1_000 * (at - 1))
  expect(logger.phrases).toEqual([])
  for (let at = 11; at <= 16; at++) second(1_000 * at, 9_000)
  expect(logger.phrases).toEqual(['peer is slow'])
  second(17_000, 17_000)
  second(18_000, 9_000)
  expect(logger.phrases).toEqual(['peer is slow', 'peer is slow'])
})

test('commits stall while entries of a leader wait and none commits', () => {
  const status = solo().lead().status
  const stallAfter = (lastIndex: number, commitIndex: number, role = status.role) => {
    clock.advance(1_000)
    watch.tick(() => ({
      ...status,
      role,
      lastIndex: logIndex(lastIndex),
      commitIndex: logIndex(commitIndex),
    }))
    return watch.commitStallMs
  }
  expect([5, 5, 9, 9, 10].map((last) => stallAfter(last, 5))).toEqual([0, 0, 0, 1_000, 2_000])
  expect([stallAfter(10, 6), stallAfter(10, 6), stallAfter(10, 6, 'follower')]).toEqual([0, 1_000, 0])
})
