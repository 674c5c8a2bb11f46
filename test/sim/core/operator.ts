/**
 * The operator of a simulated group, who changes membership, transfers leadership and compacts logs regardless of
 * faults. A request may be invalid, and the leader must then refuse it.
 */
import type { NodeId } from '../../../src/base/brand.ts'
import type { Prng } from '../../../src/base/prng.ts'
import type { StateMachine } from '../../../src/base/state-machine.ts'
import type { Configuration, Target } from '../../../src/raft/index.ts'
import type { Member } from './member.ts'
import type { World } from './world.ts'

/** Schedules operator actions from now until `end`. */
export function operate<Reply, Machine extends StateMachine<Reply>>(
  world: World<Reply, Machine>,
  prng: Prng,
  end: number,
): void {
  const next = world.now + prng.below(150, 10)
  if (next >= end) return
  world.at(next, () => {
    actOnce(world, prng)
    operate(world, prng, end)
  })
}

/** Performs one action now, usually on a member that considers itself the leader. */
export function actOnce<Reply, Machine extends StateMachine<Reply>>(
  world: World<Reply, Machine>,
  prng: Prng,
): void {
  const members = [...world.members.values()].filter((member) => member.node.isUp)
  const leaders = members.filter((member) => member.node.head().role === 'leader')
  const one = leaders.length > 0 && prng.chance(0.9) ? prng.pick(leaders) : members[0]
  if (one !== undefined) act(world, one, prng)
}

function act<Reply, Machine extends StateMachine<Reply>>(
  world: World<Reply, Machine>,
  one: Member<Reply, Machine>,
  prng: Prng,
): void {
  const { faults } = world.settings
  const all = [...world.members.keys()]
  if (faults.has('forget') && prng.chance(0.5)) {
    const running = [...world.members.values()].filter((member) => member.node.isUp)
    world.forget(prng.pick(running), prng)
  }
  if (faults.has('transfer') && prng.chance(0.3)) {
    world.give(one, { type: 'transfer', to: prng.chance(0.5) ? 0 : prng.pick(all) })
  }
  if (faults.has('members')) {
    world.give(one, changeFrom(one.node.head().configuration.configuration, all, prng))
  }
}

/** A random membership change: adds learners, or replaces any number of voters with learners. */
export function changeFrom(
  { voters, learners }: Configuration,
  all: readonly NodeId[],
  prng: Prng,
): Target & { readonly type: 'changeMembers' } {
  const outside = all.filter((id) => !voters.includes(id) && !learners.includes(id))
  if (outside.length > 0 && prng.chance(0.5)) {
    const more = outside.filter(() => prng.chance(0.6))
    return { type: 'changeMembers', voters, learners: [...learners, ...more] }
  }
  const change = prng.pick([0.2, 0.5, 1])
  const coming = learners.filter(() => prng.chance(Math.max(change, 0.5)))
  const leaving = voters.filter(() => prng.chance(change))
  const listening = [
    ...learners.filter((id) => !coming.includes(id)),
    ...leaving.filter(() => prng.chance(0.5)),
  ]
  const staying = voters.filter((id) => !leaving.includes(id))
  // Avoid a single voter, because the group could then tolerate no failure.
  if (staying.length + coming.length < 2) return { type: 'changeMembers', voters, learners: [] }
  return {
    type: 'changeMembers',
    voters: [...staying, ...coming],
    learners: listening,
    mayAbandon: change >= 0.5,
  }
}
