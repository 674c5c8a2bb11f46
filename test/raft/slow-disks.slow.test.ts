import { describe, expect, test } from 'vitest'
import { nodeId } from '../../src/base/brand.ts'
import { Raft } from '../../src/raft/index.ts'
import { leading } from './groups.ts'
import { append, ELECTION_TICKS_MAX, preVote, preVoteReply, solo, vote, voteReply } from './solo.ts'
import { TimedGroup, type TimedNode } from './timed-group.ts'

const SEEDS = [1, 2, 3, 4, 5]
const HUNG_MS = 3_600_000

/** The leader stays in its term for 30 s of virtual time and commits throughout. */
function expectStable(group: TimedGroup, leader: TimedNode): void {
  const before = leader.raft.head()
  group.run(30_000)
  const after = leader.raft.head()
  expect(after).toMatchObject({ role: 'leader', term: before.term })
  expect(after.commitIndex - before.commitIndex).toBeGreaterThanOrEqual(10)
}

describe.each<[string, (group: TimedGroup, id: number) => number]>([
  ['230 ms', () => 230],
  ['2 s', () => 2_000],
  ['0.5 to 2 s', ({ prng }) => prng.below(2_000, 500)],
])('a group whose syncs all take %s', (_, syncMs) => {
  function slowDown(group: TimedGroup): void {
    for (const node of group.nodes) node.syncMs = () => syncMs(group, node.id)
  }

  test.each(SEEDS)('elects a leader, keeps it and replaces it when it dies (seed %i)', (seed) => {
    const group = new TimedGroup(seed)
    slowDown(group)
    const first = group.elect(60_000)
    expectStable(group, first)
    group.kill(first)
    expectStable(group, group.elect(60_000))
  })

  test('does not hand over to a preferred voter again and again', () => {
    const priorities = new Map([[nodeId(3), 1]])
    for (const seed of SEEDS) {
      const group = new TimedGroup(seed, (options) => new Raft({ ...options, priorities }))
      slowDown(group)
      expectStable(group, group.elect(60_000))
    }
  })
})

test('a preferred voter whose last acknowledgement was slow still gets the leadership of an idle group', () => {
  const priorities = new Map([[nodeId(3), 1]])
  const group = new TimedGroup(1, (options) => new Raft({ ...options, priorities }))
  const preferred = group.nodes[2] as TimedNode
  preferred.syncMs = () => 400
  group.elect(10_000)
  group.run(1_000)
  expect(group.leader?.id).not.toBe(3)
  group.isIdle = true
  group.run(1_000)
  preferred.syncMs = () => 1
  group.run(10_000)
  expect(group.leader?.id).toBe(3)
})

test.each(SEEDS)('a leader stays when all disks become slow at once (seed %i)', (seed) => {
  const group = new TimedGroup(seed)
  const leader = group.elect(5_000)
  for (const node of group.nodes) node.syncMs = () => 2_000
  expectStable(group, leader)
})

test.each(SEEDS)('a fast and a slow survivor elect a leader (seed %i)', (seed) => {
  const group = new TimedGroup(seed)
  const first = group.elect(5_000)
  for (const node of group.nodes.filter((other) => other !== first).slice(1)) node.syncMs = () => 2_000
  group.kill(first)
  expectStable(group, group.elect(60_000))
})

test.each([2_000, HUNG_MS])(
  'a leader whose disk alone takes %i ms is replaced within three timeouts',
  (ms) => {
    for (const seed of SEEDS) {
      const group = new TimedGroup(seed)
      const first = group.elect(5_000)
      first.syncMs = () => ms
      expectStable(group, group.elect(2_700, first))
    }
  },
)

test('a leader with a hung disk steps down in the end although no majority is faster', () => {
  const node = leading()
  node.propose(100)
  for (let tick = 1; tick < 16 * ELECTION_TICKS_MAX; tick++) {
    node.tick()
    node.answer(3)
  }
  expect(node.status.role).toBe('leader')
  node.tick()
  expect(node.told).toContain('the disk stood still')
})

describe('a vote that arrives after the election timeout', () => {
  function timedOut(): ReturnType<typeof solo> {
    const node = solo()
    node.campaign()
    node.tick(ELECTION_TICKS_MAX)
    expect(node.status).toMatchObject({ role: 'preCandidate', term: 1 })
    return node
  }

  test('elects the node in its term', () => {
    const node = timedOut()
    node.hear(2, voteReply(1, true))
    expect(node.status).toMatchObject({ role: 'leader', term: 1 })
  })

  test('does not count once a leader of the term is known', () => {
    const node = timedOut()
    node.hear(3, append({ term: 1 }))
    node.hear(2, voteReply(1, true))
    expect(node.status).toMatchObject({ role: 'follower', leader: 3 })
  })

  test('does not count in a later term', () => {
    const node = timedOut()
    node.hear(3, preVoteReply(2, false))
    node.persist()
    node.hear(2, voteReply(2, true))
    expect(node.status).toMatchObject({ role: 'follower', term: 2 })
  })

  test('does not bring back a leader that stepped down', () => {
    const node = solo().lead()
    node.tick(ELECTION_TICKS_MAX)
    node.hear(3, voteReply(1, true))
    expect(node.status.role).not.toBe('leader')
  })
})

test('a voter refuses pre-votes while its vote is written, and then for twice as long as that took', () => {
  const node = solo()
  const refused = [preVoteReply(1, false)]
  node.hear(2, vote(1, 0, 0))
  node.tick(30)
  expect(node.hear(3, preVote(2, 0, 0))).toEqual(refused)
  expect(node.persist()).toEqual([voteReply(1, true)])
  node.tick(60)
  expect(node.hear(3, preVote(2, 0, 0))).toEqual(refused)
  node.tick(ELECTION_TICKS_MAX)
  expect(node.hear(3, preVote(2, 0, 0))).toEqual([preVoteReply(2, true)])
})
