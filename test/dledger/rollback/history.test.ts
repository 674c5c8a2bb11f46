import { expect, test } from 'vitest'
import { term } from '../../../src/base/brand.ts'
import { conflicts, type History, type OutlinedLog } from '../../../src/dledger/rollback/history.ts'
import { WitnessFile } from '../../../src/dledger/rollback/witness-file.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'
import { logOf } from './outlined-log.ts'

/** A bar ends the committed entries. */
async function member(text: string, currentTerm?: number): Promise<{ history: History; log: OutlinedLog }> {
  const log = logOf(text.replace(' |', ''))
  const commitIndex = text.split(' |')[0].split(' ').length
  const file = await WitnessFile.open(new SimDisk(), 'c')
  return { log, history: file.noteHistory(log, commitIndex, term(currentTerm ?? log.termOf(log.lastIndex))) }
}

test.each([
  ['1 1', '1 1 1 2 2', false],
  ['1 1 | 1 1 1', '1 1 2 2', false],
  ['1 1 | 2 2', '1 1 | 3', false],
  ['1 1 2 | 2 2', '1 1 2 2 3', false],
  ['1 1 1 1', '1 1 2', true],
  ['1 1 1 1 1 5', '1 1 2 2', true],
  ['1 1 2 2a 2', '1 1 2 2b 2 2 2', true],
  ['1 1 | 5 5 5 5', '1 1 2 2', true],
  ['1 1 | 2 2a 2 2', '1 1 2 2b 2', true],
])('%s and %s conflict: %s, for both members, with or without their logs', async (one, other, expected) => {
  const [a, b] = [await member(one), await member(other)]
  for (const [own, peer] of [
    [a, b],
    [b, a],
  ])
    for (const log of [own.log, undefined]) expect(conflicts(own.history, peer.history, log)).toBe(expected)
})

test('an entry that a later leader has committed may be missing from a log of a term in between', async () => {
  const [follower, deposed] = [await member('1 2', 4), await member('1 | 3')]
  expect(conflicts(follower.history, deposed.history, follower.log)).toBe(false)
})

test('the longer log finds a fork in the middle of a term', async () => {
  const [longer, shorter] = [await member('1 1 1a 1 1'), await member('1 1 1b 1')]
  expect(conflicts(longer.history, shorter.history, longer.log)).toBe(true)
})
