/** Each rule of the executor, against a cluster whose state the test dictates. */
import { describe, expect, test } from 'vitest'
import { LAG_ENTRIES_MAX } from '../../../src/health/status/status-facts.ts'
import { judgeGroup } from '../../../src/health/status/verdict/status-verdict.ts'
import { execute } from '../../../src/ops/deploy/execute.ts'
import { down, peersOf, up } from '../../cli/made-up.ts'
import { deploymentOf } from './deployment-model.ts'
import { intentOf } from '../../../src/ops/situation/admit.ts'
import { advising } from '../../../src/ops/situation/advising.ts'

const GROUP = 'broker-0'
const setOf = (hosts: string) => {
  const [set] = deploymentOf(hosts).sets
  return { ...set, singleGroup: GROUP, groups: [{ ...set.groups[0], name: GROUP, memberIds: [1, 2, 3] }] }
}
const SET = setOf('a, b, c')
const SITES = setOf('east: [a, b, c], west: [x]')
const HEALTHY = [up(1), up(2), up(3)]
const WITHOUT_3 = [up(1, peersOf(1, [2])), up(2, peersOf(2, [1])), down(3)]
const VOTERS = ['a', 'b', 'c'].map((host, at) => ({
  id: at + 1,
  role: 'voter',
  clientEndpoint: `${host}:8081`,
}))

/** `lists` are the leader's successive answers, of which the last is repeated. `events` has every change and warning. */
async function run(steps: object[], { members = HEALTHY, after = members, lists = [{}], ...options } = {}) {
  const events: string[] = []
  let [nowMs, current] = [0, members]
  const noting = (name: string) => async (_, what) => void events.push(`${name} ${what.id ?? what}`)
  const cluster = {
    check: async () => (current.length === 0 ? [] : [judgeGroup({ group: GROUP, members: current })].flat()),
    list: async () => {
      const list = lists.length > 1 ? lists.shift() : lists[0]
      return list && { committed: true, lastIndex: 9, members: VOTERS, ...list }
    },
    ...Object.fromEntries(
      ['transfer', 'admit', 'place', 'promote', 'remove'].map((name) => [name, noting(name)]),
    ),
    join: async (groups) => [`joined ${groups}`],
  }
  const error = await advising(intentOf('deploy', { directory: 'conf' }), () =>
    execute(
      { steps, sets: [SET] },
      {
        cluster,
        clock: { mono: () => nowMs, timer: (ms, fire) => ((nowMs += ms), fire()) },
        waitMs: 60_000,
        absentHosts: [],
        run: async ({ type, host }) => ((current = after), void events.push(`${type} ${host}`)),
        record: (group, state) => events.push(`record ${group} ${state}`),
        report: (line) => line.startsWith('warning') && events.push(line),
        waiting: (reason) => waits.add(reason),
        ...options,
      },
    ),
  ).then(() => '', String)
  return { events, error, nowMs }
}
const waits = new Set<string>()

function restartOf(id: number, changes = {}) {
  const lists = { files: [], enables: [], restarts: ['dledger-broker'], interrupts: [{ group: GROUP, id }] }
  return { type: 'update', set: SET, host: SET.hosts[id - 1], ...lists, ...changes }
}

test('steps run in order, and a failure names its step', async () => {
  const steps = [
    { type: 'upload', host: 'a' },
    { type: 'record', group: GROUP, state: 'joining' },
    { type: 'join', groups: [GROUP] },
    { type: 'removeCaKey', host: 'b' },
  ]
  expect(await run(steps)).toMatchObject({
    events: ['record broker-0 joining', 'warning: joined broker-0', 'removeCaKey b'],
    error: '',
  })
  const failed = await run(steps, { members: WITHOUT_3 })
  expect(failed.error).toMatch(/a new group cannot join: .*\nStopped at step 3 of 4/)
  expect(failed.events).toHaveLength(1)
})

