import { join } from 'node:path'
import { expect, test } from 'vitest'
import { logIndex } from '../../../src/base/brand.ts'
import type { Disk, KvRows } from '../../../src/base/ports.ts'
import {
  CHECKPOINT_PATH,
  readCheckpointIndex,
  readCheckpointRows,
  writeCheckpoint,
} from '../../../src/dledger/tables/checkpoint-file.ts'
import type { Row } from '../../../src/dledger/snapshot/row-pages.ts'
import { examineRows } from '../../../src/broker/load-machine.ts'
import { NodeDisk } from '../../../src/store/node-disk.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'

const INDEX = logIndex(2 ** 32 + 5)
const HEADER_BYTES = 20

async function* rowsOf(count: number, valueBytes: number): KvRows {
  for (let n = 0; n < count; n++) yield [[Uint8Array.of(n), new Uint8Array(valueBytes).fill(n)]]
}

async function written(count: number, valueBytes: number): Promise<SimDisk> {
  const disk = new SimDisk()
  await writeCheckpoint(disk, INDEX, rowsOf(count, valueBytes))
  return disk
}

async function read(disk: Disk): Promise<Row[]> {
  const rows: Row[] = []
  for await (const chunk of readCheckpointRows(disk)) rows.push(...chunk)
  return rows
}

test('a checkpoint of several pages gives back its index and its rows', async () => {
  const disk = await written(5, 300_000)
  expect(await readCheckpointIndex(disk)).toBe(INDEX)
  const found = (await read(disk)).map(([key, value]) => [key[0], value.byteLength, value.at(-1)])
  expect(found).toEqual([0, 1, 2, 3, 4].map((n) => [n, 300_000, n]))
})

test('a flipped bit or a cut at any offset is damage', async () => {
  const intact = await written(3, 4)
  for (let at = 0; at < intact.bytesOf(CHECKPOINT_PATH).byteLength; at++) {
    for (const change of [
      (bytes: Uint8Array) => bytes.map((byte, n) => (n === at ? byte ^ 0x80 : byte)),
      (bytes: Uint8Array) => bytes.subarray(0, at),
    ]) {
      const disk = intact.copy()
      disk.edit(CHECKPOINT_PATH, change)
      await expect(read(disk)).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
    }
  }
})

test('a whole page that is missing is damage', async () => {
  const disk = await written(5, 300_000)
  disk.edit(CHECKPOINT_PATH, (bytes) => {
    const secondAt = HEADER_BYTES + 8 + Buffer.from(bytes).readUInt32BE(HEADER_BYTES)
    return Buffer.concat([bytes.subarray(0, HEADER_BYTES), bytes.subarray(secondAt)])
  })
  await expect(read(disk)).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
})

test('a cancelled write leaves the previous checkpoint and no other file', async () => {
  const disk = await written(3, 4)
  const writing = writeCheckpoint(disk, logIndex(INDEX + 1), rowsOf(1, 1), () =>
    Promise.reject(new Error('no room')),
  )
  await expect(writing).rejects.toThrow('no room')
  expect(disk.paths()).toEqual([CHECKPOINT_PATH])
  expect(await read(disk)).toHaveLength(3)
})

test('a checkpoint of version 1 gives the state that was written', async () => {
  const disk = new NodeDisk(join(import.meta.dirname, '..', '..', 'formats', 'checkpoint-1'))
  expect(await examineRows(readCheckpointRows(disk))).toEqual({
    index: await readCheckpointIndex(disk),
    digest: 'e7deba7f0cf55dbf',
  })
})
