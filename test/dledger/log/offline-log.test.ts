import { expect, test } from 'vitest'
import { openOfflineLog } from '../../../src/dledger/log/offline-log.ts'
import { SimGroup, TINY } from '../../support/simulated/sim-group.ts'

const LIMITS = { recordBytesMax: 2048, writeBytesMax: 4096 }

test('a missing segment is damage, whether it is the first, one in the middle or the last', async () => {
  const group = await SimGroup.start(1, 1, TINY)
  const member = await group.leader()
  for (let n = 0; n < 12; n++) {
    const applied = group.propose(member, 'x'.repeat(1_000))
    await group.run(50)
    await applied
  }
  const lastIndex = member.log?.lastIndex ?? 0
  await member.server?.close()
  const intact = await openOfflineLog(member.disk, group.clock, LIMITS)
  expect([intact.index.lastIndex, intact.damage, intact.inDoubt]).toEqual([lastIndex, undefined, false])
  const segments = member.disk.paths().filter((path) => path.endsWith('.segment'))
  expect(segments.length).toBeGreaterThan(2)
  for (const path of segments) {
    const disk = member.disk.copy()
    disk.lose(path)
    const { index, damage, inDoubt } = await openOfflineLog(disk, group.clock, LIMITS)
    expect(index.lastIndex).toBeLessThan(lastIndex)
    expect(damage).toBeDefined()
    expect(inDoubt).toBe(true)
  }
})
