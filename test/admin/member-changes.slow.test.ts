import { beforeEach, describe, expect, test, vi } from 'vitest'
import { nodeId, type NodeId } from '../../src/base/brand.ts'
import { MEMBERS_MAX } from '../../src/base/limits.ts'
import { MemberChanges, type NewMember } from '../../src/admin/member-changes.ts'
import { QuietLogger } from '../support/simulated/manual-clock.ts'
import { SimGroup, type SimMember } from '../support/simulated/sim-group.ts'

const SILENT_TICKS = 20
let group: SimGroup
let full: readonly number[]
/** How members that are to come answer. */
let meet: (id: NodeId) => Promise<string>

/** What changes the members at each member, as `Member` puts it together. */
const changesAt = new Map<NodeId, MemberChanges>()

function attach(member: SimMember): void {
  const server = member.server
  if (server === null) throw new Error('the member is down')
  const changes = new MemberChanges({
    ownId: member.id,
    log: server,
    members: member.known,
    meet: ({ id }) => meet(id),
    probe: async (id, peer) => (peer === `moved${id}:1` ? undefined : 'ECONNREFUSED'),
    folderOf: (id) => `folder-${id}`,
    shortageOf: async (id) => (full.includes(id) ? 'is full' : undefined),
    silentTicks: SILENT_TICKS,
    clock: group.clock,
    logger: new QuietLogger(),
  })
  changesAt.set(member.id, changes)
  member.onLeading = (leading) => changes.lead(leading)
  member.onMembersChanged = () => changes.membersChanged()
  if (server.leading) changes.lead(true)
}

beforeEach(async () => {
  changesAt.clear()
  full = []
  meet = (id) => Promise.resolve(`folder-${id}`)
  group = await SimGroup.start(3)
  for (const member of group.members) attach(member)
})

async function joined(): Promise<SimMember> {
  const member = await group.join()
  attach(member)
  return member
}

function newMember(id: number, more: Partial<NewMember> = {}): NewMember {
  return { id: nodeId(id), peer: `h${id}:1`, client: `h${id}:2`, listens: false, replaces: 0, ...more }
}

/** Runs a change at the leader. */
async function ask<T>(change: (changes: MemberChanges) => Promise<T>): Promise<T> {
  const leader = await group.leader()
  const changes = changesAt.get(leader.id)
  if (changes === undefined) throw new Error('the leader is unknown')
  let isDone = false
  const work = change(changes).finally(() => {
    isDone = true
  })
  work.catch(() => undefined)
  await group.until('the change ended', () => isDone)
  return work
}

/** The roles of all members, as a member knows them. */
function rolesAt(member: SimMember): Record<string, string> {
  return Object.fromEntries(member.known.inLog.map(({ id, role }) => [id, role]))
}

test('a leader without a pending learner has no timer for promotions', async () => {
  const changes = changesAt.get((await group.leader()).id)
  const timer = vi.spyOn(group.clock, 'timer')
  changes?.lead(true)
  changes?.membersChanged()
  expect([changes !== undefined, timer.mock.calls]).toEqual([true, []])
})

