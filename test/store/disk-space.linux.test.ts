import { tmpdir } from 'node:os'
import { expect, test } from 'vitest'
import { fragmentBytes, spaceReader } from '../../src/store/disk-space.ts'

const MIB = 1024 * 1024
const virtiofs = async (): Promise<{ bavail: number; blocks: number; bsize: number }> => ({
  bavail: 10,
  blocks: 100,
  bsize: MIB,
})

test('blocks are counted in fragments, whose size is read once', async () => {
  let reads = 0
  const space = spaceReader({ statfs: virtiofs, fragmentBytes: async () => 4096 * ++reads })
  await space('/data')
  expect(await space('/data')).toEqual({ freeBytes: 40_960, totalBytes: 409_600 })
})

test('the block size is used until the fragment size can be read', async () => {
  let reads = 0
  const space = spaceReader({
    statfs: virtiofs,
    fragmentBytes: () => (++reads === 1 ? Promise.reject(new Error('EMFILE')) : Promise.resolve(4096)),
  })
  expect((await space('/data')).freeBytes).toBe(10 * MIB)
  expect((await space('/data')).freeBytes).toBe(40_960)
})

test('the system reports a fragment size for a directory, and none for a missing path', async () => {
  expect(await fragmentBytes(tmpdir())).toBeGreaterThanOrEqual(512)
  expect(await fragmentBytes(`${tmpdir()}/missing/directory`)).toBeUndefined()
})
