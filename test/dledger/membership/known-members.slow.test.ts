import { describe, expect, test } from 'vitest'
import { logIndex, nodeId, type NodeId } from '../../../src/base/brand.ts'
import { KnownMembers } from '../../../src/dledger/membership/known-members.ts'
import { encodeDetails } from '../../../src/dledger/membership/member-details.ts'
import type { ConfigurationAt } from '../../../src/raft/index.ts'

const [ONE, TWO, THREE, FOUR, FIVE] = [1, 2, 3, 4, 5].map(nodeId) as [NodeId, NodeId, NodeId, NodeId, NodeId]
const FILE = [ONE, TWO, THREE].map((id) => ({ id, peer: `file:${id}`, client: `file:80${id}` }))

/** A configuration in the log whose members are reached at `log:ID`. */
function at(index: number, voters: NodeId[], highestId: number, outgoing: NodeId[] = []): ConfigurationAt {
  const ids = [...new Set([...voters, ...outgoing])]
  const members = ids.map((id) => ({
    id,
    peer: `log:${id}`,
    client: `log:80${id}`,
    folderId: `folder-${id}`,
    goal: 'none' as const,
    replaces: 0 as const,
  }))
  const details = encodeDetails({ highestId: nodeId(highestId), members })
  return {
    index: logIndex(index),
    configuration: { voters, votersOutgoing: outgoing, learners: [], details },
  }
}

function committed(latest: ConfigurationAt): Parameters<KnownMembers['follow']>[0] {
  return { latest, committed: latest.configuration }
}

function reachOf(known: KnownMembers): readonly string[] {
  return known.reach.map(({ id, peer }) => `${id} ${peer}`)
}

test('the members are decoded once for each configuration', () => {
  const known = new KnownMembers([ONE, TWO, THREE], FILE)
  const { members } = known
  expect(known.members).toBe(members)
  known.follow(committed(at(5, [ONE, TWO], 3)))
  expect(known.members.map(({ peer }) => peer)).toEqual(['log:1', 'log:2'])
})

describe('before the log says anything', () => {
  test('founders are reached where the file says', () => {
    const known = new KnownMembers([ONE, TWO, THREE], FILE)
    expect(reachOf(known)).toEqual(['1 file:1', '2 file:2', '3 file:3'])
    expect(known.statusOf(FOUR)).toBe('newcomer')
    expect(known.isRemoved(ONE)).toBe(false)
  })

  test('an id that the founders skipped is a stranger, not one that was removed', () => {
    expect(new KnownMembers([ONE, THREE], FILE).statusOf(TWO)).toBe('stranger')
  })

  test('who joins asks those of the file until a peer tells', () => {
    const known = new KnownMembers([], FILE.slice(0, 1))
    expect(reachOf(known)).toEqual(['1 file:1'])
    expect(known.learn(at(9, [ONE, TWO], 3))).toBe(true)
    expect(reachOf(known)).toEqual(['1 log:1', '2 log:2'])
  })

  test('who joins is told the addresses of founders too', () => {
    const founders = new KnownMembers([ONE, TWO, THREE], FILE)
    const joining = new KnownMembers([], [])
    expect(joining.learn(founders.advertised)).toBe(true)
    expect(reachOf(joining)).toEqual(['1 file:1', '2 file:2', '3 file:3'])
  })
})

describe('a change in the log', () => {
  const known = new KnownMembers([ONE, TWO, THREE], FILE)
  const before = { ...committed(at(0, [ONE, TWO, THREE], 3)) }

  test('keeps both sides in reach until it is committed, and then drops who was left out for good', () => {
    const joint = at(7, [ONE, TWO, FOUR], 4, [ONE, TWO, THREE])
    known.follow({ latest: joint, committed: before.committed })
    expect(known.reach.map(({ id, role }) => [id, role])).toEqual([
      [1, 'voter'],
      [2, 'voter'],
      [3, 'leaving'],
      [4, 'voter'],
    ])
    known.follow({ latest: at(8, [ONE, TWO, FOUR], 4), committed: joint.configuration })
    expect(known.statusOf(THREE)).toBe('member')
    known.follow(committed(at(8, [ONE, TWO, FOUR], 4)))
    expect(known.statusOf(THREE)).toBe('removed')
    expect(known.isRemoved(THREE)).toBe(true)
    expect(reachOf(known)).toEqual(['1 log:1', '2 log:2', '4 log:4'])
  })

  test('that a peer tells is not this log, so nobody is removed for good by it', () => {
    const lagging = new KnownMembers([ONE, TWO, THREE], FILE)
    lagging.follow(committed(at(5, [ONE, TWO, THREE], 3)))
    expect(lagging.statusOf(FOUR)).toBe('newcomer')
    expect(lagging.learn(at(8, [TWO, THREE, FOUR], 4))).toBe(true)
    expect(lagging.statusOf(FOUR)).toBe('member')
    expect(lagging.statusOf(ONE)).toBe('member')
    expect(lagging.statusOf(FIVE)).toBe('newcomer')
    expect(lagging.learn(at(4, [ONE], 3))).toBe(false)
    lagging.follow(committed(at(8, [TWO, THREE, FOUR], 4)))
    expect(lagging.statusOf(ONE)).toBe('removed')
  })

  test('that a peer told and that was never committed is forgotten once the log has passed it', () => {
    const known = new KnownMembers([ONE, TWO, THREE], FILE)
    known.follow(committed(at(5, [ONE, TWO, THREE], 3)))
    known.learn(at(8, [ONE, TWO, THREE, FOUR], 4))
    expect([known.appliedTo(logIndex(7)), known.highestId]).toEqual([false, FOUR])
    expect([known.appliedTo(logIndex(8)), known.highestId]).toEqual([true, THREE])
    const joining = new KnownMembers([], [])
    joining.learn(at(0, [ONE, TWO], 2))
    expect(joining.appliedTo(logIndex(0))).toBe(false)
  })

  test('that a peer tells leaves open what became of others', () => {
    const lagging = new KnownMembers([ONE, TWO, THREE], FILE)
    lagging.follow(committed(at(5, [ONE, TWO, THREE], 3)))
    lagging.learn(at(8, [TWO, THREE, FIVE], 5))
    expect(lagging.statusOf(FOUR)).toBe('stranger')
  })

  test('that a peer tells leaves its members alone to answer for the log of the group', () => {
    const recovering = new KnownMembers([ONE, TWO, THREE], FILE)
    const holders = (): readonly NodeId[] => recovering.holders.map(({ id }) => id)
    expect(holders()).toEqual([1, 2, 3])
    recovering.learn(at(8, [ONE, TWO, FOUR], 4))
    expect(holders()).toEqual([1, 2, 4])
    expect(recovering.learn(at(5, [ONE, TWO, THREE], 3))).toBe(false)
    expect(holders()).toEqual([1, 2, 4])
    expect(new KnownMembers([], FILE).holders.map(({ id }) => id)).toEqual([1, 2, 3])
  })

  test('that never came into the log of the leader is forgotten by it', () => {
    const leader = new KnownMembers([ONE, TWO, THREE], FILE)
    leader.learn(at(8, [TWO, THREE, FOUR], 4))
    leader.lead()
    expect(leader.members.map(({ id }) => id)).toEqual([1, 2, 3])
    expect(leader.highestId).toBe(3)
  })
})
