/** Three members with a simulated clock, network and hosts. The test plays Raft: it names the leader. */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../../src/base/errors.ts'
import { SILENCE_MS } from '../../../../src/frontends/classic/failover/address-arbiter.ts'
import {
  FloatingAddress,
  LEADERLESS_MS,
} from '../../../../src/frontends/classic/failover/floating-address.ts'
import { ManualClock, QuietLogger, settle } from '../../../support/simulated/manual-clock.ts'

const IDS = [1, 2, 3]
const ADDRESS = '10.0.0.100/24'
const STEP_MS = 50

type Handler = (request: unknown, signal: undefined, from: { group: string; id: number }) => unknown

class Member {
  readonly clock = new ManualClock()
  readonly logger = new QuietLogger()
  /** `stalled`: its timers stand still and it answers nothing. `cut off`: it runs, but reaches no other member. */
  state: 'up' | 'killed' | 'stalled' | 'cut off' = 'up'
  silentMs = 0
  isBroken = false
  takeMs = 0
  handler: Handler | undefined
  floating: FloatingAddress | undefined
}

class Group {
  readonly members = new Map<number, Member>()
  /** The hosts that have the address. */
  readonly hosts = new Set<number>()
  /** The host that took the address last, which gets the traffic. */
  target = 0
  readonly events: string[] = []
  /** Members that run, but are no voters any more. */
  readonly removed = new Set<number>()
  leader = 1
  term = 1

  /** Without `address`, the member is of a version that has no floating address. */
  start(id: number, address: string | null = ADDRESS): Member {
    const member = new Member()
    this.members.set(id, member)
    if (address === null) return member
    const { clock, logger } = member
    member.floating = new FloatingAddress({
      address,
      group: 'a',
      ownId: id,
      clock,
      logger,
      role: () => ({ leader: member.state === 'cut off' ? 0 : this.leader, term: this.term }),
      voters: () =>
        Array.from(this.members, ([peer, { state, silentMs }]) => ({
          id: peer,
          hasExited: state === 'killed',
          silentMs,
        })).filter((voter) => !this.removed.has(voter.id)),
      calls: {
        serve: (_call, handler) => void (member.handler = handler as Handler),
        toMember: async (_call, to, request) => {
          const { state, handler } = this.member(Number(to))
          if (state !== 'up') throw new BrokerError('TIMEOUT', 'no answer')
          if (handler === undefined) throw new BrokerError('NOT_IMPLEMENTED', 'unknown call')
          return handler(request, undefined, { group: 'a', id }) as never
        },
      },
      resetConnections: () => void (this.hosts.has(id) && this.events.push(`reset ${id}`)),
      mover: {
        renewMs: Number.POSITIVE_INFINITY,
        take: async () => {
          if (member.isBroken) throw new Error('permission denied')
          if (member.takeMs > 0) await new Promise<void>((resolve) => clock.timer(member.takeMs, resolve))
          if (this.target !== id || !this.hosts.has(id)) this.events.push(`take ${id}`)
          this.hosts.add(id)
          this.target = id
        },
        release: async () => void (this.hosts.delete(id) && this.events.push(`release ${id}`)),
      },
    })
    member.floating.start()
    return member
  }

  member(id: number): Member {
    return this.members.get(id) ?? expect.fail(`no member ${id}`)
  }

  elect(leader: number): void {
    this.leader = leader
    this.term++
  }

  /** Returns what happened to the address meanwhile. */
  async run(ms: number): Promise<string[]> {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      for (const member of this.members.values()) {
        member.silentMs = member.state === 'up' ? 0 : member.silentMs + STEP_MS
        if (member.state === 'up' || member.state === 'cut off') member.clock.advance(STEP_MS)
      }
      await settle()
    }
    return this.events.splice(0)
  }

  problems(id: number): string[] {
    return this.member(id).floating?.jobs.flatMap(({ problem }) => problem?.text ?? []) ?? []
  }
}

/** Member 1 holds the address, and `leader` leads. */
async function startGroup(leader = 1): Promise<Group> {
  const group = new Group()
  for (const id of IDS) group.start(id)
  expect(await group.run(500)).toEqual(['take 1'])
  group.elect(leader)
  expect(await group.run(1_000)).toEqual([])
  return group
}

test('the holder keeps the address through elections and a time without a leader', async () => {
  const group = await startGroup()
  for (const leader of [2, 0, 3, 1, 0, 2]) {
    group.elect(leader)
    expect(await group.run(LEADERLESS_MS - 1_000)).toEqual([])
  }
  const values = (id: number) =>
    group
      .member(id)
      .floating?.metrics()
      .map(({ samples }) => samples[0])
  expect(values(1)).toEqual([{ value: 1 }, { value: 1 }])
  expect(values(2)).toEqual([{ value: 0 }, { value: 0 }])
})

test('the leader takes the address of a killed follower within two ticks', async () => {
  const group = await startGroup(2)
  group.member(1).state = 'killed'
  expect(await group.run(100)).toEqual(['take 2'])
})

