import { expect, test } from 'vitest'
import { logIndex, term } from '../../src/base/brand.ts'
import { append, members, solo } from './solo.ts'

test.each([
  [4, 2, false],
  [4, 3, false],
  [4, 4, true],
  [5, 2, true],
  [5, 3, false],
  [5, 4, true],
  [6, 2, true],
  [6, 3, false],
])(
  'index %i of term %i contradicts a log compacted at index 5 of term 3: %s',
  (index, itsTerm, contradicts) => {
    const node = solo({ term: 4 })
    const mark = { index: logIndex(5), term: term(3), configuration: members([1, 2, 3]) }
    node.hear(2, { type: 'installSnapshot', term: term(4), mark })
    node.persist()
    expect(node.raft.isContradictedBy({ index: logIndex(index), term: term(itsTerm) })).toBe(contradicts)
  },
)

test.each([
  [3, { term: 5, leader: 2 }],
  [4, { term: 5, leader: 2 }],
  [5, { term: 6, leader: 0 }],
  [7, { term: 8, leader: 0 }],
])('a doubt up to term %i leaves a follower of term 5 with %o', (doubtTerm, expected) => {
  const node = solo({ term: 5 })
  node.hear(2, append({ term: 5 }))
  node.step({ type: 'doubt', term: term(doubtTerm) })
  expect(node.status).toMatchObject({ ...expected, doubtTerm })
})
