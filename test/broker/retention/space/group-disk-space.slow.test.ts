import { beforeEach, describe, expect, test } from 'vitest'
import { logPosition, type NodeId, nodeId } from '../../../../src/base/brand.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { DiskGuard } from '../../../../src/broker/retention/space/disk-guard.ts'
import { GroupDiskSpace } from '../../../../src/broker/retention/space/group-disk-space.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import {
  encodeAppend,
  encodeAppendBody,
  encodeLedgerCommand,
} from '../../../../src/broker/machine/ledger/index.ts'
import { encodeMove } from '../../../../src/broker/machine/ledger/move-codec.ts'
import { ManualClock, QuietLogger, settle } from '../../../support/simulated/manual-clock.ts'
import { SimDisk } from '../../../support/simulated/sim-disk.ts'

const MIB = 1024 * 1024
const RESERVE_BYTES = 100 * MIB
const [ONE, TWO, THREE] = [nodeId(1), nodeId(2), nodeId(3)] as const
const STANDBY = nodeId(9)

let clock: ManualClock
let disk: SimDisk
let own: DiskGuard
let space: GroupDiskSpace
/** MiB that are free on the others' disks; `null` does not answer. */
let free: Map<NodeId, number | null>
let stopping: NodeId | undefined
let asked = 0

beforeEach(async () => {
  clock = new ManualClock()
  disk = new SimDisk()
  stopping = undefined
  free = new Map([
    [TWO, 500],
    [THREE, 500],
  ])
  own = new DiskGuard(disk, RESERVE_BYTES, clock, new QuietLogger())
  await own.start()
  space = new GroupDiskSpace({
    ownId: ONE,
    own,
    spaces: {
      peers: () => [...free.keys()],
      ask: (peer) => {
        asked++
        const answer = free.get(peer) ?? null
        if (answer === null && peer === STANDBY) return new Promise(() => undefined)
        if (answer === null) return Promise.reject(new BrokerError('CLOSED', 'not connected'))
        return Promise.resolve({
          freeBytes: answer * MIB,
          reserveBytes: RESERVE_BYTES,
          isStopping: peer === stopping,
        })
      },
    },
    voters: () => [ONE, TWO, THREE],
    isStandby: (peer) => peer === STANDBY,
    clock,
  })
  space.start()
  await settle()
})

/** Lets a second pass in which the leader appends. */
async function become(two: number | null, three: number | null): Promise<void> {
  free.set(TWO, two)
  free.set(THREE, three)
  space.appended(0)
  await settle()
  clock.advance(1_000)
  await settle()
}

/** The polls in this time. */
async function pollsIn(ms: number, meanwhile = (): void => undefined): Promise<number> {
  const before = asked
  for (let passed = 0; passed < ms; passed += 100) {
    meanwhile()
    await settle()
    clock.advance(100)
    await settle()
  }
  return (asked - before) / free.size
}

test('the members are polled in the slow round while the log is idle, and every second while it grows', async () => {
  expect(await pollsIn(10_000)).toBe(2)
  expect(await pollsIn(10_000, () => space.appended(1))).toBe(1 + 10)
  await pollsIn(5_000)
  expect(await pollsIn(10_000)).toBe(2)
})

test('the first entry after a rest reveals the disks that were filled meanwhile', async () => {
  free.set(TWO, 99).set(THREE, 99)
  space.appended(1)
  await settle()
  expect(space.hasSpace).toBe(false)
})

test.each([199, null])('an idle group is polled every second while a member reports %s MiB', async (mib) => {
  free.set(TWO, mib)
  await pollsIn(5_000)
  expect(await pollsIn(10_000)).toBe(10)
})

test('an idle leader whose disk is filled refuses sends and gives way within a second', async () => {
  disk.capacityBytes = RESERVE_BYTES - 1
  await pollsIn(1_000)
  expect([space.hasSpace, [...space.unfitToLead]]).toEqual([false, [ONE]])
})

test('a member is fit to take over only if it is known to have more than its reserve', async () => {
  expect([...space.unfitToLead]).toEqual([])
  await become(105, null)
  expect([...space.unfitToLead]).toEqual([TWO, THREE])
  disk.capacityBytes = RESERVE_BYTES - 1
  await become(113, 500)
  await become(113, 500)
  expect([...space.unfitToLead]).toEqual([ONE])
  space.stop()
  expect([...space.unfitToLead]).toEqual([TWO, THREE])
})

test('a stopping member is unfit to lead, so that its priority causes no handover that it would refuse', async () => {
  stopping = TWO
  await become(500, 500)
  expect([...space.unfitToLead]).toEqual([TWO])
  expect(space.spares(TWO)).toBe(false)
})

test('sends are refused while two of three have less than their reserve, and taken again when one has room', async () => {
  await become(99, 500)
  expect(space.writeRefusal()).toBeNull()
  await become(99, 30)
  expect(space.writeRefusal()?.message).toContain(
    'no majority of the members has room: the disk of member 2 has 99 MiB left and keeps 100 MiB, the disk of member 3 has 30 MiB left and keeps 100 MiB',
  )
  await become(100, 30)
  expect(space.writeRefusal()).toBeNull()
  expect(space.refusal).toBeNull()
})