test('a degraded group joins only to finish a join that all its members know of', async () => {
  const degraded = (...brokerGroups: object[][]) =>
    brokerGroups.map((groups, at) => up(at + 1, { problems: ['a fault'], brokerGroups: groups }))
  const [steps, known] = [[{ type: 'join', groups: [GROUP] }], [{ name: GROUP, members: [] }]]
  expect((await run(steps, { members: degraded(known, known, known) })).events).toHaveLength(1)
  expect((await run(steps, { members: degraded(known, known, []) })).events).toEqual([])
})

test('an unhealthy or silent cluster is awaited briefly without steps, and for the whole time after one', async () => {
  const idle = await run([], { members: [] })
  expect(idle.error).toContain('not healthy: no member of broker-0 answers this machine')
  expect(waits).toContain('no member of broker-0 answers this machine')
  expect(Math.round(idle.nowMs / 10_000)).toBe(1)
  expect(Math.round((await run([{ type: 'upload' }], { members: WITHOUT_3 })).nowMs / 10_000)).toBe(6)
})

describe('a restart', () => {
  test('of the leader follows a transfer to another voter, and that of a follower does not', async () => {
    expect(await run([restartOf(1)])).toMatchObject({ events: ['transfer 2', 'update a'], error: '' })
    expect(await run([restartOf(2)])).toMatchObject({ events: ['update b'], error: '' })
  })

  test.each([
    ['does not answer', WITHOUT_3, 'start member 3'],
    ['cannot reach member 3', [...WITHOUT_3.slice(0, 2), up(3)], 'check firewalls'],
  ])('shows "%s" while it waits, and the remedy only if the wait fails', async (reason, after, remedy) => {
    for (const step of [restartOf(3), { type: 'backup', host: 'c' }]) {
      const shown: string[] = []
      const { error } = await run([step], { after, waiting: (text) => shown.push(text) })
      expect(shown.at(-1)).toContain(reason)
      expect(shown.at(-1)).not.toContain(remedy)
      expect(error).toMatch(new RegExp(`${reason}.*; ${remedy}`))
    }
  })

  test('waits while another voter is down, but not for the member itself', async () => {
    const refused = await run([restartOf(2)], { members: WITHOUT_3 })
    expect(refused).toMatchObject({
      events: [],
      error: expect.stringMatching(/b was not restarted.*--allow-downtime/s),
    })
    expect(await run([restartOf(3)], { members: WITHOUT_3, after: HEALTHY })).toMatchObject({ error: '' })
  })

  test('with --allow-downtime waits for nothing, and moves no leadership that the group cannot spare', async () => {
    const options = { members: WITHOUT_3, after: HEALTHY, allowsDowntime: true }
    expect(await run([restartOf(1)], options)).toMatchObject({ events: ['update a'], error: '' })
  })

  test.each([
    [LAG_ENTRIES_MAX, ['update b']],
    [LAG_ENTRIES_MAX + 1, []],
  ])('with another voter %i entries behind runs %j', async (lag, events) => {
    const at = (index: number) => ({
      lastIndex: index,
      durableIndex: index,
      commitIndex: index,
      appliedIndex: index,
    })
    const members = [up(1, at(50_000)), up(2, at(50_000)), up(3, at(50_000 - lag))]
    expect((await run([restartOf(2)], { members, allowsDegraded: true })).events).toEqual(events)
  })

  test('of one of two voters waits, although the other is current', async () => {
    const two = { members: up(1).status.members.slice(0, 2) }
    const members = [1, 2].map((id) =>
      up(id, { ...two, peers: [{ id: 3 - id, connected: true, refusal: '' }] }),
    )
    expect(await run([restartOf(2)], { members })).toMatchObject({
      events: [],
      error: expect.stringContaining('--allow-downtime'),
    })
  })

  test('waits while the members disagree on their state', async () => {
    const members = [up(1), up(2), up(3, { digests: [{ index: 2_048, digest: 'bbbb' }] })]
    expect((await run([restartOf(2)], { members, allowsDegraded: true })).events).toEqual([])
  })

  test('that a healthy group does not survive stops the plan', async () => {
    const { events, error } = await run([restartOf(3), restartOf(2)], { after: WITHOUT_3 })
    expect([events, error]).toEqual([
      ['update c'],
      expect.stringContaining('did not recover from the restart of c'),
    ])
  })

  test('does not spread from an updated member with a problem, but a problem of an outdated one is no obstacle', async () => {
    const members = [up(1), up(2), up(3, { problems: ['a fault'] })]
    expect((await run([restartOf(2)], { members })).events).toEqual([])
    expect((await run([restartOf(2), restartOf(3)], { members })).events).toEqual(['update b', 'update c'])
  })

  test('of a member that was planned as stopped is checked only if that member has returned', async () => {
    const planned = (id: number, changes = {}) => restartOf(id, { interrupts: [], ...changes })
    expect((await run([planned(3)], { members: WITHOUT_3 })).events).toEqual(['update c'])
    expect((await run([planned(2)], { members: WITHOUT_3 })).events).toEqual([])
    expect((await run([planned(2, { restarts: [] })], { members: WITHOUT_3 })).events).toEqual(['update b'])
  })
})

