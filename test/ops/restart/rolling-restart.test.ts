/** The order of a rolling restart, when it stops, and the commands that it runs. */
import { expect, test } from 'vitest'
import { judgeGroup } from '../../../src/health/status/verdict/status-verdict.ts'
import { commandTemplate } from '../../../src/ops/restart/command-template.ts'
import { planRestart, restartMembers, type RestartPorts } from '../../../src/ops/restart/rolling-restart.ts'
import { down, state, up } from '../../cli/made-up.ts'

const DOWN_MS = 3_000

/** Groups of three members that member 1 leads. A member stops 1 s after its command, and is then down for a while. */
function cluster(...names: readonly string[]) {
  const world = {
    nowMs: 0,
    events: [] as string[],
    leaders: new Map(names.map((name) => [name, 1])),
    learnerId: 0,
    stopsAt: new Map<string, number>(),
    onRun: (command: string): unknown => world.stopsAt.set(command, world.nowMs + 1_000),
  }
  const member = (group: string, id: number) => {
    const sinceMs = world.nowMs - (world.stopsAt.get(`${group}${id}`) ?? Number.POSITIVE_INFINITY)
    if (sinceMs >= 0 && sinceMs < DOWN_MS) return down(id)
    const leaderId = world.leaders.get(group) ?? 0
    const uptimeMs = sinceMs < 0 ? 60_000 + world.nowMs : sinceMs - DOWN_MS
    const members = state(id).members.map((one) =>
      one.id === world.learnerId ? { ...one, role: 'learner' } : one,
    )
    return up(id, { group, leaderId, role: id === leaderId ? 'leader' : 'follower', uptimeMs, members })
  }
  const ports: RestartPorts = {
    clock: {
      mono: () => world.nowMs,
      timer: (ms, run) => {
        world.nowMs += ms
        run()
        return () => {}
      },
    },
    check: async () =>
      names.map((group) => judgeGroup({ group, members: [1, 2, 3].map((id) => member(group, id)) })),
    transfer: async ({ group }, to) => {
      world.events.push(`${group} to ${to}`)
      world.leaders.set(group, to)
    },
    run: async (command) => {
      expect([...world.stopsAt.values()].filter((ms) => world.nowMs < ms + DOWN_MS)).toEqual([])
      world.events.push(command)
      world.onRun(command)
    },
    report: () => {},
    waiting: () => {},
  }
  const options = { commandFor: commandTemplate('{group}{id}'), waitMs: 30_000, allowsDowntime: false }
  const restart = async () => restartMembers(await planRestart(options, ports), options, ports)
  return { world, ports, options, restart }
}

test('each group restarts its followers first, and its leader after a transfer', async () => {
  const { world, restart } = cluster('a', 'b')
  world.leaders.set('b', 2)
  await restart()
  expect(world.events).toEqual(['a2', 'a3', 'a to 2', 'a1', 'b1', 'b3', 'b to 1', 'b2'])
})

test('a member that becomes the leader meanwhile goes last', async () => {
  const { world, restart } = cluster('a')
  const stop = world.onRun
  world.onRun = (command) => [stop(command), command === 'a2' && world.leaders.set('a', 3)]
  await restart()
  expect(world.events).toEqual(['a2', 'a1', 'a to 1', 'a3'])
})

test('the leadership moves to a voter, not to a learner', async () => {
  const { world, options, restart } = cluster('a')
  world.learnerId = 2
  options.allowsDowntime = true
  await restart()
  expect(world.events).toEqual(['a2', 'a3', 'a to 3', 'a1'])
})

test('a command that fails ends the restart, and the error says how far it got', async () => {
  const { world, restart } = cluster('a')
  const stop = world.onRun
  world.onRun = (command) => (command === 'a3' ? expect.fail('ssh failed') : stop(command))
  await expect(restart()).rejects.toThrow(
    /ssh failed\nCompleted: member 2 .*\nNot completed: member 3 .* member 1/,
  )
  expect(world.events).toEqual(['a2', 'a3'])
})

test('a command that restarts nothing ends the restart', async () => {
  const { world, restart } = cluster('a')
  world.onRun = () => undefined
  await expect(restart()).rejects.toThrow('the member has not restarted')
  expect(world.events).toEqual(['a2'])
})

test('nothing is restarted while any group is degraded or cannot spare a member', async () => {
  const { ports, options } = cluster()
  const healthy = judgeGroup({ group: 'a', members: [up(1), up(2), up(3)] })
  const degraded = judgeGroup({ group: 'b', members: [up(1), up(2), down(3)] })
  await expect(planRestart(options, { ...ports, check: async () => [healthy, degraded] })).rejects.toThrow(
    'b is degraded',
  )
  const fragile = { ...ports, check: async () => [{ ...healthy, margin: 0 }] }
  await expect(planRestart(options, fragile)).rejects.toThrow('--allow-downtime')
  expect(await planRestart({ ...options, allowsDowntime: true }, fragile)).toHaveLength(3)
})

test("placeholders are replaced, and the shell's own braces stay", () => {
  const commandFor = commandTemplate('ssh {host} "x {group} {id} {port} ${HOME}" {}')
  expect(commandFor({ group: 'g-1', id: 2, endpoint: '[fd00::2]:81' })).toBe(
    'ssh fd00::2 "x g-1 2 81 ${HOME}" {}',
  )
  expect(() => commandTemplate('ssh {hots}')).toThrow('unknown placeholder {hots}')
  expect(() => commandTemplate('restart {group}')).toThrow('must name the member')
})

test.each(['a;b:1', '$(b):1', '`b`:1', "a'b:1", '-oOption:1', 'a*:1', 'a b:1'])(
  'the address %s is refused instead of being passed to a shell',
  (endpoint) => {
    expect(() => commandTemplate('ssh {host}')({ group: 'g', id: 1, endpoint })).toThrow('not safe')
  },
)

test('a silent standby is skipped, and one that refuses stops the restart', async () => {
  const { ports, options } = cluster('a')
  const [group] = await ports.check()
  const planWith = (standby) =>
    planRestart(options, {
      ...ports,
      check: async () => [{ ...group, members: [...group.members, standby] }],
    })
  expect(await planWith(down(4))).toHaveLength(3)
  await expect(planWith({ ...down(4, 'expired'), denied: 'tls' })).rejects.toThrow('127.0.0.1:8084: expired')
})
