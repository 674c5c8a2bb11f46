import { expect, test } from 'vitest'
import { logIndex, nodeId, term } from '../../../src/base/brand.ts'
import { TERM_STARTS_MAX, WitnessFile } from '../../../src/dledger/rollback/witness-file.ts'
import { SimDisk } from '../../support/sim-disk.ts'

const PEER = nodeId(2)

async function opened(): Promise<{ disk: SimDisk; file: WitnessFile }> {
  const disk = new SimDisk()
  await disk.makeFolder('log')
  return { disk, file: await WitnessFile.open(disk, 'c') }
}

test.each([
  [4, 20, false],
  [5, 9, false],
  [5, 11, true],
  [6, 1, true],
])(
  'term %i and index %i replace the watermark of term 5 and index 10: %s',
  async (seenTerm, index, replaces) => {
    const { file } = await opened()
    const [known, seen] = [
      { term: 5, index: 10 },
      { term: seenTerm, index },
    ]
    file.saw(PEER, known)
    file.saw(PEER, seen)
    expect(file.watermarkOf(PEER)).toEqual(replaces ? seen : known)
  },
)

test('the latest committed term starts are kept, each once, also across a restart', async () => {
  const { disk, file } = await opened()
  const runs = Array.from({ length: TERM_STARTS_MAX + 2 }, (_, at) => ({
    first: logIndex(at + 1),
    term: term(at + 1),
  }))
  const starts = runs.map((run) => ({ index: run.first, term: run.term }))
  expect(file.noteTerms(runs.slice(0, 4), 3)).toEqual(starts.slice(0, 3))
  expect(file.noteTerms(runs, runs.length)).toEqual(starts.slice(2))
  await file.save()
  expect((await WitnessFile.open(disk, 'c')).noteTerms([], 0)).toEqual(starts.slice(2))
})

test('a change is synced before and after its rename, and is written only once', async () => {
  const { disk, file } = await opened()
  const kinds: string[] = []
  disk.hook = async ({ kind }) => void kinds.push(kind)
  file.saw(PEER, { term: 1, index: 1 })
  await file.save()
  await file.save()
  expect(kinds.filter((kind) => /sync|rename/.test(kind))).toEqual(['sync', 'rename', 'syncFolder'])
})