describe('a member that is added', () => {
  test('listens at first and votes by itself as soon as it has caught up', async () => {
    const added = await joined()
    await ask((changes) => changes.add(newMember(4)))
    const leader = await group.leader()
    expect(leader.known.inLog.find(({ id }) => id === 4)).toMatchObject({
      role: 'learner',
      goal: 'voter',
      peer: 'h4:1',
      client: 'h4:2',
      folderId: 'folder-4',
    })
    await group.until('it votes', () => rolesAt(added)['4'] === 'voter')
    expect(rolesAt(added)).toEqual({ 1: 'voter', 2: 'voter', 3: 'voter', 4: 'voter' })
    expect(added.known.inLog.map(({ folderId }) => folderId)).toEqual([
      'folder-1',
      'folder-2',
      'folder-3',
      'folder-4',
    ])
  })

  test('takes the place of another one in one change, also under the next leader', async () => {
    const first = await group.leader()
    const gone = group.members.find((member) => member !== first) as SimMember
    group.crash(gone)
    const added = await joined()
    group.isolate(added, true)
    await ask((changes) => changes.add(newMember(4, { replaces: gone.id })))
    const voters = await group
      .leader()
      .then((leader) => leader.server?.status.configuration.configuration.voters)
    expect(voters).toEqual([1, 2, 3])
    group.crash(first)
    group.isolate(added, false)
    await group.startMember(first)
    attach(first)
    const left = [...([1, 2, 3] as number[]).filter((id) => id !== gone.id), 4]
    await group.until('it votes', () => Object.keys(rolesAt(added)).join() === left.join())
    expect(new Set(Object.values(rolesAt(added)))).toEqual(new Set(['voter']))
  })

  test('only ever listens when that was asked for', async () => {
    const added = await joined()
    await ask((changes) => changes.add(newMember(4, { listens: true })))
    await group.run(3_000)
    expect(rolesAt(added)).toEqual({ 1: 'voter', 2: 'voter', 3: 'voter', 4: 'learner' })
  })

  test('changes nothing when it is asked for again, and is refused when it is another one', async () => {
    await joined()
    await ask((changes) => changes.add(newMember(4)))
    const { index } = (await group.leader()).known.advertised
    await ask((changes) => changes.add(newMember(4)))
    expect((await group.leader()).known.advertised.index).toBe(index)
    const other = ask((changes) => changes.add(newMember(4, { peer: 'elsewhere:1' })))
    await expect(other).rejects.toMatchObject({ code: 'ILLEGAL_OPERATION' })
  })

  test('is refused when it is not there, and nothing is in the log', async () => {
    meet = () => Promise.reject(new Error('nobody there'))
    await expect(ask((changes) => changes.add(newMember(4)))).rejects.toThrow('nobody there')
    expect((await group.leader()).known.inLog).toHaveLength(3)
    meet = (id) => Promise.resolve(`folder-${id}`)
    await joined()
    await ask((changes) => changes.add(newMember(4)))
  })

  test.each([
    ['an id that was given before', newMember(2, { peer: 'x:1' }), 'already exists with different settings'],
    ['an id below the highest', newMember(0), 'was already used'],
    ['an id that is too high', newMember(70_000), 'at most 65535'],
    ['an address that is none', newMember(4, { client: 'here' }), 'is not a host:port address'],
    ['the place of nobody', newMember(4, { replaces: nodeId(9) }), 'member 9 is not a voter'],
  ])('is refused with %s', async (_, member, reason) => {
    const refusal = ask((changes) => changes.add(member))
    await expect(refusal).rejects.toMatchObject({ code: 'ILLEGAL_OPERATION' })
    await expect(refusal).rejects.toThrow(reason)
  })

  test('is refused at an address of another one, unless it takes its place', async () => {
    await joined()
    await ask((changes) => changes.add(newMember(4, { listens: true })))
    await expect(ask((changes) => changes.add(newMember(5, { peer: 'h4:1' })))).rejects.toThrow(
      'member 4 already uses',
    )
  })

  test(`is refused beside ${MEMBERS_MAX} others`, async () => {
    for (let id = 4; id <= MEMBERS_MAX; id++) {
      await joined()
      await ask((changes) => changes.add(newMember(id, { listens: true })))
    }
    await expect(ask((changes) => changes.add(newMember(MEMBERS_MAX + 1)))).rejects.toThrow('at most')
  })
})

describe('a member that is removed', () => {
  test('is gone for good: its id is not given again, and to remove it again changes nothing', async () => {
    const leader = await group.leader()
    const gone = group.members.find((member) => member !== leader) as SimMember
    await ask((changes) => changes.remove(gone.id))
    expect(Object.keys(rolesAt(leader))).not.toContain(String(gone.id))
    expect(leader.known.statusOf(gone.id)).toBe('removed')
    await ask((changes) => changes.remove(gone.id))
    await expect(ask((changes) => changes.add(newMember(gone.id)))).rejects.toThrow('cannot be reused')
    await expect(ask((changes) => changes.remove(nodeId(9)))).rejects.toThrow('does not belong')
  })

  test('is known with its address as long as its vote counts', async () => {
    await joined()
    await ask((changes) => changes.add(newMember(4)))
    const leader = await group.leader()
    await group.until('it votes', () => rolesAt(leader)['4'] === 'voter')
    await group.run(1_000)
    const leaving = new Set<string>()
    const follow = leader.known.follow.bind(leader.known)
    leader.known.follow = (logged) => {
      follow(logged)
      for (const { role, peer } of leader.known.inLog) if (role === 'leaving') leaving.add(peer)
    }
    await ask((changes) => changes.remove(nodeId(4)))
    expect([...leaving]).toEqual(['h4:1'])
  })

  test('may be the leader: another one leads then', async () => {
    const leader = await group.leader()
    await ask((changes) => changes.remove(leader.id))
    await group.until('another one leads', () =>
      group.members.some((one) => one !== leader && one.server?.leading),
    )
    expect(leader.known.isRemoved(leader.id)).toBe(true)
  })

  test('is kept when the voters that are left do not answer, for the group would stand still', async () => {
    const leader = await group.leader()
    const [one, other] = group.members.filter((member) => member !== leader) as [SimMember, SimMember]
    group.crash(one)
    await group.run(1_000)
    const refusal = ask((changes) => changes.remove(other.id))
    await expect(refusal).rejects.toThrow(`these do not answer: ${one.id}; the group would have no quorum`)
    await ask((changes) => changes.remove(one.id))
  })

  test('is kept when it is the last voter', async () => {
    group = await SimGroup.start(1)
    for (const member of group.members) attach(member)
    await expect(ask((changes) => changes.remove(nodeId(1)))).rejects.toThrow('the last voter')
  })
})

