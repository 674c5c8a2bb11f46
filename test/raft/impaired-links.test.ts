import { expect, test } from 'vitest'
import { nodeId } from '../../src/base/brand.ts'
import { append, ELECTION_TICKS_MAX, preVote, preVoteReply, type Solo, solo, vote } from './solo.ts'

const TWO = [nodeId(2)]
const BAD = { impaired: TWO, onProbation: TWO }
const IMPAIRED = { impaired: TWO, onProbation: [] }
const UNPROVEN = { impaired: [], onProbation: TWO }

/** Follows member 2 for an election timeout, and returns the types of the messages that the ticks send. */
function follow(node: Solo, tick: object): string[] {
  return Array.from({ length: ELECTION_TICKS_MAX }).flatMap(() => {
    node.hear(2, append({ term: 1 }))
    return node.step({ type: 'tick', ...tick }).send.map(({ message }) => message.type)
  })
}

test('a follower challenges a leader behind a bad link, and replicates until a majority agrees', () => {
  const node = solo({ term: 1 })
  const sent = follow(node, { links: BAD })
  expect(sent.length).toBeLessThanOrEqual(8)
  expect(sent).toContain('preVote')
  node.hear(3, preVoteReply(1, false))
  expect(node.status).toMatchObject({ role: 'follower', leader: 2, term: 1 })
  follow(node, { links: BAD })
  node.hear(3, preVoteReply(2, true))
  expect(node.readies.at(-1)?.roleChange).toMatchObject({ role: 'candidate', cause: 'leaderLinkImpaired' })
  expect(node.persist()).toContainEqual(vote(2, 0, 0))
})

test.each([
  ['no other link is better', { links: IMPAIRED }],
  ['the link works again', { links: UNPROVEN }],
  ['it has an apply backlog', { links: BAD, isBehind: true }],
])('a follower does not challenge if %s', (_, tick) => {
  expect(follow(solo({ term: 1 }), tick)).toEqual([])
})

test('a follower whose disk has stalled does not challenge', () => {
  const node = solo({ term: 1 })
  node.hear(2, append({ term: 1, terms: [1] }))
  follow(node, {})
  expect(follow(node, { links: BAD })).toEqual([])
})

test.each([{ type: 'tick' }, { type: 'stopping' }] as const)(
  'a challenge ends with the input %o',
  (input) => {
    const node = solo({ term: 1 })
    follow(node, { links: BAD })
    node.step(input)
    node.hear(3, preVoteReply(2, true))
    expect(node.status).toMatchObject({ role: 'follower', term: 1 })
  },
)

test.each([
  [1, 3, 2, 'candidate'],
  [3, 1, 2, 'follower'],
  [3, 1, 1, 'candidate'],
])('challenger %i, asked by %i for term %i, becomes a %s', (id, rival, asked, role) => {
  const node = solo({ id, term: 1 })
  follow(node, { links: BAD })
  node.hear(rival, preVote(asked, 0, 0))
  node.hear(rival, preVoteReply(2, true))
  expect(node.status.role).toBe(role)
})

test('a supporter in doubt does not decide a challenge', () => {
  const node = solo({ term: 1 })
  follow(node, { links: BAD })
  node.hear(3, Object.assign(preVoteReply(2, true), { inDoubt: true }))
  expect(node.status.role).toBe('follower')
})

test.each([
  [BAD, true],
  [IMPAIRED, false],
  [UNPROVEN, false],
])('a follower with the verdicts %j supports a challenge: %s', (links, granted) => {
  const node = solo({ term: 1 })
  follow(node, { links })
  expect(node.hear(3, preVote(2, 0, 0))).toMatchObject([{ granted }])
  node.hear(3, vote(2, 0, 0))
  expect(node.status.votedFor).toBe(granted ? 3 : 0)
})

test('a voter on probation gets a pre-vote only once no other has won for three election timeouts', () => {
  const node = solo({ term: 1 })
  follow(node, {})
  node.step({ type: 'gone', peer: nodeId(2) })
  for (let tick = 1; tick < 3 * ELECTION_TICKS_MAX; tick++) node.step({ type: 'tick', links: UNPROVEN })
  expect(node.hear(2, preVote(2, 0, 0))).toMatchObject([{ granted: false }])
  expect(node.hear(3, preVote(2, 0, 0))).toMatchObject([{ granted: true }])
  node.step({ type: 'tick', links: UNPROVEN })
  expect(node.hear(2, preVote(2, 0, 0))).toMatchObject([{ granted: true }])
})

test.each([
  [undefined, 2],
  [IMPAIRED, 0],
  [UNPROVEN, 0],
])('with the verdicts %j, the leadership goes to the preferred member %i', (links, transferTo) => {
  const node = solo({ priorities: new Map([[nodeId(2), 1]]) }).lead()
  for (let tick = 0; tick <= ELECTION_TICKS_MAX; tick++) {
    node.step({ type: 'tick', links })
    node.answer(2, 3)
  }
  expect(node.status.transferTo).toBe(transferTo)
})

test('an operator can transfer to a member on probation, but not while its link is impaired', () => {
  const node = solo().lead()
  const transfer = { type: 'transfer', to: nodeId(2) } as const
  expect(node.step({ type: 'tick', links: BAD }, transfer).transfers).toEqual([
    { type: 'refused', reason: 'the link to member 2 is impaired' },
  ])
  node.step({ type: 'tick', links: UNPROVEN }, transfer)
  expect(node.status.transferTo).toBe(2)
})
