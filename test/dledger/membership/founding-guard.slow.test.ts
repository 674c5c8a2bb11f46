import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { IDENTITY_PATH } from '../../../src/base/identity-path.ts'
import { IdentityStore } from '../../../src/dledger/membership/identity-store.ts'
import type { ConnectionEvent } from '../../../src/dledger/peers/index.ts'
import { FOUNDING_WAIT_MS, FoundingGuard } from '../../../src/dledger/membership/founding-guard.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'

const EXPECTED = { clusterId: 'prod', group: 'g', memberId: nodeId(1), members: [1, 2, 3].map(nodeId) }
const OUT = { channel: 'raft', direction: 'out' } as const

async function guarded(
  lastIndex: number,
  awaitsAll = false,
): Promise<{ guard: FoundingGuard; clock: ManualClock; disk: SimDisk }> {
  const [clock, disk] = [new ManualClock(), new SimDisk()]
  const identity = await IdentityStore.create(disk, EXPECTED, 'folder')
  const guard = new FoundingGuard(
    { identity, log: { lastIndex } },
    clock,
    (error) => {
      throw error
    },
    awaitsAll,
  )
  return { guard, clock, disk }
}

function accepted(peer: number): ConnectionEvent {
  return { type: 'up', peer: nodeId(peer), ...OUT }
}

function refused(peer: number, folderRefused: boolean, reason = 'another folder'): ConnectionEvent {
  return { type: 'refused', peer: nodeId(peer), ...OUT, refused: 'own', reason, folderRefused }
}

describe('a founder with an empty log', () => {
  test('takes part as soon as all other founders have accepted it', async () => {
    const { guard } = await guarded(0)
    guard.connectionChanged(accepted(2))
    expect(guard.admitsRaft()).toBe(false)
    expect(guard.problems()).toEqual([expect.stringContaining('until these members accept it: 3.')])
    guard.connectionChanged(accepted(3))
    expect(guard.admitsRaft()).toBe(true)
    expect(guard.problems()).toEqual([])
  })

  test('waits only a limited time for an unreachable founder', async () => {
    const { guard, clock } = await guarded(0)
    clock.advance(FOUNDING_WAIT_MS - 1)
    expect(guard.admitsRaft()).toBe(false)
    clock.advance(1)
    expect(guard.admitsRaft()).toBe(true)
  })

  test('waits without limit for an unreachable founder if it awaits all', async () => {
    const { guard, clock } = await guarded(0, true)
    guard.connectionChanged(accepted(2))
    clock.advance(100 * FOUNDING_WAIT_MS)
    expect(guard.admitsRaft()).toBe(false)
    guard.connectionChanged(accepted(3))
    expect(guard.admitsRaft()).toBe(true)
  })

  test('waits without limit for a founder that refuses it', async () => {
    const { guard, clock } = await guarded(0)
    guard.connectionChanged(accepted(2))
    guard.connectionChanged(refused(3, false))
    clock.advance(100 * FOUNDING_WAIT_MS)
    expect(guard.admitsRaft()).toBe(false)
    guard.connectionChanged(accepted(3))
    expect(guard.admitsRaft()).toBe(true)
  })
})

test('a member with a log takes part at once', async () => {
  expect((await guarded(1)).guard.admitsRaft()).toBe(true)
})

test.each([
  ['an empty log that is refused for good', 0, refused(3, true), true],
  [
    'a log of a superseded cluster',
    9,
    { ...refused(3, true, 'any wording'), code: 'superseded' as const },
    true,
  ],
  ['an empty log that is refused for now', 0, refused(3, false), false],
  ['a log that is refused for another reason', 9, refused(3, true), false],
])('only a final refusal fences the directory: %s', async (_, lastIndex, event, isFenced) => {
  const { guard, disk } = await guarded(lastIndex)
  guard.connectionChanged(event)
  for (let i = 0; i < 10; i++) await settle()
  const start = await IdentityStore.load(disk, EXPECTED).then(() => 'starts', String)
  expect(start).toMatch(isFenced ? /data folder is fenced/ : /^starts$/)
})

test('the identity fixture of format 3 starts no member, but can be read and recovered', async () => {
  const disk = new SimDisk()
  await IdentityStore.create(disk, EXPECTED, 'folder')
  disk.edit(IDENTITY_PATH, () => readFileSync(new URL('../../formats/identity-3.json', import.meta.url)))
  const expected = { ...EXPECTED, clusterId: undefined, group: 'broker-test', memberId: nodeId(2) }
  await expect(IdentityStore.load(disk, expected)).rejects.toMatchObject({ code: 'FOLDER_REFUSED' })
  const identity = await IdentityStore.read(disk, expected)
  if (identity === undefined) throw new Error('the fixture is an identity')
  await IdentityStore.succeed(disk, identity, 'prod.r2-00000000')
  expect((await IdentityStore.load(disk, expected))?.identity.formatVersion).toBe(2)
})