describe('leadership', () => {
  test('goes to the member that is named, and stays where it is named', async () => {
    const leader = await group.leader()
    const next = group.members.find((member) => member !== leader) as SimMember
    await ask((changes) => changes.transfer(leader.id))
    expect(await group.leader()).toBe(leader)
    await ask((changes) => changes.transfer(next.id))
    await group.until('the next one leads', () => next.server?.leading === true)
  })

  test('does not go to a stranger', async () => {
    const refusal = ask((changes) => changes.transfer(nodeId(9)))
    await expect(refusal).rejects.toMatchObject({
      code: 'ILLEGAL_OPERATION',
      message: 'member 9 is no voter',
    })
  })
})

test('a member that does not lead changes nothing and says so', async () => {
  const leader = await group.leader()
  const follower = group.members.find((member) => member !== leader) as SimMember
  const changes = changesAt.get(follower.id)
  await expect(changes?.remove(leader.id)).rejects.toMatchObject({ code: 'NOT_LEADER', outcome: 'none' })
})

test('of two changes at once the second is told that one is under way', async () => {
  await joined()
  const changes = changesAt.get((await group.leader()).id)
  const first = changes?.add(newMember(4))
  await expect(changes?.remove(nodeId(1))).rejects.toMatchObject({ code: 'BUSY', outcome: 'none' })
  await group.run(1_000)
  await first
})

describe('the addresses of a member', () => {
  const update = (id: number, peer: string, client = ''): Promise<void> =>
    ask((changes) => changes.update({ id: nodeId(id), peer, client }))
  const follower = async (): Promise<SimMember> => {
    const leader = await group.leader()
    return group.members.find((member) => member !== leader) as SimMember
  }

  test('change on all members, one address at a time, and a repeat appends nothing', async () => {
    const { id } = await follower()
    await update(id, `moved${id}:1`, 'old:2')
    await update(id, '', 'new:2')
    const { index } = (await group.leader()).known.advertised
    await update(id, `moved${id}:1`, 'new:2')
    await group.until('all know it', () =>
      group.members.every(({ known }) => known.advertised.index === index),
    )
    for (const { known } of group.members) {
      const expected = { peer: `moved${id}:1`, client: 'new:2', role: 'voter', folderId: `folder-${id}` }
      expect(known.inLog.find((member) => member.id === id)).toMatchObject(expected)
    }
  })

  test('stay when the member does not answer there, or the request makes no sense', async () => {
    const { id } = await follower()
    await expect(update(id, 'typo:1')).rejects.toThrow(
      /does not answer the leader at typo:1 \(ECONNREFUSED\)/,
    )
    await expect(update(id, '')).rejects.toMatchObject({ code: 'BAD_REQUEST' })
    await expect(update(9, 'moved9:1')).rejects.toThrow('does not belong')
    await expect(update(id, 'no-port')).rejects.toThrow('host:port')
    await expect(update(id, '', `${'x'.repeat(300)}:1`)).rejects.toThrow('at most')
    await expect(update(id, 'same:1', 'same:1')).rejects.toThrow('must differ')
    for (const address of ['0.0.0.0:1', '[::]:1', 'host:0']) {
      await expect(update(id, '', address)).rejects.toThrow('bind address')
    }
    expect((await group.leader()).known.advertised.index).toBe(0)
  })

  test("may not take another member's client address", async () => {
    await update(1, '', 'taken:2')
    await expect(update(2, '', 'taken:2')).rejects.toThrow('member 1 is reached at taken:2')
  })

  test('of the leader are verified by its successor', async () => {
    const { id } = await group.leader()
    await expect(update(id, `moved${id}:1`)).rejects.toMatchObject({ code: 'NOT_LEADER', outcome: 'none' })
    await update(id, `moved${id}:1`)
    const next = await group.leader()
    expect(next.id).not.toBe(id)
    expect(next.known.inLog.find((member) => member.id === id)?.peer).toBe(`moved${id}:1`)
  })
})

function nameSite(id: number, site: string): Promise<void> {
  return ask((changes) => changes.update({ id: nodeId(id), peer: '', client: `h${id}:2`, site }))
}

