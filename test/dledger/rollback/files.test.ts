import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { readConflict } from '../../../src/dledger/rollback/diverged-file.ts'
import { replaceJson } from '../../../src/dledger/rollback/json-file.ts'
import { WitnessFile } from '../../../src/dledger/rollback/witness-file.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'

async function diskWith(name: string): Promise<SimDisk> {
  const disk = new SimDisk()
  await disk.makeFolder('log')
  await replaceJson(disk, name, JSON.parse(readFileSync(`test/formats/${name}-1.json`, 'utf8')))
  return disk
}

test('the evidence of version 1 opens, and is empty for another cluster id or after damage', async () => {
  const disk = await diskWith('witness')
  const indexIn = async (clusterId: string): Promise<number> =>
    (await WitnessFile.open(disk, clusterId)).watermarkOf(nodeId(2)).index
  expect([await indexIn('c1'), await indexIn('c2')]).toEqual([40, 0])
  disk.edit('log/witness', (bytes) => bytes.slice(1))
  expect(await indexIn('c1')).toBe(0)
})

test('a divergence of version 1 holds for its cluster id, and also after damage', async () => {
  const disk = await diskWith('diverged')
  expect(await readConflict(disk, 'c1')).toEqual({ leader: 2, index: 40 })
  expect(await readConflict(disk, 'c2')).toBeUndefined()
  disk.edit('log/diverged', (bytes) => bytes.slice(1))
  expect(await readConflict(disk, 'c1')).toBeDefined()
})

test('the outline of the log opens with every field', async () => {
  const disk = await diskWith('witness')
  const written = JSON.parse(readFileSync('test/formats/witness-1-outline.json', 'utf8'))
  await replaceJson(disk, 'witness', written)
  expect((await WitnessFile.open(disk, 'c1')).content).toEqual(written)
})
