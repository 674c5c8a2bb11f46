/** The exact limits of the last reserve, and how the space of the group is estimated between polls. */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../../src/base/errors.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { encodeMove } from '../../../../src/broker/machine/ledger/move-codec.ts'
import { checkpointSpareBytes, DiskGuard, roomOf } from '../../../../src/broker/retention/space/disk-guard.ts'
import { floorLearnerJob } from '../../../../src/broker/retention/floor/floor-learner.ts'
import { GroupDiskSpace } from '../../../../src/broker/retention/space/group-disk-space.ts'
import { ManualClock, QuietLogger, settle } from '../../../support/simulated/manual-clock.ts'

/** The last reserve is 100 bytes, and a disk is scarce below 400. */
const RESERVE = 1_600
const ACK = encodeCommand({ type: 'ack', request: new Uint8Array(16), receipts: [] })
const copyOf = (size: number) => ({ ...encodeMove([]), size })

/** `free` has the free bytes of the leader, of the voters 2 and 3, and of learners. A member without a figure is silent. */
async function setUp(...free: (number | undefined)[]) {
  const [clock, logger] = [new ManualClock(), new QuietLogger()]
  const own = new DiskGuard(
    { space: async () => ({ freeBytes: free[0], totalBytes: 1e6 }) },
    RESERVE,
    clock,
    logger,
  )
  await own.currentSpace()
  const spaces = {
    peers: () => free.map((_, at) => at + 1).slice(1),
    ask: async (peer: number) =>
      free[peer - 1] === undefined
        ? Promise.reject(new BrokerError('CLOSED', 'silent'))
        : { freeBytes: free[peer - 1], reserveBytes: RESERVE, log: { floor: 10 * peer } },
  }
  const space = new GroupDiskSpace({
    ownId: 1,
    own,
    spaces,
    voters: () => [1, 2, 3],
    clock,
  })
  space.start()
  await settle()
  return { free, clock, logger, own, spaces, space }
}

test('copies may take all above the last reserve, or half of a disk that is below it', () => {
  expect([150, 100, 98].map((freeBytes) => roomOf({ freeBytes, reserveBytes: RESERVE }))).toEqual([50, 0, 49])
  expect([checkpointSpareBytes(RESERVE, 50, 2), checkpointSpareBytes(RESERVE, 5_000)]).toEqual([300, RESERVE])
})

test('a disk is scarce below a quarter of its reserve, and for two seconds after it has refused an append', async () => {
  expect([(await setUp(400)).own.isScarce, (await setUp(399)).own.isScarce]).toEqual([false, true])
  const { own, clock } = await setUp(1_000)
  expect([own.admit(901, 901), own.space.freeBytes]).toEqual([false, 1_000])
  const isScarceAfter = (ms: number): boolean => (clock.advance(ms), own.isScarce)
  expect([isScarceAfter(1_999), isScarceAfter(1)]).toEqual([true, false])
  expect([own.admit(900, 900), own.space.freeBytes]).toEqual([true, 100])
})

test('a follower uses its last reserve only for a backlog that takes at most half of its space', async () => {
  const { own } = await setUp(100)
  expect([own.admit(10, 51), own.admit(10, 50)]).toEqual([false, true])
})

test('a disk with exactly its reserve is not low, and each change is logged once', async () => {
  const { free, own, logger } = await setUp(RESERVE)
  for (const bytes of [RESERVE, RESERVE - 1, RESERVE - 1, RESERVE, RESERVE]) {
    free[0] = bytes
    await own.currentSpace()
  }
  expect([logger.phrases, logger.events.length]).toEqual([['disk is nearly full'], 1])
})

test('a leader in its last reserve appends only what frees space and fits half of the rest', async () => {
  const { space } = await setUp(98, 9_000, 9_000)
  const floor = encodeCommand({ type: 'floor', rising: 1, position: 0 })
  const refusals = [ACK, { ...floor, size: 50 }, { ...floor, size: 49 }].map(
    (command) => space.refusalOf(command)?.code,
  )
  expect(refusals).toEqual(['DISK_FULL', 'DISK_FULL', undefined])
  expect((await setUp(100, 9_000, 9_000)).space.refusalOf(ACK)).toBeNull()
})

test('the room for copies is that of the leader and a majority of the voters that get entries', async () => {
  const roomOn = async (...free: (number | undefined)[]) => (await setUp(...free)).space.room()
  expect(await roomOn(9_000, 600, 500, 8_000)).toEqual({ member: 2, bytes: 500 })
  expect(await roomOn(450, 600, 500)).toEqual({ member: 1, bytes: 350 })
  const { space } = await setUp(9_000, 600, 500)
  expect([space.refusalOf(copyOf(500)), space.refusalOf(copyOf(501))?.code]).toEqual([null, 'DISK_FULL'])
  space.appended(20)
  expect([space.refusalOf(copyOf(480)), space.refusalOf(copyOf(481))?.code]).toEqual([null, 'DISK_FULL'])
})

test('appends are charged to the other members once they exceed a 64th of the reserve, and only once', async () => {
  const { space } = await setUp(9_000, RESERVE + 40, RESERVE + 40)
  const hasSpaceAfter = (bytes: number): boolean => (space.appended(bytes), space.hasSpace)
  expect([26, 25, 1].map(hasSpaceAfter)).toEqual([true, true, false])
})

test('asking for room updates the refusal of a leader, but not of a member that has stopped leading', async () => {
  const { free, space } = await setUp(9_000, 9_000, 9_000)
  free.fill(500, 1)
  await space.room()
  expect(space.hasSpace).toBe(false)
  const asking = space.room()
  space.stop()
  await asking
  await space.room()
  space.start()
  space.stop()
  await settle()
  expect([space.hasSpace, space.hasSurplus]).toEqual([true, true])
})

test.each([
  [399, [20]],
  [400, []],
])('a follower with %i free bytes learns the floors %j from the peers that answer', async (bytes, floors) => {
  const { own, spaces } = await setUp(bytes, 9_000, undefined)
  const released: number[] = []
  await floorLearnerJob({
    own,
    spaces,
    retained: { releaseBelow: (floor) => released.push(floor) },
  }).start()
  await settle()
  expect(released).toEqual(floors)
})