describe('a change of the members', () => {
  const admission = (changes = {}) => ({
    type: 'admit',
    group: GROUP,
    id: 4,
    oldId: 0,
    host: 'c',
    set: SET,
    ...changes,
  })
  const standby = admission({ host: 'x', set: SITES, standbySite: 'west' })
  const withNew = (member: object, list = {}) => ({
    members: [...VOTERS, { id: 4, role: 'learner', replaces: 0, clientEndpoint: 'd:8081', ...member }],
    ...list,
  })

  test('waits for a leader and a committed membership, admits once, and ends when the member votes', async () => {
    const lists = [
      undefined,
      { committed: false },
      {},
      withNew({ matchIndex: 9 }),
      withNew({ role: 'voter' }),
    ]
    expect(await run([admission()], { lists })).toMatchObject({ events: ['admit 4'], error: '' })
    const { error } = await run([admission()], { lists: [withNew({ matchIndex: 9 })] })
    expect(error).toContain('member 4 is not a voter yet: member 4 of broker-0 has 9 of 9 entries')
  })

  test('that replaces a member ends only when the old one is gone', async () => {
    const lists = [withNew({ role: 'voter' })]
    expect((await run([admission({ oldId: 3 })], { lists })).error).toContain('not a voter yet')
  })

  test.each([
    [{ standby: true, matchIndex: 9 }, ['promote 4']],
    [{ standby: true, matchIndex: 8 }, []],
    [{ standby: true, matchIndex: 9, replaces: 3 }, []],
  ])('promotes a standby at the active site once it has caught up: %j', async (member, events) => {
    const lists = [withNew(member), withNew({ role: 'voter' })]
    expect(await run([admission()], { lists })).toMatchObject({ events, error: '' })
  })

  test('adds a standby until it has the log that the group had at first, and never promotes it', async () => {
    const at = (matchIndex: number) => [{}, withNew({ standby: true, matchIndex }, { lastIndex: 20 })]
    expect(await run([standby], { lists: at(9) })).toMatchObject({ events: ['admit 4'], error: '' })
    expect((await run([standby], { lists: at(8) })).error).toContain('not a standby yet')
  })

  test('places a member', async () => {
    expect((await run([{ type: 'place', group: GROUP, id: 1 }])).events).toEqual(['place 1'])
  })

  test.each([
    admission({ host: 'x', set: SITES }),
    admission({ set: SITES, standbySite: 'east' }),
    { type: 'dismiss', group: GROUP, id: 3 },
    { type: 'retire', group: GROUP, id: 3 },
  ])('stops at once if a switch has changed the roles: $type', async (step) => {
    const error = expect.stringContaining('the active site has changed')
    expect(await run([step])).toEqual({ events: [], error, nowMs: 0 })
  })

  test('removes a standby, and only warns if its host cannot be disabled', async () => {
    const steps = ['retire', 'dismiss'].map((type) => ({ type, group: GROUP, id: 4, host: 'x' }))
    expect((await run(steps, { lists: [withNew({})] })).events).toEqual(['retire x', 'remove 4'])
    const { events } = await run(steps, { run: () => Promise.reject(new Error('no route')) })
    expect(events).toEqual([expect.stringMatching(/^warning: if x still exists.*no route/), 'remove 4'])
  })
})
