/** Segments that the leader closes before they are full: replication, truncation, recovery, sizes and snapshots. */
import { expect, test } from 'vitest'
import { logIndex, term } from '../../../src/base/brand.ts'
import { encodeHeader, type LogRecord } from '../../../src/dledger/log/files/record-codec.ts'
import type { LogStore } from '../../../src/dledger/log/log-store.ts'
import {
  allBytes,
  append,
  bodyOf,
  contentOf,
  openLog,
  SEGMENT,
  segmentsOf,
} from '../../support/simulated/log-harness.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'
import { command, SimGroup, TINY } from '../../support/simulated/sim-group.ts'

/** The size of each record. */
const SIZE = 100
const BODY = bodyOf('body', SIZE - 64)

function prepareClosing(log: LogStore): LogRecord {
  return log.prepareRecord(term(1), logIndex(log.lastIndex + 1), [BODY], undefined, true)
}

/** Two records in each of the first two segments, and one in the third. */
async function closedTwice(disk: SimDisk): Promise<LogStore> {
  const log = await openLog(disk, { create: true })
  for (let segment = 0; segment < 3; segment++) {
    await log.write([{ cut: null, records: [prepareClosing(log)] }])
    if (segment < 2) await append(log, 1, [BODY])
  }
  return log
}

test('a closing record starts the next segment on the leader and on a follower, without padding', async () => {
  const [disk, followerDisk] = [new SimDisk(), new SimDisk()]
  const log = await closedTwice(disk)
  expect(segmentsOf(disk).map(([, hex]) => hex.length / 2)).toEqual([2 * SIZE, 2 * SIZE, SIZE])
  const follower = await openLog(followerDisk, { create: true })
  const accepted = follower.acceptRecords(await allBytes(log), term(0))
  if (accepted.type !== 'ok') throw new Error(accepted.reason)
  follower.adopt(accepted.records, null)
  expect(follower.unwrittenBytes).toBe(5 * SIZE)
  await follower.write([{ cut: null, records: accepted.records }])
  expect(segmentsOf(followerDisk)).toEqual(segmentsOf(disk))
})

test.each([2 * SEGMENT + 2 * SIZE, 4 * SEGMENT])(
  'a record for position %i leaves a hole, and is refused',
  async (position) => {
    const log = await closedTwice(new SimDisk())
    const record = new Uint8Array(SIZE)
    encodeHeader(record, { term: 1, index: 6, position, chain: log.headerCrcOf(log.lastIndex) })
    expect(log.acceptRecords(record, term(1))).toEqual({
      type: 'refused',
      reason: expect.stringContaining('position'),
    })
  },
)

test.each([0, 5])('a restart with %i applied entries finds the same records and size', async (applied) => {
  const disk = new SimDisk()
  const log = await closedTwice(disk)
  const content = await contentOf(log)
  log.indexer.onApplied(logIndex(applied))
  await log.close()
  expect(disk.paths().filter((path) => path.endsWith('.index'))).toHaveLength(applied === 0 ? 0 : 2)
  const reopened = await openLog(disk, { committedIndex: logIndex(applied) })
  expect(await contentOf(reopened)).toEqual(content)
  expect([reopened.integrity.bytes, reopened.integrity.bytesBefore(logIndex(4))]).toEqual([
    5 * SIZE,
    3 * SIZE,
  ])
})

test('the positions that a closed segment skips have no size', async () => {
  const { start } = await closedTwice(new SimDisk())
  const positions = [SEGMENT - 1, SEGMENT, 2 * SEGMENT - 1]
  expect(positions.map((position) => start.bytesBefore(position) / SIZE)).toEqual([2, 2, 4])
})

test('the truncation of a closing record opens its segment again', async () => {
  const disk = new SimDisk()
  const log = await closedTwice(disk)
  await log.write([{ cut: log.adopt([], logIndex(5)), records: [] }])
  await append(log, 2, [BODY])
  expect([log.end, log.integrity.bytes, segmentsOf(disk).length]).toEqual([SEGMENT + 3 * SIZE, 5 * SIZE, 2])
})

test('a member takes a snapshot whose positions exceed its free space, if the records fit', async () => {
  const segmentBytes = 2 ** 30
  const group = new SimGroup(3, 1, { ...TINY, segmentBytes })
  for (const member of group.members) await group.startMember(member)
  const leader = await group.leader()
  const behind = group.members.find((member) => member !== leader)
  if (behind === undefined) throw new Error('there are others')
  behind.disk.capacityBytes = segmentBytes
  group.isolate(behind, true)
  for (const text of ['a', 'b', 'c', `floor ${2 * segmentBytes}`]) {
    const applied = leader.server?.propose({ ...command(text), startsSegment: true })
    await group.run(200)
    await applied
  }
  expect(leader.server?.retained.span.start).toBe(2 * segmentBytes)
  group.isolate(behind, false)
  await group.until('a state is taken', () => behind.statesTaken === 1 && behind.server !== null)
  await group.converge()
  expect(segmentsOf(behind.disk)).toEqual(segmentsOf(leader.disk))
})
