/** Logs of earlier programs whose first segments are gone, opened by this one: base and index files of each version. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { logIndex, nodeId } from '../../../src/base/brand.ts'
import { readSegmentIndex } from '../../../src/dledger/log/files/segment-index.ts'
import { bodyOf, openLog, SEGMENT } from '../../support/simulated/log-harness.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'

const FORMATS = join(import.meta.dirname, '..', '..', 'formats')

async function diskOf(name: string): Promise<SimDisk> {
  const disk = new SimDisk()
  const folder = join(FORMATS, name, 'log')
  for (const file of readdirSync(folder)) {
    const made = await disk.open(`log/${file}`, { create: true })
    await made.write([readFileSync(join(folder, file))], 0)
    await made.close()
  }
  return disk
}

const of = (index: number, ...voters: number[]) => ({
  index,
  configuration: { voters: voters.map(nodeId), votersOutgoing: [], learners: [nodeId(9)] },
})

test.each([
  { name: 'log-1', lastIndex: 30, configurations: [] },
  { name: 'log-2', lastIndex: 32, configurations: [of(5, 1, 2, 3), of(19, 1, 2, 4)] },
  { name: 'log-3', lastIndex: 30, configurations: [] },
])('$name opens from its base and its index files, with all that it holds', async (known) => {
  const disk = await diskOf(known.name)
  for (const start of [2 * SEGMENT, 3 * SEGMENT]) {
    expect((await readSegmentIndex(disk, start))?.start).toBe(start)
  }
  const read: string[] = []
  disk.hook = ({ kind, path }) => void (kind === 'read' && read.push(path))
  const log = await openLog(disk, { committedIndex: logIndex(known.lastIndex) })
  expect(read.filter((path) => path.endsWith(`${2 * SEGMENT}.segment`))).toEqual([])
  expect(log.lastIndex).toBe(known.lastIndex)
  expect(log.start.base).toMatchObject({ position: 2 * SEGMENT, term: 3 })
  expect(log.configurations).toEqual(known.configurations)
  const last = await log.readBody(log.lastIndex)
  expect(Buffer.from(last)).toEqual(bodyOf('message 30', 500))
  expect((await log.readBody(logIndex(log.base.index + 1))).byteLength).toBe(500)
  await log.close()
})