test('a new leader takes the address of the killed one without waiting for its answer', async () => {
  const group = await startGroup()
  group.member(1).state = 'killed'
  group.elect(3)
  expect(await group.run(100)).toEqual(['take 3'])
})

test('a killed holder that restarts removes the address that it left behind', async () => {
  const group = await startGroup(2)
  group.member(1).state = 'killed'
  await group.run(1_000)
  group.start(1)
  expect(await group.run(5_000)).toEqual(['reset 1', 'release 1'])
  expect([...group.hosts]).toEqual([2])
})

test('a holder whose restart the leader has missed takes the address again', async () => {
  const group = await startGroup(2)
  group.start(1)
  expect(await group.run(1_000)).toEqual(['reset 1', 'release 1', 'take 1'])
})

test('a holder that stalls again and again for less than the limit keeps the address', async () => {
  const group = await startGroup()
  for (const leader of [2, 3, 2, 3]) {
    group.member(1).state = 'stalled'
    group.elect(leader)
    expect(await group.run(SILENCE_MS - 200)).toEqual([])
    group.member(1).state = 'up'
    expect(await group.run(100)).toEqual([])
  }
})

test('a silent holder loses the address, and does not get it back when it returns', async () => {
  const group = await startGroup(2)
  group.member(1).state = 'stalled'
  expect(await group.run(SILENCE_MS + 100)).toEqual(['take 2'])
  group.member(1).state = 'up'
  expect(await group.run(20_000)).toEqual(['reset 1', 'release 1'])
})

test('a holder that is cut off releases the address by itself', async () => {
  const group = await startGroup()
  group.member(1).state = 'cut off'
  group.elect(2)
  expect(await group.run(LEADERLESS_MS + 100)).toEqual(['take 2', 'reset 1', 'release 1'])
  group.member(1).state = 'up'
  expect(await group.run(5_000)).toEqual([])
})

test('a holder that is removed from the group releases the address at once', async () => {
  const group = await startGroup(2)
  group.removed.add(1)
  await group.run(500)
  expect([...group.hosts]).toEqual([2])
})

test('a stopping holder keeps the address until another member has it', async () => {
  const group = await startGroup(2)
  group.member(2).takeMs = 1_500
  const closed = group.member(1).floating?.close()
  expect(await group.run(3_000)).toEqual(['take 2', 'reset 1', 'release 1'])
  await closed
})

test('the last member keeps the address while it drains, and releases it when it closes', async () => {
  const group = await startGroup()
  for (const id of IDS) group.member(id).floating?.leave()
  expect(await group.run(2_000)).toEqual([])
  for (const id of [2, 3]) group.member(id).state = 'killed'
  await group.member(1).floating?.close()
  expect(group.events).toEqual(['reset 1', 'release 1'])
})

test('the holder takes the address again after a slow attempt of another member has drawn it away', async () => {
  const group = new Group()
  group.leader = 2
  for (const id of IDS) group.start(id).takeMs = id === 2 ? 3_000 : 0
  await group.run(500)
  group.member(2).floating?.leave()
  expect(await group.run(5_000)).toEqual(['take 1', 'take 2', 'reset 2', 'release 2', 'take 1'])
})

test('a member that cannot take the address is passed over, and does not get it later', async () => {
  const group = new Group()
  for (const id of IDS) group.start(id).isBroken = id === 1
  expect(await group.run(3_000)).toEqual(['take 2'])
  expect(group.member(1).logger.phrases).toEqual(['could not take or release the floating address'])
  expect(await group.run(70_000)).toEqual([])
})

test('an address that no member can take is a problem of the leader until one can', async () => {
  const group = new Group()
  for (const id of IDS) group.start(id).isBroken = true
  await group.run(20_000)
  expect(group.problems(1).join()).toContain('no member holds 10.0.0.100/24')
  expect(IDS.flatMap((id) => group.problems(id)).join()).toContain('permission denied')
  for (const id of IDS) group.member(id).isBroken = false
  await group.run(11_000)
  expect(group.hosts.size).toBe(1)
  expect(IDS.flatMap((id) => group.problems(id))).toEqual([])
})

test.each([
  ['no floating address', null],
  ['another address', '10.0.0.200/24'],
])('a member with %s is not waited for, and is never chosen', async (_, address) => {
  const group = new Group()
  group.leader = 2
  group.start(1, address)
  for (const id of [2, 3]) group.start(id)
  expect(await group.run(200)).toEqual(['take 2'])
  group.member(2).floating?.leave()
  expect(await group.run(2_000)).toEqual(['take 3', 'reset 2', 'release 2'])
})

test('the holder keeps the address under a leader without one', async () => {
  const group = await startGroup()
  group.start(3, null)
  group.elect(3)
  expect(await group.run(30_000)).toEqual([])
})

test('an assignment from a member that does not lead changes nothing', async () => {
  const group = await startGroup()
  const assignment = { address: ADDRESS, holder: 2, isTaken: true, isRepeated: false }
  for (const from of [
    { group: 'a', id: 3 },
    { group: 'b', id: 1 },
  ]) {
    for (const id of [1, 2]) group.member(id).handler?.(assignment, undefined, from)
  }
  expect(await group.run(100)).toEqual([])
})
