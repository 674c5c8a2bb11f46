import { beforeEach, expect, test } from 'vitest'
import { type LogIndex, logIndex, type LogPosition, nodeId } from '../../../src/base/brand.ts'
import { CatchUpThrottle } from '../../../src/dledger/replication/catch-up-throttle.ts'
import type { PeerProgress } from '../../../src/raft/types.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'

const MIB = 1024 * 1024
const SECOND = 1_000

/** The log in entries of a mebibyte, so that an index is a size. */
let end: number
let peer: PeerProgress
let brake: CatchUpThrottle
let logger: QuietLogger
let now: number

beforeEach(() => {
  end = 1_000
  now = 5_000
  peer = {
    peer: nodeId(2),
    state: 'replicate',
    matchIndex: logIndex(end),
    nextIndex: logIndex(end + 1),
    inflightCount: 0,
    inflightBytes: 0,
    silentTicks: 0,
  }
  const endOf = (index: LogIndex): LogPosition => (index * MIB) as LogPosition
  logger = new QuietLogger()
  const log = { endOf, end: () => endOf(logIndex(end)) }
  brake = new CatchUpThrottle({ ...log, peers: () => [peer], tickMs: 25, logger })
})

/** A second in which the group wrote and the peer got so many mebibytes. Megabytes a second that may follow. */
function second(written: number, got: number, change: Partial<PeerProgress> = {}): number {
  end += written
  peer = { ...peer, matchIndex: logIndex(Math.min(end, peer.matchIndex + got)), ...change }
  now += SECOND
  return (brake.limitAt(now) * SECOND) / MIB
}

test('nobody who is near the tail slows the group', () => {
  for (let n = 0; n < 5; n++) expect(second(100, 80)).toBe(Infinity)
})

test('a member that falls back further and further gets to the tail, and then the limit is gone', () => {
  // Both want the same machine: what the group leaves, the member gets.
  const machine = 120
  let written = 80
  let seconds = 0
  second(written, 0)
  for (let n = 0; n < 10; n++) second(written, 0, { silentTicks: 400 })
  peer = { ...peer, silentTicks: 0 }
  const behind = end - peer.matchIndex
  expect(behind).toBeGreaterThan(800)
  for (; end - peer.matchIndex > 32 && seconds < 600; seconds++) {
    written = Math.min(80, Math.floor(second(written, machine - written)))
  }
  expect(seconds).toBeLessThan(180)
  expect(second(80, 80)).toBe(Infinity)
  expect(logger.phrases).toEqual(['appends are slowed for members that are far behind'])
})

test('a member whose gap closes by itself slows nobody', () => {
  second(80, 0, { matchIndex: logIndex(0) })
  for (let n = 0; n < 5; n++) expect(second(20, 100)).toBe(Infinity)
})

test('nobody waits for a member that does not answer', () => {
  for (let n = 0; n < 10; n++) expect(second(100, 0, { silentTicks: 40 })).toBe(Infinity)
})

test('a member that gets nothing never stops the group', () => {
  for (let n = 0; n < 60; n++) second(100, 0)
  expect(second(100, 0)).toBe(8)
  // Nobody appended for a while, or another one led: what was seen before says nothing.
  now += 10_000
  expect(second(100, 0)).toBe(Infinity)
})

test('while a member receives a state, less is appended than it receives', () => {
  for (let n = 0; n < 4; n++) second(100, 0)
  expect(second(100, 0, { state: 'snapshot' })).toBeLessThanOrEqual(32)
})

test.each([true, false])('only a standby may fall behind without a limit (standby: %s)', (isStandby) => {
  const log = {
    start: { endOf: (index: number) => index * MIB, bytesBefore: (position: number) => position },
    get end() {
      return end * MIB
    },
  }
  const raft = { status: () => ({ peers: [peer] }) }
  brake = CatchUpThrottle.of({ raft, log, tickMs: 25, logger, isStandby: () => isStandby } as never)
  for (let n = 0; n < 9; n++) second(100, 2)
  expect(second(100, 2) === Infinity).toBe(isStandby)
})