test('a site needs a valid name, and a standby needs a site', async () => {
  const add = (site: string): Promise<void> =>
    ask((changes) => changes.add(newMember(4, { standby: true, site })))
  await expect(add('')).rejects.toThrow('needs a site')
  await expect(add('a b')).rejects.toThrow('a site name')
  await add('west')
  await expect(ask((changes) => changes.switchSite('west'))).rejects.toThrow('member 1 has no site')
})

describe('two sites', () => {
  const at = (id: number): SimMember => group.members[id - 1] as SimMember
  const switchTo = (site: string): Promise<unknown> => ask((changes) => changes.switchSite(site))
  const votersAt = (id: number): string =>
    at(id)
      .known.inLog.flatMap((one) => (one.role === 'learner' ? [] : one.id))
      .join()

  beforeEach(async () => {
    for (const id of [1, 2, 3]) {
      await nameSite(id, 'east')
      await joined()
      await ask((changes) => changes.add(newMember(id + 3, { standby: true, site: 'west' })))
    }
    await group.converge()
  })

  test('swap roles under traffic, and every command has a known outcome', async () => {
    group.linkDelayMs = 25
    const acknowledged: string[] = []
    const outcomes = new Set<string>()
    for (const site of ['west', 'east', 'west']) {
      const leader = await group.leader()
      const switched = changesAt.get(leader.id)?.switchSite(site)
      await group.until('the leader steps down', () => {
        const text = `at ${group.clock.mono()}`
        group.propose(leader, text).then(
          () => acknowledged.push(text),
          ({ outcome }) => outcomes.add(outcome),
        )
        return leader.server?.leading === false
      })
      expect(await switchTo(site)).toEqual(await switched)
      await group.converge()
    }
    expect([...outcomes]).toEqual(['none'])
    expect(at(4).machine.texts).toEqual(acknowledged)
    expect([votersAt(1), at(1).known.activeIds]).toEqual(['4,5,6', [4, 5, 6]])
  })

  test('do not switch without a ready majority, or for a check', async () => {
    await expect(switchTo('north')).rejects.toThrow('sites: east, west')
    await ask((changes) => changes.switchSite('west', true))
    full = [4]
    group.isolate(at(5), true)
    const leader = await group.leader()
    await ask(() => group.propose(leader, 'before'))
    await expect(switchTo('west')).rejects.toThrow('member 4 is full, member 5 is more than 2 s behind')
    await expect(switchTo('west')).rejects.toThrow('member 5 does not answer')
    await ask(() => group.propose(leader, 'after'))
    expect(votersAt(1)).toBe('1,2,3')
  })

  test('do not switch while a command that the standbys have is uncommitted', async () => {
    const leader = await group.leader()
    for (const id of [1, 2, 3]) if (id !== leader.id) group.isolate(at(id), true)
    group.propose(leader, 'in flight').catch(() => undefined)
    await group.run(25)
    await expect(switchTo('west')).rejects.toMatchObject({ outcome: 'none' })
    expect(votersAt(4)).toBe('1,2,3')
  })

  test('switch without an absent member, which votes when it returns', async () => {
    group.isolate(at(4), true)
    await group.run(1_000)
    expect(await switchTo('west')).toEqual({ voters: [5, 6], joining: [4] })
    group.isolate(at(4), false)
    await group.until('all vote', () => votersAt(4) === '4,5,6')
  })

  test('finish a switch whose leader crashes in the joint configuration', async () => {
    group.linkDelayMs = 25
    const leader = await group.leader()
    changesAt
      .get(leader.id)
      ?.switchSite('west')
      .catch(() => undefined)
    await group.until('both sites vote', () => votersAt(4) === '1,2,3,4,5,6')
    group.crash(leader)
    await group.until('the target leads', () => [4, 5, 6].some((id) => at(id).server?.leading))
    const next = await group.leader()
    await ask(() => group.propose(next, 'after'))
    await group.until('the switch ends', () => votersAt(4) === '4,5,6')
  })

  test.each([
    [1, { role: 'voter', goal: 'none', site: 'east' }],
    [4, { role: 'learner', goal: 'standby', site: 'west' }],
  ])('pass the site and role of member %i to its replacement', async (old, inherited) => {
    await joined()
    const replace = (): Promise<void> =>
      ask((changes) => changes.add(newMember(7, { replaces: nodeId(old) })))
    await replace()
    await group.until('it is replaced', () => rolesAt(at(2))[old] === undefined)
    await group.run(500)
    await replace()
    expect(at(2).known.inLog.at(-1)).toMatchObject({ id: 7, replaces: 0, ...inherited })
  })

  test('let a single standby be promoted', async () => {
    await ask((changes) => changes.promote(nodeId(5)))
    await group.until('it votes', () => votersAt(5) === '1,2,3,5')
  })
})
