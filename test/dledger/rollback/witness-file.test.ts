import { expect, test } from 'vitest'
import { nodeId, term } from '../../../src/base/brand.ts'
import { TERM_STARTS_MAX, WitnessFile } from '../../../src/dledger/rollback/witness-file.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'
import { logOf } from './outlined-log.ts'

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
  const terms = Array.from({ length: TERM_STARTS_MAX + 2 }, (_, at) => at + 1)
  const starts = terms.map((one) => ({ index: one, term: one, previousTerm: one - 1 }))
  const [log, last] = [logOf(terms.join(' ')), term(terms.length)]
  expect(file.noteHistory(logOf('1 2 3 4'), 3, term(4)).termStarts).toEqual(starts.slice(0, 3))
  expect(file.noteHistory(log, last, last).termStarts).toEqual(starts.slice(2))
  await file.save()
  const reopened = await WitnessFile.open(disk, 'c')
  expect(reopened.noteHistory(logOf(terms.join(' '), 60), 60, term(99))).toMatchObject({
    termStarts: starts.slice(2),
    committed: { index: last, byTerm: last },
  })
})

test.each(['1 1', '1 1 3 3', '1 1 2 2b'])(
  'committed entries are forgotten if damage leaves the log %s',
  async (left) => {
    const { file } = await opened()
    file.noteHistory(logOf('1 1 2 2'), 4, term(2))
    expect(file.noteHistory(logOf(left), 2, term(3))).toMatchObject({
      termStarts: [{ term: 1 }],
      committed: { index: 2 },
    })
  },
)

test('a change is synced before and after its rename, and is written only once', async () => {
  const { disk, file } = await opened()
  const kinds: string[] = []
  disk.hook = async ({ kind }) => void kinds.push(kind)
  file.saw(PEER, { term: 1, index: 1 })
  await file.save()
  await file.save()
  expect(kinds.filter((kind) => /sync|rename/.test(kind))).toEqual(['sync', 'rename', 'syncFolder'])
})
