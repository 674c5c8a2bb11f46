import { expect, test } from 'vitest'
import { logIndex, term } from '../../../src/base/brand.ts'
import { decodeTestimony, encodeTestimony, rollbackOf } from '../../../src/dledger/rollback/testimony.ts'

const START = { folderId: 'f', processId: 'p', startCount: 3 }
const SEEN = { ...START, term: 5, index: 10 }
const OWN = { ...START, term: 5, lastIndex: 10, lastTerm: 5, doubtTerm: null, isLeader: false }
const TOLD = {
  currentTerm: 5,
  matchIndex: 0,
  receivedIndex: 0,
  own: SEEN,
  seen: SEEN,
  termStarts: [{ index: logIndex(4), term: term(5) }],
}
const OUTLINED = {
  ...TOLD,
  termStarts: [{ ...TOLD.termStarts[0], previousTerm: term(3), secondCrc: 7 }],
  committed: { index: logIndex(10), term: term(5), crc: 8, byTerm: term(6) },
  pending: [{ index: logIndex(11), term: term(6), crc: 9 }],
  isLeader: false,
  hasFoundConflict: true,
}

test('a testimony begins with that of version 1.0.0, which implies the last committed entry', () => {
  const released = encodeTestimony(TOLD)
  expect(encodeTestimony(OUTLINED).subarray(0, released.length)).toEqual(released)
  expect(decodeTestimony(released)).toEqual({ ...TOLD, committed: { index: 10, term: 5 } })
})

test.each([
  ['a lost vote', { term: 4, lastTerm: 4 }, { currentTerm: 7 }, 7],
  ['a lost acknowledgement that is not committed', {}, { matchIndex: 11 }, 5],
  ['a leader that was reverted with its memory', { isLeader: true }, { receivedIndex: 11 }, 5],
  ['another process with the same start', { processId: 'q' }, {}, 5],
])('%s is a doubt up to the latest known term', (_, own, told, doubtTerm) => {
  expect(rollbackOf({ ...OWN, ...own }, { ...TOLD, ...told })).toMatchObject({ doubtTerm })
})

test.each([
  ['a leader that crashed before its own write', { startCount: 4 }, { receivedIndex: 11 }],
  ['a truncation in a later term', { term: 6 }, { matchIndex: 11 }],
  ['a damaged tail', { lastIndex: 9, doubtTerm: 5 }, {}],
  ['another directory', { folderId: 'g', lastIndex: 0 }, {}],
])('%s is no rollback', (_, own, told) => {
  expect(rollbackOf({ ...OWN, ...own }, { ...TOLD, ...told })).toBeUndefined()
})

test('a testimony that is cut short or out of range is ignored', () => {
  const bytes = encodeTestimony(OUTLINED)
  expect(decodeTestimony(bytes)).toEqual(OUTLINED)
  const readable = [...bytes.keys()].filter((end) => decodeTestimony(bytes.subarray(0, end)) !== undefined)
  expect(readable).toEqual([encodeTestimony(TOLD).length])
  expect(decodeTestimony(encodeTestimony({ ...TOLD, currentTerm: Number.MAX_SAFE_INTEGER }))).toBeUndefined()
})

test('a rollback needs no doubt if the log has an entry of a later term than the witness knows', () => {
  expect(rollbackOf({ ...OWN, startCount: 2, term: 6, lastTerm: 6 }, TOLD)).toMatchObject({ doubtTerm: null })
})
