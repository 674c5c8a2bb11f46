/** Sectors of the small files beside the log that the disk cannot read: a start does with the copy, or without. */
import { beforeEach, describe, expect, test } from 'vitest'
import { logPosition, nodeId, term } from '../../../src/base/brand.ts'
import { DOUBT_PATH, DoubtFile } from '../../../src/dledger/repair/doubt-file.ts'
import { LOG_BASE_PATH } from '../../../src/dledger/log/log-base.ts'
import { META_PATH, MetaStore } from '../../../src/dledger/log/files/meta-store.ts'
import { SYNCED_MARK_PATH } from '../../../src/dledger/log/files/synced-mark.ts'
import { append, bodyOf, openLog, SEGMENT } from '../../support/simulated/log-harness.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'
import { SimDisk, SimDiskError } from '../../support/simulated/sim-disk.ts'

const SECTOR = 4096
let disk: SimDisk

/** From now on no read of this sector succeeds. */
function breakSector(path: string, at: number): void {
  disk.hook = (operation) => {
    const { kind, position, bytes } = operation
    const isHit = operation.path === path && position < at + SECTOR && at < position + bytes
    if (kind === 'read' && isHit) throw new SimDiskError('EIO')
  }
}

beforeEach(() => {
  disk = new SimDisk()
})

describe('a log starts when the disk cannot read', () => {
  beforeEach(async () => {
    const log = await openLog(disk, { create: true })
    for (let i = 0; i < 14; i++) await append(log, 1, [bodyOf(`r${i}`, 900)])
    await log.start.dropBelow(logPosition(SEGMENT))
    log.indexer.onApplied(log.lastIndex)
    await log.indexer.drained()
    await log.close()
  })

  test.each([
    ['either slot of the synced mark', SYNCED_MARK_PATH, 0],
    ['either slot of the synced mark', SYNCED_MARK_PATH, SECTOR],
    ['either copy of where the log begins', LOG_BASE_PATH, 0],
    ['either copy of where the log begins', LOG_BASE_PATH, 65_536],
    ['an index file', 'log/00000000000000004096.index', 0],
  ])('%s (%s at %i)', async (_, path, at) => {
    expect(disk.paths()).toContain(path)
    breakSector(path, at)
    expect((await openLog(disk)).lastIndex).toBe(14)
  })
})

test('a member starts with its vote when the disk cannot read either copy of it', async () => {
  const meta = await MetaStore.open(disk, { create: true }, new QuietLogger())
  const state = { term: term(7), votedFor: nodeId(2) }
  await meta.save(state)
  for (const at of [0, SECTOR]) {
    breakSector(META_PATH, at)
    const again = await MetaStore.open(disk, { create: false }, new QuietLogger())
    expect(again.hardState).toEqual(state)
  }
})

test('a doubt that the disk cannot read is a doubt up to the term that the member has', async () => {
  await (await DoubtFile.open(disk, term(3))).raise(term(3))
  breakSector(DOUBT_PATH, 0)
  expect((await DoubtFile.open(disk, term(8))).term).toBe(8)
})