test('a member that does not answer has no room for what the nearly full one could not take', async () => {
  await become(null, 99)
  expect(space.writeRefusal()?.message).toContain('no majority of the members has room')
  await become(null, 500)
  expect(space.writeRefusal()).toBeNull()
  await become(null, null)
  expect(space.writeRefusal()).toBeNull()
})

test('a member that is nearly at the end of its disk gets no more of the log, unless it is needed', async () => {
  await become(24, 500)
  expect([space.spares(TWO), space.spares(THREE)]).toEqual([true, false])
  await become(24, null)
  expect(space.spares(TWO)).toBe(false)
  await become(24, 24)
  expect([space.spares(TWO), space.spares(THREE)]).toEqual([false, false])
  await become(25, 500)
  expect(space.spares(TWO)).toBe(false)
})

test('a member that got no more of the log gets none either while it starts again and does not answer', async () => {
  await become(24, 500)
  await become(null, 500)
  expect(space.spares(TWO)).toBe(true)
  await become(25, 500)
  expect(space.spares(TWO)).toBe(false)
  await become(null, 500)
  expect(space.spares(TWO)).toBe(false)
})

test('a leader that is nearly at the end of its own disk is not among the members that get no more', async () => {
  disk.capacityBytes = RESERVE_BYTES / 8
  clock.advance(1_000)
  await settle()
  await become(500, 500)
  expect(own.low).toBe(true)
  expect([...space.spared]).toEqual([])
})

describe('with less than an eighth of the reserve on the disks of two of three', () => {
  const ack = encodeCommand({ type: 'ack', request: new Uint8Array(16), receipts: [] })
  const floor = encodeCommand({ type: 'floor', rising: logPosition(1), position: logPosition(0) })

  test('an acknowledgement is refused, and the floor may rise', async () => {
    await become(12, 12)
    expect(space.refusalOf(ack)).toMatchObject({ code: 'DISK_FULL', outcome: 'none' })
    expect(space.refusalOf(floor)).toBeNull()
    await become(13, 12)
    expect(space.refusalOf(ack)).toBeNull()
  })

  test('ledgers can be moved up, trimmed and deleted, and nothing is appended to them', async () => {
    await become(12, 12)
    const trim = encodeLedgerCommand({ type: 'trimLedger', name: 'l', firstIndex: 1 })
    const entry = encodeAppendBody({ expectedLast: null, key: null }, [0, 1], [Buffer.from('a')], 1)
    expect([encodeMove([]), trim].map((command) => space.refusalOf(command))).toEqual([null, null])
    expect(space.refusalOf(encodeAppend(1, entry))).toMatchObject({ code: 'DISK_FULL' })
  })

  test('a member that does not answer counts as one of them, but none alone', async () => {
    await become(12, null)
    expect(space.isReserveExhausted).toBe(true)
    await become(99, null)
    expect(space.isReserveExhausted).toBe(false)
    await become(null, null)
    expect(space.isReserveExhausted).toBe(false)
  })

  test('who leads no more refuses nothing', async () => {
    await become(12, 12)
    space.stop()
    expect(space.refusalOf(ack)).toBeNull()
  })
})

test('who leads no more knows nothing and asks nobody', async () => {
  await become(24, 30)
  space.stop()
  own.stop()
  expect(space.writeRefusal()).toBeNull()
  expect(clock.timers).toBe(0)
})

test('sends stop at the reserve without waiting for the next poll', async () => {
  await become(110, 110)
  space.appended(11 * MIB)
  expect(space.hasSpace).toBe(false)
})

test('copies need room above the last reserve on a majority, and a purge does not', async () => {
  await become(30, 50)
  expect(await space.room()).toEqual({ member: THREE, bytes: 43.75 * MIB })
  await become(7, 7)
  expect(space.refusalOf({ ...encodeMove([]), size: MIB })).toMatchObject({ code: 'DISK_FULL' })
  expect(space.refusalOf({ ...encodeCommand({ type: 'purgeTimers', timers: [] }), size: MIB })).toBeNull()
})

test('a leader without room for copies hands over to a member with half of its reserve', async () => {
  disk.capacityBytes = RESERVE_BYTES / 8
  await own.currentSpace()
  await become(50, 49)
  expect([...space.unfitToLead]).toEqual([ONE, THREE])
})

test('a full standby is spared, and a stalled one delays no decision', async () => {
  free.set(STANDBY, 1)
  await become(500, 500)
  await become(500, 500)
  expect([space.spares(STANDBY), space.hasSurplus]).toEqual([true, true])
  await become(50, 50)
  free.set(STANDBY, null)
  await become(150, 500)
  expect([space.hasSpace, space.hasSurplus]).toEqual([true, false])
})
